#pragma once
// A cluster of three nodes that is well, as its nodes report.

#include "cluster/members/reports.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <string>

namespace troupe::test {

/// What node 1 sees of nodes a, b and c; shards are led by turns, unless said
/// otherwise.
class seen_cluster {
public:
  using time_point = cluster::members::reports::time_point;
  static constexpr std::int64_t wall = 1'700'000'000'000;

  explicit seen_cluster(std::uint16_t shards = 6) : leaders(shards) {
    for (std::uint16_t i = 0; i < shards; ++i)
      leaders[i] = i % 3U + 1;
    applied.fill(100);
  }

  /// A second passes, and who is up reports.
  void pass(int seconds = 1) {
    for (int i = 0; i < seconds; ++i) {
      now += std::chrono::seconds{1};
      for (std::uint64_t node = 1; node <= 3; ++node)
        if (up[node - 1])
          reports.take(cluster::links::node_id{node}, report_of(node), now,
                       wall + ahead_ms[0]);
    }
  }

  cluster::members::node_report report_of(std::uint64_t node) const {
    cluster::members::node_report made;
    made.version = "1.2.3";
    made.started_ms = wall - 60'000;
    made.wall_ms = wall + ahead_ms[node - 1];
    for (std::size_t i = 0; i < leaders.size(); ++i) {
      cluster::members::replica_figures x;
      x.shard = static_cast<std::uint16_t>(i);
      x.leads = leaders[i] == node;
      x.voters = 3;
      x.leader = cluster::links::node_id{leaders[i]};
      x.term = 7;
      x.applied = applied[node - 1];
      made.replicas.push_back(x);
    }
    return made;
  }

  cluster::members::cluster_view view() const {
    cluster::members::cluster_view made;
    made.here = cluster::links::node_id{1};
    for (std::uint64_t i = 1; i <= 3; ++i) {
      auto& x = made.nodes.emplace_back();
      x.number = cluster::links::node_id{i};
      x.name = std::string(1, static_cast<char>('a' + i - 1));
      x.address = x.name + ":7883";
      x.starts = 1;
      for (auto& lane : x.link.of)
        lane.up = i != 1 && up[i - 1];
    }
    reports.describe(made, now);
    return made;
  }

  std::vector<std::uint64_t> leaders; ///< by shard; 0: none
  std::array<std::uint64_t, 3> applied{};
  std::array<bool, 3> up{true, true, true};
  std::array<std::int64_t, 3> ahead_ms{};
  time_point now{std::chrono::hours{1}};
  cluster::members::reports reports{cluster::links::node_id{1}};
};

} // namespace troupe::test
