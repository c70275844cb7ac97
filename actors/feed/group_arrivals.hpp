#pragma once
// Messages of shared groups that wait on a node until it has read them.

#include "actors/feed/feed_items.hpp"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The feed only names a group's message if the leader does not have it in
/// memory. The node then reads it, and the group's later messages wait behind
/// it. A payload beyond `bytes_max` is dropped, and read again when its turn
/// has come. Not thread-safe.
class group_arrivals {
public:
  static constexpr std::size_t read_max = 256; ///< messages
  /// Of a group in all shards.
  static constexpr std::size_t bytes_max = std::size_t{16} << 20;

  /// The state of a group's members on this node.
  enum class members : std::uint8_t { ready, gone };

  struct progress {
    /// To be delivered in this order. Null messages are gone from the shard.
    std::vector<group_message> ready;
    std::optional<shard::fetch_read> read;    ///< its answer goes to `supply`
    std::vector<shard::group_place> returned; ///< The shard gets these back.
  };

  /// Sets the number of shards, which divide `bytes_max` and the size of reads.
  void share_among(std::size_t shards) noexcept { shards_ = shards; }
  bool empty() const noexcept { return groups_.empty(); }
  progress add(group_message&& what, members state = members::ready);
  progress supply(const shard::fetch_read& read,
                  const shard::fetched_page& page,
                  members state = members::ready);

private:
  struct arrival {
    group_message what;
    bool is_gone = false;
  };
  struct group {
    std::deque<arrival> waiting;
    std::size_t bytes = 0; ///< of the messages in `waiting`
    bool is_reading = false;
  };
  /// By share name and filter.
  using group_map = std::map<std::pair<std::string, std::string>, group>;

  progress advance(group_map::iterator at, members state);

  group_map groups_;
  std::size_t shards_ = 16;
  /// Follows the size of the messages, so that an answer is about one page.
  std::size_t read_size_ = 16;
};

} // namespace troupe::actors
