#pragma once
// What is wrong with a cluster, and what to do about it.

#include "cluster/members/cluster_view.hpp"
#include "server/monitoring/health_rules.hpp"

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace troupe::server {

struct cluster_fault {
  std::string name; ///< of the alarm
  std::string message;
  std::vector<std::pair<std::string, std::string>> details;
  /// Less is no alarm: a leader is elected within a second or two.
  std::chrono::milliseconds lasts{0};
};

/// What is wrong at this moment, the worst first. A fault that follows from
/// another one is left out.
/// @param clock_differs  from this one, by so much.
std::vector<cluster_fault> faults_of(const cluster::members::cluster_view& now,
                                     std::chrono::milliseconds clock_differs);

/// The alarm of a node whose cluster a recovery has replaced.
/// @param by  the node or the connector that reported the recovery.
cluster_fault superseded_fault(const std::string& by);
/// `node b`, or `the target of the connector pgsql:plant`.
std::string name_reporter(const std::string& by);

/// For a node that takes no clients as no majority answers it: who is missing.
std::string why_cut_off(const cluster::members::cluster_view& now);

/// For `$SYS/brokers`: the nodes that are up, as `a,b`; empty: it is for
/// another node to tell, since one of them does.
std::string brokers_of(const cluster::members::cluster_view& now);

/// Remembers how long faults last. Not thread-safe.
class cluster_rules {
public:
  /// Every alarm that is or was found.
  /// @param steady  a clock that does not jump.
  std::vector<health_rules::finding>
  look(const cluster::members::cluster_view& now,
       std::chrono::milliseconds steady,
       std::chrono::milliseconds clock_differs);

private:
  struct found {
    std::chrono::milliseconds since;
    bool told = false;
  };
  std::map<std::string, found> all_;
};

/// `node 2 "b"`
std::string name_of(const cluster::members::cluster_view::node& x);
/// `shards 0, 3 and 7`; many are counted.
std::string name_shards(const std::vector<std::uint16_t>& all);

} // namespace troupe::server
