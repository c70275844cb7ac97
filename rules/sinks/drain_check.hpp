#pragma once
// Tells when the sinks that a change ends have sent their waiting messages.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sinks/node_port.hpp"

#include <map>

namespace troupe::rules::sinks {

/// Follows the sinks that lose a filter when `after` replaces `before`.
class drain_check {
public:
  drain_check(definition before, const definition& after,
              const node_port& port);

  /// Whether these sinks are done with the messages that were stored at the
  /// first call. It waits for the shards' answers.
  bool is_drained(node_port& port, const std::stop_token& stop);

private:
  /// Up to where the sinks are done, by holder and shard.
  std::map<std::string, std::map<std::uint16_t, std::uint64_t>> open_;
  /// Parked records come second, because a sink may park what it still has.
  decltype(open_) parked_;
  /// Each shard's last message when the shard first answered.
  std::map<std::uint16_t, std::uint64_t> last_;
};

} // namespace troupe::rules::sinks
