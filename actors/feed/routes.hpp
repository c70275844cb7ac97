#pragma once
// Which messages a node wants from a shard's leader.

#include "actors/feed/route_id.hpp"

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
  /// @returns whether the route is new, so that the leader has to learn it.
  bool add(route_id route);
  /// Undoes one `add`.
  void remove(route_id route);
  /// Forgets and returns the routes that lost their last user before the
  /// previous call, and have none now.
  std::vector<route_id> take_expired();

  template <class F>
  void for_each(F&& f) const {
    for (const auto& entry : users_)
      f(entry.first);
  }

private:
  boost::unordered_flat_map<route_id, std::uint32_t> users_;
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
  bool may_match(std::string_view topic) const;

private:
  std::uint64_t seed_;
  boost::unordered_flat_set<route_id> routes_;
  std::map<std::uint32_t, std::size_t> patterns_; ///< routes of each
};

} // namespace troupe::actors
