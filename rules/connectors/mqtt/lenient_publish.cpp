#include "rules/connectors/mqtt/lenient_publish.hpp"

#include "protocol/properties.hpp"
#include "protocol/safe_text.hpp"
#include "rules/connectors/mqtt/mqtt_client.hpp"

namespace troupe::rules::connectors {
namespace {

using protocol::detail::property_id;
using protocol::detail::wire_reader;

/// Empty for a property that does not belong to an Application Message.
std::string_view name_of_property(property_id id) {
  switch (id) {
  case property_id::payload_format_indicator:
    return "Payload Format Indicator";
  case property_id::message_expiry_interval:
    return "Message Expiry Interval";
  case property_id::content_type:
    return "Content Type";
  case property_id::response_topic:
    return "Response Topic";
  case property_id::correlation_data:
    return "Correlation Data";
  case property_id::user_property:
    return "User Property";
  default:
    return {};
  }
}

/// The bytes of the first property if it consists of strings, whose lengths can
/// be trusted even if their content is not UTF-8; otherwise all of `bytes`.
std::size_t size_of_unreadable(protocol::bytes_view bytes) {
  wire_reader in{bytes};
  const auto id = static_cast<property_id>(in.u8());
  if (id != property_id::content_type && id != property_id::response_topic
      && id != property_id::user_property)
    return bytes.size();
  in.binary();
  if (id == property_id::user_property)
    in.binary();
  return bytes.size() - in.rest().size();
}

void keep_valid_properties(protocol::bytes_view rest, arrival& to) {
  protocol::detail::property_set seen;
  while (!rest.empty()) {
    wire_reader in{rest};
    protocol::detail::property one;
    const bool is_valid =
      read_property(in, one) == protocol::reason_code::success;
    rest = rest.subspan(one.wire.empty() ? size_of_unreadable(rest)
                                         : one.wire.size());
    const auto name = name_of_property(one.id);
    if (is_valid && one.id == property_id::subscription_identifier)
      continue;
    if (!is_valid || name.empty()
        || (!seen.insert(one.id) && !is_repeatable(one.id))) {
      if (to.removed.empty())
        to.removed = name.empty() ? "property with the identifier "
                                      + std::to_string(static_cast<int>(one.id))
                                  : std::string{name};
    } else if (one.id == property_id::message_expiry_interval) {
      to.message_expiry_interval = one.number;
    } else {
      to.properties += text_in(one.wire);
    }
  }
}

} // namespace

std::optional<received_publish>
read_publish_leniently(const protocol::frame& packet,
                       protocol::protocol_version version) {
  received_publish read;
  auto& message = read.message;
  message.qos = static_cast<std::uint8_t>(packet.flags() >> 1 & 3);
  message.retain = (packet.flags() & 1) != 0;
  message.dup = (packet.flags() & 8) != 0 && message.qos != 0;
  wire_reader in{packet.body};
  message.topic = in.unchecked_text();
  if (message.qos != 0)
    read.packet_identifier = in.u16();
  if (version == protocol::protocol_version::mqtt_5_0)
    keep_valid_properties(in.properties(), message);
  if (in.failed() || message.qos == 3
      || (message.qos != 0 && read.packet_identifier == 0))
    return std::nullopt;
  message.payload = text_in(in.rest());
  if (!protocol::is_valid_topic_name(message.topic)) {
    message.defect = "its Topic Name " + cited(message.topic)
                     + " is empty, has a wildcard or is not UTF-8";
    message.topic =
      protocol::printable(protocol::shortened(message.topic, 1'000));
  }
  return read;
}

} // namespace troupe::rules::connectors
