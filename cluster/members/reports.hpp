#pragma once
// What nodes tell each other of themselves once a second, and what follows.

#include "cluster/members/cluster_view.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace troupe::cluster::members {

std::string encode(const node_report& x);
/// @throws cluster::record_error
node_report decode_report(links::bytes_view in);

/// Keeps the last report of each node. Not thread-safe; has no clock.
class reports {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A node that is not heard of for so long is not up.
  static constexpr std::chrono::milliseconds patience{3'500};
  /// Others are told only of nodes that were heard within this time. With the
  /// second until the next report that is less than `patience`: nobody misses a
  /// node that has died while another one still seems to hear it.
  static constexpr std::chrono::milliseconds recent{1'500};

  /// @param here  this node.
  explicit reports(links::node_id here) : here_(here) {}

  /// @param wall_ms  of the clock here, as `now` is.
  void take(links::node_id from, node_report&& x, time_point now,
            std::int64_t wall_ms);
  /// For `node_report::hears`.
  std::vector<links::node_id> heard_of(time_point now) const;
  /// Another node hears that one, so its last report still holds.
  void renew(links::node_id from, time_point now);
  /// Its process has ended, or there is no way to it.
  void forget(links::node_id from);

  /// Fills in what reports say of `view.nodes`, and `view.shards`.
  void describe(cluster_view& view, time_point now) const;

private:
  struct heard {
    node_report what;
    time_point at;
    std::chrono::milliseconds ahead{0}; ///< its clock
    bool gone = false;
  };
  /// Where the leader of a shard was at some time.
  struct mark {
    time_point at;
    std::uint64_t applied;
  };

  bool is_up(const heard& x, time_point now) const {
    return !x.gone && now - x.at < patience;
  }

  links::node_id here_;
  std::map<links::node_id, heard> all_;
  std::map<std::uint16_t, std::deque<mark>> marks_; ///< by shard, oldest first
};

} // namespace troupe::cluster::members
