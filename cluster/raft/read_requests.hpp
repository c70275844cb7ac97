#pragma once
// Questions to a log how new a state has to be.

#include "shard/log/replicated_log.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

namespace troupe::cluster {

/// Called once: with an index that the state has by now, or with nullopt if the
/// answer did not come in time.
using read_callback = std::function<void(std::optional<shard::log_index>)>;

/// The open questions of a replica. One is asked again until there is an
/// answer, since messages may be lost, and closed when the state has what the
/// answer says, or when it is too old.
class read_requests {
public:
  /// @param first        of numbers that no other replica uses, and this one
  /// did
  ///                     not in an earlier life: an old answer may be on its
  ///                     way.
  /// @param again_after  ticks.
  /// @param fail_after   ticks.
  read_requests(std::uint64_t first, std::uint64_t again_after,
                std::uint64_t fail_after)
    : next_(first),
      again_after_(again_after),
      fail_after_(fail_after) {}

  /// @param awaits_entries  false: `done` gets the answer itself, at once.
  /// @returns the number to ask under.
  std::uint64_t add(read_callback done, bool awaits_entries = true);
  /// The log was committed up to `index` when it was asked.
  void answered(std::uint64_t number, shard::log_index index);
  /// The state has the entries up to `index`.
  void reached(shard::log_index index);
  /// Time passes. @returns the numbers to ask under once more.
  std::vector<std::uint64_t> tick(std::uint64_t ticks);

  bool empty() const noexcept { return open_.empty(); }

private:
  struct request {
    std::uint64_t number;
    read_callback done;
    std::optional<shard::log_index> index;
    bool awaits_entries = true;
    std::uint64_t age = 0;   ///< ticks
    std::uint64_t asked = 0; ///< its age when it was asked last
  };

  std::uint64_t next_;
  std::uint64_t again_after_;
  std::uint64_t fail_after_;
  std::deque<request> open_; ///< the oldest first
};

} // namespace troupe::cluster
