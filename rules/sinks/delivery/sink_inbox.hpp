#pragma once
// Where reactors leave word for one sink.

#include "protocol/message.hpp"

#include <atomic>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <vector>

namespace troupe::rules::sinks {

/// A message for a sink.
struct item {
  protocol::message_ptr message;
  std::uint16_t shard = 0;
  bool stored = true;
  std::uint64_t number = 0;      ///< its sequence, or `rule_counters::passing`
  std::uint64_t leader_term = 0; ///< as in `connectors::position`
};

/// Which shards have news, and the messages that no shard keeps. It stays while
/// rule, action and connector are changed. Thread-safe.
class sink_inbox {
public:
  /// Of messages that are not stored.
  static constexpr std::size_t bytes_max = std::size_t{8} << 20;

  explicit sink_inbox(std::size_t shards) : shards_(shards) {}

  /// Is told of the first message in a shard, and again when they are enough
  /// for a batch. It must not wait.
  using listener = std::function<void(std::uint16_t shard, bool enough)>;
  /// @param told  empty: nobody is, and none of the calls before still runs.
  void listen(listener told, std::size_t batch_size = 1);

  /// The shard keeps so many messages more; 0: it is worth a look.
  void stored(std::uint16_t shard, std::int64_t count);
  /// See `rule_tap::stored_for_others`.
  void stored_for_others(std::uint16_t shard) {
    shares_filters_.store(true, std::memory_order_relaxed);
    stored(shard, 0);
  }
  /// Whether that was ever called, so that an empty page may hide messages.
  bool shares_filters() const noexcept {
    return shares_filters_.load(std::memory_order_relaxed);
  }
  /// @returns false: there is no room.
  bool pass(item&& what);
  /// One that was taken is the first again.
  void put_back(item&& what);

  bool has_batch(std::uint16_t shard) const;
  /// Whether one of the next two has something.
  bool has_news(std::uint16_t shard) const;
  /// Whether `stored` was called since the last time.
  bool take_news(std::uint16_t shard) {
    return shards_[shard].news.exchange(false);
  }
  std::optional<item> take_passing(std::uint16_t shard);
  std::vector<item> peek_passing(std::uint16_t shard, std::size_t most) const;
  /// Some of the stored messages were read; nullopt: all of them.
  void were_read(std::uint16_t shard, std::optional<std::size_t> count);
  /// About so many stored messages are unread. Those from before this node led
  /// the shard are not known.
  std::uint64_t noted(std::uint16_t shard) const;
  /// The number of waiting messages that no shard keeps.
  std::uint64_t passing() const;

  // For the `backlog_counter`:
  std::size_t shards() const noexcept { return shards_.size(); }
  /// The sink has read the shard up to this sequence; 0: up to its cursor.
  std::uint64_t position(std::uint16_t shard) const {
    return shards_[shard].position;
  }
  void set_position(std::uint16_t shard, std::uint64_t sequence) {
    shards_[shard].position = sequence;
  }
  /// Like `take_news`, but independent of the sink's reading.
  bool take_arrivals(std::uint16_t shard) {
    return shards_[shard].has_arrivals.exchange(false);
  }

private:
  struct of_shard {
    std::atomic<bool> news{true};
    std::atomic<std::int64_t> unread{0};
    std::atomic<std::uint64_t> position{0};
    std::atomic<bool> has_arrivals{true};
    std::list<item> passing; ///< guarded by mutex_
  };

  bool are_enough(const std::list<item>& passing) const;

  std::vector<of_shard> shards_;
  std::atomic<std::int64_t> batch_size_{1};
  std::atomic<bool> shares_filters_{false};
  mutable std::mutex mutex_; ///< guards all that follows
  listener told_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::rules::sinks
