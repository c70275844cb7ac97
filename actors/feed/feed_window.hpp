#pragma once
// The effects of a shard's recent entries.

#include "actors/feed/feed_items.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The place in a feed before item `offset` of the entry `index`.
struct feed_place {
  shard::log_index index = 0;
  std::size_t offset = 0;

  bool is_after(const feed_place& other) const noexcept {
    return index != other.index ? index > other.index : offset > other.offset;
  }
};

/// Every replica keeps the items of its applied entries until all nodes have
/// confirmed them, so that it can continue any node's feed when it leads. The
/// caller supplies the time. Not thread-safe.
class feed_window {
public:
  static constexpr shard::node_life all_nodes = shard::node_life::alone;
  /// A burst does not overflow the window if the nodes take it in this time,
  static constexpr std::chrono::seconds grace{2};
  /// and it is at most so many times as large as the limit.
  static constexpr std::size_t burst_factor = 16;

  struct addressed_item {
    shard::node_life to;
    feed_item what;
  };
  struct record {
    shard::log_index index = 0;
    shard::time_point applied_at{};
    std::size_t bytes = 0;
    std::vector<addressed_item> items{};
    std::uint64_t bytes_before = 0; ///< of all earlier records
  };
  using iterator = std::deque<record>::const_iterator;

  void set_limit(std::size_t bytes) noexcept { bytes_max_ = bytes; }
  std::size_t limit() const noexcept { return bytes_max_; }
  /// The replica continues from a state that has the entries up to `applied`.
  void restart(shard::log_index applied);

  /// Begins the record of the next entry. Streams see it after `close`.
  void open(shard::log_index index, shard::time_point now);
  void add(shard::node_life to, feed_item&& what);
  void close();
  bool is_open() const noexcept { return is_open_; }

  /// All nodes have the entries up to `index`.
  void confirm(shard::log_index index) noexcept;
  shard::log_index confirmed() const noexcept { return confirmed_; }
  /// Drops the confirmed records, and the oldest ones beyond the limit.
  void trim(shard::time_point now);

  /// The window has all entries after `first` and up to `last`.
  shard::log_index first() const noexcept { return first_; }
  shard::log_index last() const noexcept { return last_; }
  /// The place that matches the replica's state right now.
  feed_place place() const noexcept;
  /// The first record after `index`. Entries without items have no record.
  iterator after(shard::log_index index) const;
  iterator end() const noexcept { return records_.end(); }
  /// The size of the records after `index`.
  std::uint64_t bytes_after(shard::log_index index) const {
    const auto at = after(index);
    return at == end() ? 0 : bytes_ever_ - at->bytes_before;
  }

  /// The messages of shared groups that entries after `index` have left with
  /// the node, also if their records have overflowed. The state says that the
  /// node has them, so a summary must not skip them.
  std::vector<feed_item> assignments(shard::node_life of,
                                     shard::log_index index) const;

private:
  void drop_oldest();

  std::deque<record> records_;
  record open_;
  bool is_open_ = false;
  shard::log_index first_ = 0;
  shard::log_index last_ = 0;
  shard::log_index confirmed_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t bytes_ever_ = 0;
  std::size_t bytes_max_ = std::size_t{16} << 20;
  /// Unconfirmed assignments of dropped records, without their messages.
  std::map<shard::node_life, std::deque<std::pair<shard::log_index, feed_item>>>
    overflowed_;
};

} // namespace troupe::actors
