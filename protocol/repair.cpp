#include "protocol/repair.hpp"

#include "protocol/properties.hpp"
#include "protocol/reason_codes.hpp"
#include "protocol/utf8.hpp"

#include <cassert>

namespace troupe::protocol {

namespace {

using namespace detail;

/// Fails the reader if there is no integer.
std::uint32_t take_padded_integer(wire_reader& in) noexcept {
  const auto read = decode_padded_integer(in.rest());
  if (!read || !read.value()) {
    in.fail();
    return 0;
  }
  in.take(read.value()->size);
  return read.value()->value;
}

/// Takes one property, even if its value is invalid. Fails the reader if the
/// property's end cannot be found.
bytes_view take_any_property(wire_reader& in) noexcept {
  auto value = in;
  switch (static_cast<property_id>(value.u8())) {
  case property_id::user_property:
    value.binary();
    [[fallthrough]];
  case property_id::content_type:
  case property_id::response_topic:
  case property_id::reason_string:
    value.binary();
    break;
  case property_id::subscription_identifier:
    take_padded_integer(value);
    break;
  default: {
    value = in;
    property ignored;
    if (read_property(value, ignored) == reason_code::malformed_packet)
      value.fail();
  }
  }
  if (value.failed()) {
    in.fail();
    return {};
  }
  return in.take(in.rest().size() - value.rest().size());
}

/// Whether the property may be left out if its value is invalid.
bool is_dispensable(property_id id, property_set allowed) noexcept {
  const bool of_will = allowed.contains(property_id::will_delay_interval);
  return id == property_id::payload_format_indicator
         || id == property_id::content_type || id == property_id::reason_string
         || id == property_id::user_property
         || (id == property_id::response_topic && of_will);
}

bool are_correct_properties(bytes_view all, property_set allowed) noexcept {
  property_set seen;
  const auto note = [&seen](const property& one) {
    seen.insert(one.id);
    return reason_code::success;
  };
  return !is_bad(for_each_property(all, allowed, note))
         && (!seen.contains(property_id::authentication_data)
             || seen.contains(property_id::authentication_method));
}

/// Appends the properties that stay. Of a repeated one, the last counts.
/// @returns false if the properties cannot be told apart.
bool sift_properties(bytes_view all, property_set allowed, byte_buffer& kept,
                     deviation_set& found) {
  std::array<const std::uint8_t*, 256> last{}; // by identifier
  for (wire_reader in{all}; !in.at_end();) {
    const auto wire = take_any_property(in);
    if (wire.empty())
      return false;
    last[wire[0]] = wire.data();
  }
  for (wire_reader in{all}; !in.at_end();) {
    const auto wire = take_any_property(in);
    wire_reader value{wire};
    property one;
    const bool is_valid = !is_bad(read_property(value, one));
    const bool is_replaced =
      !is_repeatable(one.id)
      && last[static_cast<std::size_t>(one.id)] != wire.data();
    const bool lacks_method =
      one.id == property_id::authentication_data
      && last[static_cast<std::size_t>(property_id::authentication_method)]
           == nullptr;
    if (!allowed.contains(one.id) || is_replaced || lacks_method
        || (!is_valid && is_dispensable(one.id, allowed))) {
      found.add(deviation::invalid_property);
    } else if (!is_valid && one.id == property_id::subscription_identifier) {
      found.add(deviation::padded_length);
      wire_reader padded{wire};
      kept.append_u8(padded.u8());
      append_variable_byte_integer(kept, take_padded_integer(padded));
    } else {
      kept.append(wire);
    }
  }
  return true;
}

/// Reads one packet from front to back, and replaces its deviating fields. The
/// body is copied only from the first replacement on.
class packet_repairer {
public:
  packet_repairer(const frame& packet, protocol_version version,
                  byte_buffer& room) noexcept
    : packet_(packet),
      version_(version),
      in_(packet.body),
      uncopied_(packet.body),
      room_(room) {}

  /// @returns nothing if the packet is correct or cannot be read.
  deviation_set run() {
    const auto length = static_cast<std::uint32_t>(packet_.body.size());
    if (packet_.size > 1 + variable_byte_integer_size(length) + length)
      found_.add(deviation::padded_length);
    repair_body();
    repair_header_flags();
    return in_.failed() ? deviation_set{} : found_;
  }

  frame finish() {
    if (is_rewritten_) {
      room_.append(uncopied_);
      packet_.body = room_.view();
    }
    packet_.is_repaired = true;
    return packet_;
  }

private:
  bool is_mqtt_5() const noexcept {
    return version_ == protocol_version::mqtt_5_0;
  }

