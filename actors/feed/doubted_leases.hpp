#pragma once
// Messages of shared groups that a node may have been given within a gap.

#include "actors/feed/feed_items.hpp"

#include <chrono>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe::actors {

/// After a gap the state names the messages that the node has, but not which of
/// them ever arrived. The node's clients have ended and return those that did.
/// The rest must be returned too, or no member would get them. The caller
/// supplies the time. Not thread-safe.
class doubted_leases {
public:
  /// By then a session's shard has reported the QoS 2 messages that it keeps.
  static constexpr std::chrono::seconds settle_time{10};

  bool empty() const noexcept { return places_.empty(); }
  void add(const shard::group_place& place, shard::time_point now) {
    places_.emplace(place.position.sequence, place.share_name, place.filter);
    due_ = now + settle_time;
  }
  /// The node has got the message after all, or has returned it.
  void remove(const std::string& share_name, const std::string& filter,
              std::uint64_t sequence) {
    if (!empty())
      places_.erase({sequence, share_name, filter});
  }
  /// The messages that are to be returned now.
  std::vector<shard::group_place> take_due(std::uint16_t shard,
                                           shard::time_point now) {
    std::vector<shard::group_place> due;
    if (now < due_)
      return due;
    due.reserve(places_.size());
    for (const auto& [sequence, name, filter] : std::exchange(places_, {}))
      due.push_back({name, filter, {shard, sequence}});
    return due;
  }

private:
  std::set<std::tuple<std::uint64_t, std::string, std::string>> places_;
  shard::time_point due_{};
};

} // namespace troupe::actors
