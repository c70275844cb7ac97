#pragma once
// Whose messages are refused first while the disk is getting full.

#include "actors/options/node_options.hpp"
#include "shard/state/row_reads.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

/// What one shard stores, and for whom.
struct shard_backlog {
  std::vector<shard::clean_finds::pin> pins;
  std::uint64_t bytes = 0;
};

/// A filter that is over its quota.
struct full_filter {
  std::uint16_t shard = 0;
  std::uint32_t filter = 0;
  std::string client_id;   ///< has too much; empty: a group
  std::string user;        ///< has too much, with this client; else empty
  std::uint64_t bytes = 0; ///< of the client or group
  /// Another subscriber of the filter is within its quota, and must not be
  /// skipped.
  bool has_others = false;
  bool operator<(const full_filter& x) const noexcept {
    return shard != x.shard ? shard < x.shard : filter < x.filter;
  }
};

/// Clients and groups beyond their share, and of a user beyond its share all
/// clients but those with very small backlogs. A filter's backlog is charged to
/// the session that is furthest behind, or to its group.
/// @param free  bytes until the disk is full. @returns in order.
std::vector<full_filter> find_full(std::span<const shard_backlog> shards,
                                   std::uint64_t free,
                                   const share_limits& limits);

/// A session, rule or group whose backlog deserves an alarm.
struct large_backlog {
  std::string receiver{}; ///< a holder's name, or `$share/NAME/FILTER`
  bool is_group = false;
  std::vector<std::string> members{}; ///< see `shard::clean_finds::pin`
  std::uint64_t bytes = 0;
  bool is_over_quota = false;
};

using filter_place = std::pair<std::uint16_t, std::uint32_t>; ///< shard, filter

/// A large backlog, and the sessions that keep it on the disk.
struct held_backlog {
  filter_place place;
  std::vector<std::string> sessions; ///< none for a rule or a declared group
  std::uint64_t bytes = 0;
  bool is_over_quota = false;
};

/// What `find_full` says of the node now. Thread-safe.
class backlog_shares {
public:
  backlog_shares(std::size_t shards, share_limits limits)
    : limits_(limits),
      shards_(shards) {}

  /// @param free  as for `find_full`; nullopt while no quota is enforced.
  /// @returns what has become full with it.
  std::vector<full_filter> update(std::uint16_t shard, shard_backlog&& found,
                                  std::optional<std::uint64_t> free);
  bool has_full() const noexcept {
    return any_.load(std::memory_order_relaxed);
  }
  /// The ten largest receivers that are over their quota, or have half of
  /// `share_limits::of_client`, even if that is not enforced yet.
  std::vector<large_backlog> largest(std::uint64_t free) const;
  /// The filters of a shard that are full, ascending.
  /// @param only_skippable  leaves out those with `full_filter::has_others`.
  std::vector<std::uint32_t> full_in(std::uint16_t shard,
                                     bool only_skippable = false) const;
  /// Whether no full filter of the shard has `full_filter::has_others`.
  bool may_skip_in(std::uint16_t shard) const;

  /// From now on, a filter that exceeds its quota is full only after `review`,
  /// or after its shard's next `update` if no review has come by then.
  /// @param wake  is called under the lock, when a filter awaits its review.
  void await_reviews(std::function<void()> wake);
  std::vector<held_backlog> held() const;
  /// A spared filter is not full, because its session is being ended.
  void review(const std::map<filter_place, bool>& is_spared);

private:
  enum class verdict : std::uint8_t { awaited, spared, full };

  void select_full();

  share_limits limits_;
  std::atomic<bool> any_{false}; ///< whether `full_` has one
  mutable std::mutex mutex_;
  std::vector<shard_backlog> shards_; ///< guarded by `mutex_`
  std::vector<full_filter> over_;     ///< likewise; what `find_full` says
  std::vector<full_filter> full_;     ///< likewise; those that are enforced
  std::vector<full_filter> reported_; ///< likewise; `full_` at the last update
  std::map<filter_place, verdict> verdicts_; ///< likewise; of `over_`
  std::function<void()> wake_reviewer_;      ///< likewise
};

} // namespace troupe::actors
