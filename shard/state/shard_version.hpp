#pragma once
// The cluster version of one shard, and requests for a checksum of its rows.

#include "shard/state/shard_context.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace troupe::shard {

/// Owns `applied_row::version`.
class shard_version {
public:
  explicit shard_version(shard_context& context) : context_(context) {}

  /// Called before each entry of a cluster.
  void begin_entry();
  void on(version_command& x, time_point now);
  void on(checksum_command& x, time_point now);

  /// Returns the round of the last `checksum_command` once.
  std::optional<std::uint64_t> take_checksum_request() noexcept {
    return std::exchange(checksum_round_, std::nullopt);
  }

private:
  shard_context& context_;
  std::optional<std::uint64_t> checksum_round_;
};

} // namespace troupe::shard
