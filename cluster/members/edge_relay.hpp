#pragma once
// Carries messages between edge nodes, which have no links with each other.

#include "cluster/members/cluster_view.hpp"
#include "cluster/members/letters.hpp"
#include "cluster/members/node_messages.hpp"

#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// On an edge node, it sends operators' requests and their replies through a
/// storing node. On a storing node, it passes those on, and an edge node's
/// report when that changes. Idle edge nodes thus send each other nothing.
/// Thread-safe.
class edge_relay final : public post {
public:
  /// @param transport  outlives this object.
  edge_relay(links::node_id self, post& transport)
    : self_(self),
      transport_(transport) {}

  /// Sends each message directly, or through a storing node if it has a route.
  void send(std::vector<links::letter>& all) override;

  // On an edge node:
  /// The storing node `via` now reaches these edge nodes and no others.
  /// @returns the edge nodes that no storing node reaches any more.
  std::vector<links::node_id> set_routes(links::node_id via,
                                         std::set<links::node_id> edges);

  // On a storing node:
  /// Sends the edge node the last reports of the others.
  void edge_connected(links::node_id edge);
  void edge_disconnected(links::node_id edge);
  /// Keeps an edge node's report.
  /// @param passes_on  this is the storing node that sends it to the other edge
  ///                   nodes, if more than its time has changed.
  void take_report(links::node_id edge, node_report report, bool passes_on);
  void pass_on(const relayed_message& message);
  /// Sends a message to every connected edge node, listed as a member or not.
  void tell_edges(letter_kind kind, const std::string& bytes);

private:
  struct connected_edge {
    std::string report;  ///< encoded; empty until the first one
    std::string summary; ///< the report without what changes constantly
  };

  /// `none` if there is no route. `mutex_` is held.
  links::node_id route_to(links::node_id edge) const;

  links::node_id self_;
  post& transport_;
  std::mutex mutex_; ///< guards the members below
  std::map<links::node_id, std::set<links::node_id>> routes_; ///< by `via`
  std::map<links::node_id, connected_edge> edges_;
};

} // namespace troupe::cluster::members
