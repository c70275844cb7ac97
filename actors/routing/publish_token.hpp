#pragma once
// What a client's publication carries to its shard and back.

#include "protocol/types.hpp"

#include <cstdint>

namespace troupe::actors {

/// What comes back with `publish_acked`.
struct publish_token {
  std::uint16_t packet_identifier;
  protocol::qos level;
  std::uint16_t shard; ///< at most 1,023
  bool logged;

  std::uint32_t pack() const noexcept {
    return packet_identifier | static_cast<std::uint32_t>(level) << 16
           | static_cast<std::uint32_t>(shard) << 18
           | static_cast<std::uint32_t>(logged) << 31;
  }
  static publish_token unpack(std::uint32_t x) noexcept {
    return {static_cast<std::uint16_t>(x),
            static_cast<protocol::qos>(x >> 16 & 3),
            static_cast<std::uint16_t>(x >> 18 & 0xFFF), x >> 31 != 0};
  }
};

} // namespace troupe::actors
