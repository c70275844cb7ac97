#pragma once
// Counts the stored messages that sinks have yet to read.

#include "base/background_task.hpp"
#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_inbox.hpp"

#include <map>
#include <memory>
#include <mutex>

namespace troupe::rules::sinks {

/// The number of messages in each range of sequences of one shard that has been
/// counted. It has no I/O.
class counted_ranges {
public:
  /// Forgets the ranges that begin before the sink's position.
  /// @returns the sequence after which the next page is to be read.
  std::uint64_t first_gap(std::uint64_t position);
  /// Replaces what the page covers.
  void add(std::uint64_t after, const shard_port::page& found);
  std::uint64_t count_after(std::uint64_t position) const;

private:
  struct range {
    std::uint64_t up_to = 0;
    std::uint64_t messages = 0;
  };
  std::map<std::uint64_t, range> ranges_; ///< by the sequence before them
};

/// Shards keep no count for a subscriber, so a thread reads each backlog once,
/// page by page, in at most a quarter of its time. It also works for an action
/// that is disabled or waits for its target. Thread-safe.
class backlog_counter {
public:
  /// @param port  outlives this object.
  explicit backlog_counter(shard_port& port) : port_(port) {}

  /// The count goes on if the sink had the same inbox before.
  void follow(const std::string& sink, std::string holder,
              std::shared_ptr<sink_inbox> inbox);
  void forget(const std::string& sink);
  /// The sink's stored messages that it has not read, in the shards led here.
  std::uint64_t unread(const std::string& sink) const;

private:
  using clock = std::chrono::steady_clock;
  struct shard_count {
    counted_ranges ranges{};
    std::uint64_t position = 0; ///< of the sink, when it was last counted
    bool is_complete = false;
    clock::time_point recount_at{};
  };
  struct subject {
    std::string holder;
    std::shared_ptr<sink_inbox> inbox;
    std::vector<shard_count> shards; ///< guarded by `mutex_`
  };

  base::background_task::duration step();
  /// @returns whether more is left to count.
  bool count_page(subject& of, std::uint16_t shard);

  shard_port& port_;
  mutable std::mutex mutex_; ///< guards `subjects_`
  std::map<std::string, std::shared_ptr<subject>> subjects_; ///< by sink
  base::background_task task_;
};

} // namespace troupe::rules::sinks
