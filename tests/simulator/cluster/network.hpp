#pragma once
// The links between nodes, over byte streams that break anywhere.

#include "cluster/links/hub.hpp"
#include "cluster/links/pairing.hpp"
#include "tests/simulator/draws.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::simulator {

/// What a `links::hub` tells its node. Nodes are numbered from 0.
class network_events {
public:
  virtual void on_letter(std::uint32_t at, std::uint32_t from,
                         std::uint16_t channel,
                         cluster::links::bytes_view bytes) = 0;
  /// The bulk lane is there again; what was on its way before may be lost.
  virtual void on_link_up(std::uint32_t at, std::uint32_t peer,
                          const cluster::links::hello& theirs) = 0;
  /// One of the two nodes has data from before a promotion.
  virtual void on_recovery(std::uint32_t at, const cluster::links::hello& own,
                           const cluster::links::hello& theirs) = 0;
  virtual void on_process_ended(std::uint32_t at, std::uint32_t peer) = 0;

protected:
  ~network_events() = default;
};

/// Both nodes of a pair dial for both lanes, as hubs do. The rules are the
/// production ones; streams, their delays and their ends are drawn.
class network : private draws {
public:
  static constexpr std::uint32_t nodes_max = 9;

  network(random_source& random, network_events& events, std::uint32_t count);
  ~network();

  /// Nobody dials an edge node, so two of them have no link.
  void make_edge(std::uint32_t node) { nodes_[node].is_edge = true; }
  /// The node's cluster supersedes that of all others from its next start on.
  void promote(std::uint32_t node);
  /// A node with an empty disk joins the newest cluster.
  void forget_cluster(std::uint32_t node) {
    nodes_[node].own.cluster = newest_cluster_;
  }
  void node_starts(std::uint32_t node);
  /// @param refuses  others that dial are told that nobody listens.
  void node_ends(std::uint32_t node, bool refuses);
  /// The process does nothing for a while, and others do not notice.
  void hold(std::uint32_t node, bool held) { nodes_[node].held = held; }
  /// Takes them; what has no way is dropped.
  void send(std::uint32_t from, std::vector<cluster::links::letter>& all);

  /// Carries bytes: some, or all that can be.
  /// @returns whether there were any.
  bool carry(bool everything);
  /// Time has passed: links notice what did not happen, and are dialed.
  void tick(std::chrono::milliseconds now);

  // ---- trouble -------------------------------------------------------------
  /// A stream ends; its ends learn it one after the other.
  void break_one();
  /// Nothing passes from one to the other, and nobody is told.
  void cut(std::uint32_t from, std::uint32_t to) { cut_[from][to] = true; }
  /// The streams from one to the other deliver nothing for `time`.
  void delay(std::uint32_t from, std::uint32_t to,
             std::chrono::milliseconds time) {
    delayed_until_[from][to] = now_ + time;
  }
  /// Streams carry little at a time.
  void slow(std::uint32_t from, std::uint32_t to) { slow_[from][to] = true; }
  /// All streams to the node share a line with this rate.
  void thin(std::uint32_t node, std::size_t bytes_per_ms) {
    lines_[node] = {bytes_per_ms, 0};
  }
  void heal();

  std::uint64_t letters = 0; ///< that arrived
  std::uint64_t came_up = 0; ///< connections

private:
  struct side;
  struct stream;
  struct process {
    bool up = false;
    bool refuses = false;
    bool held = false;
    bool is_edge = false;
    cluster::links::hello own;
    std::array<cluster::links::pairing, nodes_max> pairs;
    std::array<std::array<std::chrono::milliseconds, cluster::links::lanes>,
               nodes_max>
      next_dial{};
  };
  struct line {
    std::size_t bytes_per_ms = 0; ///< 0: no limit
    std::size_t credit = 0;       ///< bytes that may pass until the next tick
  };
  using matrix = std::array<std::array<bool, nodes_max>, nodes_max>;

  bool reaches(std::uint32_t a, std::uint32_t b) const {
    return !cut_[a][b] && !cut_[b][a];
  }
  side* find(std::uint32_t node, std::uint32_t peer, cluster::links::lane by);
  void dial(std::uint32_t from, std::uint32_t to, cluster::links::lane by);
  void close(std::uint32_t node, std::uint32_t peer,
             const std::vector<cluster::links::pairing::place>& places);
  bool carry(stream& x, std::size_t from, bool everything);

  network_events& events_;
  cluster::links::link_limits limits_;
  cluster::links::time_point now_{};
  std::uint32_t count_;
  cluster::links::cluster_id newest_cluster_{};
  std::array<process, nodes_max> nodes_;
  std::vector<std::unique_ptr<stream>> streams_;
  matrix cut_{};
  matrix slow_{};
  std::array<line, nodes_max> lines_{};
  std::array<std::array<cluster::links::time_point, nodes_max>, nodes_max>
    delayed_until_{};
};

} // namespace troupe::simulator
