#pragma once
// Topic Aliases of one connection, MQTT 5.0 section 3.3.2.3.4.

#include "protocol/codec.hpp"
#include "protocol/message.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::actors {

/// Both ways: those of the client, and those given to it. For one thread.
class topic_aliases {
public:
  struct violation {
    protocol::reason_code reason;
    std::string cause;
  };

  /// @param outbound_max  the client's Topic Alias Maximum; 0: it takes none.
  explicit topic_aliases(std::uint16_t outbound_max)
    : outbound_max_(outbound_max) {}

  bool gives() const noexcept { return outbound_max_ != 0; }
  /// Puts the topic into a PUBLISH that has an alias, or remembers it.
  /// @param most  Topic Alias Maximum, as the client was told.
  std::optional<violation> resolve(protocol::publish_packet& in,
                                   std::uint16_t most);
  /// The topic of one of the client's aliases; empty if it has none.
  std::string_view topic_of(std::uint16_t alias) const noexcept {
    return alias != 0 && alias <= inbound_.size() ? inbound_[alias - 1U]
                                                  : std::string_view{};
  }
  /// Whether the client's aliases take at most `bytes_max` once this PUBLISH is
  /// resolved, or at least no more than before.
  bool fits(const protocol::publish_packet& in,
            std::size_t bytes_max) const noexcept;
  /// With an alias for the message's topic if there is one to be had.
  protocol::delivery name(const protocol::message& message,
                          protocol::delivery how,
                          protocol::protocol_version version,
                          std::size_t packet_limit);

private:
  std::vector<std::string> inbound_; ///< by alias minus one
  std::unordered_map<std::string, std::uint16_t> outbound_;
  std::uint16_t outbound_max_;
  std::uint32_t inbound_bytes_ = 0; ///< of the topics in `inbound_`
};

} // namespace troupe::actors
