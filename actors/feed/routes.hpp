#pragma once
// Which messages a node wants from a shard's leader.

#include "actors/routing/route_id.hpp"

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// On a node: counts the users of each route in one shard. A route without
/// users stays for a while, because its client often returns.
class route_table {
public:
  /// @returns whether the leader has to learn it, because the route is new or
  ///          has had only users with QoS 0.
  bool add(route_id route, bool is_qos0 = false);
  /// Undoes one `add`.
  void remove(route_id route, bool is_qos0 = false);
  /// The routes that have only users with QoS 0 left, as the leader may learn.
  std::vector<route_id> take_lowered();
  /// Forgets and returns the routes that lost their last user before the
  /// previous call, and have none now.
  std::vector<route_id> take_expired();

  template <class F>
  void for_each(F&& f) const {
    for (const auto& entry : users_)
      f(route_change{entry.first, true, entry.second.is_told_qos0});
  }

private:
  struct users {
    std::uint32_t all = 0;
    std::uint32_t above_qos0 : 31 = 0;
    bool is_told_qos0 : 1 = false;
  };

  boost::unordered_flat_map<route_id, users> users_;
  std::vector<route_id> lowered_;
  std::vector<route_id> unused_;   ///< since the last `take_expired`
  std::vector<route_id> expiring_; ///< before it
};

/// On a leader: the routes of one node.
class route_set {
public:
  /// A topic is hashed once for each arrangement of wildcards. A node with more
  /// arrangements than this gets all messages.
  static constexpr std::size_t patterns_max = 64;

  explicit route_set(std::uint64_t seed) noexcept : seed_(seed) {}

  void apply(route_change change);
  /// @param above_qos0  leaves out the routes that have only QoS 0.
  bool may_match(std::string_view topic, bool above_qos0 = false) const;
  bool empty() const noexcept { return routes_.empty(); }

private:
  std::uint64_t seed_;
  boost::unordered_flat_set<route_id> routes_;
  boost::unordered_flat_set<route_id> qos0_;      ///< of those
  std::map<std::uint32_t, std::size_t> patterns_; ///< routes of each
};

} // namespace troupe::actors