  /// Leaves out the last `size` bytes that were read. The caller may append
  /// their replacement to `room_`.
  void drop_last(std::size_t size) {
    const auto unread = in_.rest().size();
    assert(!in_.failed() && size + unread <= uncopied_.size());
    room_.append(uncopied_.first(uncopied_.size() - unread - size));
    uncopied_ = in_.rest();
    is_rewritten_ = true;
  }

  void replace_last_byte(unsigned value, deviation kind) {
    found_.add(kind);
    drop_last(1);
    room_.append_u8(static_cast<std::uint8_t>(value));
  }

  void repair_header_flags() noexcept {
    const auto type = packet_.type();
    unsigned flags = packet_.flags();
    if (type == packet_type::publish) {
      if ((flags & 0x0EU) == 0x08 && version_ != protocol_version::mqtt_3_1)
        flags &= 0x01U; // DUP with QoS 0
    } else if (is_bad(check_flags(packet_, version_))) {
      flags = fixed_flags_of(type);
    }
    if (flags == packet_.flags())
      return;
    found_.add(deviation::header_flags);
    packet_.first_byte =
      static_cast<std::uint8_t>((packet_.first_byte & 0xF0U) | flags);
  }

  void repair_body() {
    switch (packet_.type()) {
    case packet_type::connect:
      return repair_connect();
    case packet_type::publish:
      in_.binary();
      if ((packet_.flags() & 0x06) != 0)
        read_identifier();
      return repair_properties(publish_properties);
    case packet_type::puback:
    case packet_type::pubrec:
      read_identifier();
      return repair_reason(code_use::publish_received, ack_properties);
    case packet_type::pubrel:
    case packet_type::pubcomp:
      read_identifier();
      return repair_reason(code_use::publish_released, ack_properties);
    case packet_type::subscribe:
      read_identifier();
      repair_properties(subscribe_properties);
      return repair_filters(true);
    case packet_type::unsubscribe:
      read_identifier();
      repair_properties(property_set{property_id::user_property});
      return repair_filters(false);
    case packet_type::disconnect:
      return repair_reason(code_use::client_disconnect,
                           client_disconnect_properties);
    case packet_type::auth:
      if (in_.at_end())
        return;
      in_.u8(); // The reason code steers the login, so it is never replaced.
      return repair_properties(auth_properties);
    default:
      return;
    }
  }

  void read_identifier() noexcept {
    if (in_.u16() == 0)
      found_.add(deviation::packet_id_zero);
  }

  void repair_connect() {
    in_.binary();
    const unsigned level = in_.u8();
    if (level > 0x0F && level != 0x83 && level != 0x84) // These are bridges.
      replace_last_byte(level & 0x0FU, deviation::protocol_level);
    version_ = static_cast<protocol_version>(level & 0x0FU);
    const bool is_mqtt_3_1 = version_ == protocol_version::mqtt_3_1;

    constexpr unsigned will_qos_and_retain = 0x38;
    const unsigned flags = in_.u8();
    const bool has_will = (flags & 0x04U) != 0;
    const bool has_password = (flags & 0x40U) != 0;
    const bool has_user_name = (flags & 0x80U) != 0;
    if (!has_will && (flags & will_qos_and_retain) != 0 && !is_mqtt_3_1)
      replace_last_byte(flags & ~will_qos_and_retain, deviation::will_flags);
    if (has_password && !has_user_name && !is_mqtt_5())
      found_.add(deviation::lone_password);
    in_.u16();
    repair_properties(connect_properties);
    const auto client_id = repair_name();
    if (is_mqtt_3_1 && character_count(client_id) > client_id_max_3_1)
      found_.add(deviation::long_client_id);
    if (has_will) {
      repair_properties(will_properties);
      in_.binary();
      in_.binary();
    }
    if (has_user_name && !in_.at_end())
      repair_name();
  }

  /// @returns the name as it was sent.
  std::string_view repair_name() {
    const auto name = in_.unchecked_text();
    if (is_valid_utf8(name))
      return name;
    const auto escaped = escape_invalid_bytes(name);
    if (escaped.size() > 0xFFFF) {
      in_.fail();
      return name;
    }
    found_.add(deviation::invalid_text);
    drop_last(2 + name.size());
    room_.append_u16(static_cast<std::uint16_t>(escaped.size()));
    room_.append(std::string_view{escaped});
    return name;
  }

  void repair_reason(code_use use, property_set allowed) {
    if (!is_mqtt_5() || in_.at_end())
      return;
    const auto code = in_.u8();
    if (!is_listed(static_cast<reason_code>(code), use)) {
      // Only the code 0 of a DISCONNECT discards the Will.
      const bool is_error =
        use == code_use::client_disconnect
        || (use == code_use::publish_received && code >= 0x80);
      replace_last_byte(is_error ? 0x80 : 0x00, deviation::unknown_reason);
    }
    if (!in_.at_end())
      repair_properties(allowed);
  }

