#pragma once
// The ways in which a client of a lenient listener may deviate from MQTT.

#include <cstddef>
#include <cstdint>

namespace troupe::protocol {

/// docs/reference/lenient.md explains each of them.
enum class deviation : std::uint8_t {
  header_flags,
  padded_length,
  packet_id_zero,
  protocol_level,
  will_flags,
  lone_password,
  long_client_id,
  invalid_text,
  invalid_property,
  unknown_reason,
  option_bits,
  trailing_bytes,
  // The following ones depend on more than the packet.
  ack_type,
  topic_alias,
  denied_will,
};
inline constexpr std::size_t deviation_kinds =
  static_cast<std::size_t>(deviation::denied_will) + 1;

class deviation_set {
public:
  void add(deviation kind) noexcept { bits_ |= bit_of(kind); }
  bool contains(deviation kind) const noexcept {
    return (bits_ & bit_of(kind)) != 0;
  }
  bool empty() const noexcept { return bits_ == 0; }

private:
  static std::uint32_t bit_of(deviation kind) noexcept {
    return std::uint32_t{1} << static_cast<unsigned>(kind);
  }

  std::uint32_t bits_ = 0;
};

} // namespace troupe::protocol
