#pragma once
// Tells when the sinks that a change ends have sent their waiting messages.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sinks/delivery/shard_port.hpp"

#include <map>

namespace troupe::rules::sinks {

/// Follows the sinks that lose a filter when `after` replaces `before`.
class drain_check {
public:
  drain_check(definition before, const definition& after, std::size_t shards);

  /// Whether these sinks are done with the messages that were stored at the
  /// first call. It waits for the shards' answers.
  bool is_drained(shard_port& port, const std::stop_token& stop);

private:
  struct position {
    std::uint64_t checked_up_to = 0;
    /// The shard's last message at the first call.
    std::optional<std::uint64_t> last{};
  };
  /// By holder and shard.
  std::map<std::string, std::map<std::uint16_t, position>> open_;
};

} // namespace troupe::rules::sinks
