#include "actors/clients/access/response_topics.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_shared.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "auth/tenant_name.hpp"
#include "devices/topics.hpp"
#include "protocol/codec.hpp"
#include "protocol/properties.hpp"

#include <optional>

namespace troupe::actors {

namespace {

std::optional<protocol::detail::property>
find_response_topic(const protocol::message& message) {
  protocol::detail::wire_reader rest{message.properties()};
  while (!rest.at_end()) {
    protocol::detail::property one;
    if (read_property(rest, one) != protocol::reason_code::success)
      break;
    if (one.id == protocol::detail::property_id::response_topic)
      return one;
  }
  return std::nullopt;
}

protocol::message_ptr
replace_response_topic(const protocol::message& message,
                       const protocol::detail::property& old,
                       std::string_view topic) {
  protocol::byte_buffer replacement;
  replacement.append_u8(static_cast<std::uint8_t>(old.id));
  replacement.append_u16(static_cast<std::uint16_t>(topic.size()));
  replacement.append(topic);
  const auto all = message.properties();
  const auto before = static_cast<std::size_t>(old.wire.data() - all.data());
  auto made = message.parts();
  made.properties = {all.first(before), replacement.view(),
                     all.subspan(before + old.wire.size())};
  return protocol::message::make(made);
}

} // namespace

protocol::message_ptr mount_response_topic(std::string_view tenant,
                                           protocol::message_ptr message) {
  if (tenant.empty())
    return message;
  const auto found = find_response_topic(*message);
  // Answers on these two kinds of topic have no prefix.
  if (!found || found->text.starts_with(reply_topics)
      || found->text.starts_with(devices::things_prefix))
    return message;
  const auto topic = auth::tenant_prefix(tenant).append(found->text);
  if (topic.size() > mounted_topic_max) // Nobody could subscribe to it.
    return message;
  return replace_response_topic(*message, *found, topic);
}

std::string_view unmounted_response_topic(std::string_view tenant,
                                          std::string_view topic) {
  const bool has_prefix = !tenant.empty() && topic.size() > tenant.size() + 1
                          && topic.starts_with(tenant)
                          && topic[tenant.size()] == '/';
  return has_prefix ? topic.substr(tenant.size() + 1) : topic;
}

protocol::message_ptr unmount_response_topic(std::string_view tenant,
                                             const protocol::message& message) {
  const auto found = find_response_topic(message);
  if (!found)
    return {};
  const auto topic = unmounted_response_topic(tenant, found->text);
  if (topic.size() == found->text.size())
    return {};
  return replace_response_topic(message, *found, topic);
}

} // namespace troupe::actors