  void repair_properties(property_set allowed) {
    if (!is_mqtt_5() || in_.failed())
      return;
    const auto before = in_.rest().size();
    // A packet that ends here lacks its Property Length.
    const auto length = before == 0 ? 0U : take_padded_integer(in_);
    const auto all = in_.take(length);
    if (in_.failed())
      return;
    const auto size = before - in_.rest().size();
    if (before == 0)
      found_.add(deviation::invalid_property);
    else if (size != variable_byte_integer_size(length) + length)
      found_.add(deviation::padded_length);
    else if (are_correct_properties(all, allowed))
      return;
    byte_buffer kept;
    if (!sift_properties(all, allowed, kept, found_))
      return in_.fail();
    drop_last(size);
    append_variable_byte_integer(room_,
                                 static_cast<std::uint32_t>(kept.size()));
    room_.append(kept.view());
  }

  void repair_filters(bool with_options) {
    while (!in_.at_end()) {
      auto next = in_;
      const auto filter = next.unchecked_text();
      const unsigned options = with_options ? next.u8() : 0U;
      if (next.failed()) {
        found_.add(deviation::trailing_bytes);
        return drop_last(in_.take(in_.rest().size()).size());
      }
      in_ = next;
      auto valid = options & (is_mqtt_5() ? 0x3FU : 0x03U);
      if ((valid & 0x30U) == 0x30) // Retain Handling 3 becomes 2.
        valid &= ~0x10U;
      if (filter.starts_with("$share/")) // It cannot have No Local.
        valid &= ~0x04U;
      if (valid != options)
        replace_last_byte(valid, deviation::option_bits);
    }
  }

  frame packet_;
  protocol_version version_;
  wire_reader in_;
  bytes_view uncopied_; ///< the end of the body, which is not in `room_`
  byte_buffer& room_;
  deviation_set found_;
  bool is_rewritten_ = false;
};

} // namespace

result<std::optional<variable_byte_integer>>
decode_padded_integer(bytes_view in) noexcept {
  std::uint32_t value = 0;
  for (std::size_t i = 0; i != 4; ++i) {
    if (i == in.size())
      return std::optional<variable_byte_integer>{};
    value |= (in[i] & 0x7FU) << (7 * i);
    if (in[i] < 0x80)
      return std::optional{variable_byte_integer{value, i + 1}};
  }
  return std::unexpected{reason_code::malformed_packet};
}

result<std::optional<frame>>
next_lenient_frame(bytes_view in, std::size_t maximum_packet_size) noexcept {
  if (in.empty())
    return std::optional<frame>{};
  const auto read = decode_padded_integer(in.subspan(1));
  if (in[0] < 0x10 || !read)
    return std::unexpected{reason_code::malformed_packet};
  const auto& length = read.value();
  if (!length)
    return std::optional<frame>{};
  const auto size = 1 + length->size + length->value;
  if (size > maximum_packet_size)
    return std::unexpected{reason_code::packet_too_large};
  if (size > in.size())
    return std::optional<frame>{};
  return std::optional{
    frame{in[0], in.subspan(1 + length->size, length->value), size}};
}

deviation_set repair_packet(frame& packet, protocol_version version,
                            byte_buffer& room) {
  assert(room.empty() && !packet.is_repaired);
  packet_repairer repairer{packet, version, room};
  if (const auto found = repairer.run(); !found.empty())
    if (const auto repaired = repairer.finish();
        is_decodable(repaired, version)) {
      packet = repaired;
      return found;
    }
  room.clear();
  return {};
}

bool is_decodable(const frame& packet, protocol_version version) noexcept {
  switch (packet.type()) {
  case packet_type::connect:
    return decode_connect(packet, true).has_value();
  case packet_type::publish:
    return decode_publish(packet, version).has_value();
  case packet_type::puback:
  case packet_type::pubrec:
  case packet_type::pubrel:
  case packet_type::pubcomp:
    return decode_ack(packet, version).has_value();
  case packet_type::subscribe:
    return decode_subscribe(packet, version).has_value();
  case packet_type::unsubscribe:
    return decode_unsubscribe(packet, version).has_value();
  case packet_type::pingreq:
    return decode_ping(packet, version).has_value();
  case packet_type::disconnect:
    return decode_disconnect(packet, version, true).has_value();
  case packet_type::auth:
    return version == protocol_version::mqtt_5_0
           && decode_auth(packet).has_value();
  default:
    return false;
  }
}

} // namespace troupe::protocol
