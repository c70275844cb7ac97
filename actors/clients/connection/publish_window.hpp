#pragma once
// How much one reactor may let its clients publish right now.

#include "actors/observation/overload_rules.hpp"

#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe::actors {

/// Gives each event loop iteration a budget for publishes, from what waits
/// between the sockets and the disks (ADR 36). Amounts are *load*: a message's
/// bytes plus `message_load`. The caller supplies the time. Not thread-safe.
class publish_window {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A message costs about as much work as this many bytes of payload.
  static constexpr std::int64_t message_load = 1'024;

  /// The window is the load that the node commits in this time.
  static constexpr std::chrono::milliseconds target_delay{100};

  /// Of the whole node.
  struct figures {
    std::int64_t commit_load = 0;       ///< in shards that make progress
    std::int64_t uncommitted_bytes = 0; ///< in all shards
    bool lacks_credit = false;          ///< this reactor has used half of it
    bool storage_is_behind = false;
    bool cluster_is_behind = false; ///< says the leader of a shard
    bool consumers_are_starved =
      false; ///< says a single node's `consumer_relief`
    /// More sockets of this reactor are ready than one iteration reads.
    bool has_many_sockets = false;
  };

  publish_window(const overload_options& options, std::size_t reactors);
  void set_options(const overload_options& options);

  /// Whether `begin_turn` has to be called now.
  bool is_due(time_point now) const noexcept {
    return spent_ != 0 || spent_before_ != 0 || budget_ <= 0 || now >= due_at_;
  }
  /// @param has_waiting  publishers wait for a budget.
  void begin_turn(const figures& node, bool has_waiting, time_point now);

  bool has_budget() const noexcept { return spent_ < budget_; }
  /// Why there is no budget, or would be none next.
  slowed_by cause() const noexcept { return cause_; }
  /// Whether the next iteration will have a budget, as far as is known.
  bool is_turn_limited() const noexcept { return is_turn_limited_; }
  /// Whether a few small messages may pass without a budget now. Rare
  /// publishers thus get through while others keep the queues full.
  bool take_trickle() noexcept { return std::exchange(has_trickle_, false); }
  bool has_trickle() const noexcept { return has_trickle_; }
  /// A message goes to a shard.
  void spend(std::size_t bytes) noexcept {
    spent_ += static_cast<std::int64_t>(bytes) + message_load;
    ++publishes_;
  }

  /// A client has acknowledged a message while others wait for it.
  void note_backlog_ack() noexcept { ++backlog_acks_; }
  /// Whether that has happened lately.
  bool has_backlog() const noexcept { return has_backlog_; }
  /// Whether consumers work through a backlog about as fast as publishers add
  /// to it, so that they can catch up if the node serves them first.
  bool favours_consumers() const noexcept { return favours_consumers_; }

private:
  void adapt(bool has_waiting, time_point now);

  std::int64_t budget_ = 0;
  std::int64_t spent_ = 0;
  std::int64_t spent_before_ = 0; ///< which the shards may not have counted yet
  std::uint32_t publishes_ = 0;   ///< since `adapt`, like the next one
  std::uint32_t backlog_acks_ = 0;
  bool favours_consumers_ = false;
  bool has_backlog_ = false; ///< of consumers, as of `adapt`
  bool has_trickle_ = false;
  bool is_turn_limited_ = false;
  bool is_enabled_ = true;
  slowed_by cause_ = slowed_by::commits;
  std::int64_t reactors_;
  std::int64_t bytes_max_ = 0;
  std::int64_t stalled_bytes_max_ = 0; ///< after `bytes_max_` has lasted
  time_point below_bytes_max_at_{};
  std::int64_t commit_load_ = 0; ///< as of `begin_turn`
  std::int64_t window_max_ = 0;  ///< of one reactor
  std::int64_t window_ = 0;
  std::int64_t recent_load_ = 0; ///< proposed in about `target_delay`
  time_point due_at_{};
  time_point adapted_at_{};
};

} // namespace troupe::actors
