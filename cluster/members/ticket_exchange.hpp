#pragma once
// Shares the keys of TLS session tickets among the members (ADR 14).

#include "cluster/members/letters.hpp"
#include "cluster/members/node_list.hpp"
#include "net/ticket_keys.hpp"

#include <cstdint>
#include <mutex>
#include <vector>

namespace troupe::cluster::members {

/// Sends all keys that this node knows to its peers whenever they change, so
/// they reach the edge nodes, and return to a node that has restarted.
///
/// A key lets its holder forge the ticket of any client. All keys are therefore
/// dropped when a node leaves the member list, and keys pass only between nodes
/// with the same list. The caller supplies the time. Thread-safe.
class ticket_exchange {
public:
  using time_point = net::ticket_keys::clock_time;

  /// `keys` and `transport` outlive this object.
  ticket_exchange(links::node_id self, net::ticket_keys& keys, post& transport)
    : self_(self),
      keys_(keys),
      transport_(transport) {}

  /// Takes the member list. It ignores an earlier revision.
  void follow(std::uint64_t revision, std::vector<known_node> members);
  /// A peer may have missed a message.
  void link_came_up();
  /// Call it once a second.
  void send_if_due(time_point now);
  /// @throws shard::record_error  if the message is malformed.
  void receive(links::node_id from, links::bytes_view bytes, time_point now);

private:
  const links::node_id self_;
  net::ticket_keys& keys_;
  post& transport_;
  std::mutex mutex_; ///< guards the members below
  std::uint64_t revision_ = 0;
  std::vector<known_node> members_;
  /// The list's first revision that may have lacked the node that left last. It
  /// tells of the removal a node that has skipped all lists with that node.
  std::uint64_t dropped_at_ = 0;
  std::vector<net::ticket_keys::key> sent_;
  bool is_due_ = false;
};

} // namespace troupe::cluster::members
