#pragma once
// The nodes of a cluster, and a few clients that do what a story says.

#include "tests/simulator/client.hpp"
#include "tests/simulator/cluster/nodes.hpp"
#include "tests/simulator/draws.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::simulator {

/// Where a run leaves everything to chance, a story leaves little: it finds
/// what takes several things in a row. Nodes are numbered from 0.
class stage : public draws {
public:
  /// All members are up, the shards are placed, and each has a leader.
  explicit stage(std::uint32_t seed, const nodes_shape& shape = {});

  client& add(const client_shape& shape);
  /// Sends CONNECT to the node.
  void dial(client& x, std::uint32_t node,
            std::optional<std::uint32_t> will_delay = {});
  /// Dials, and waits until the client is connected.
  void come(client& x, std::uint32_t node,
            std::optional<std::uint32_t> will_delay = {});
  /// Of topics or Client Identifiers.
  static bool same_shard(std::string_view a, std::string_view b);
  /// Waits until the node leads the shard of one.
  void lead(std::uint32_t node, std::string_view key);
  /// Returns `prefix` with a number, which is not in the shard of `other`.
  static std::string in_another_shard(const std::string& prefix,
                                      std::string_view other);
  /// The nodes that vote in the shard of a topic or Client Identifier.
  std::vector<std::uint32_t> voters(std::string_view key) const;
  /// For what an operator does, and to look at the nodes.
  nodes& cluster() noexcept { return nodes_; }
  /// Waits until all moves, joins and removals are complete.
  void finish_changes();
  /// Nothing passes this way until `heal`.
  void cut(std::uint32_t from, std::uint32_t to);
  /// Nothing passes between the node and any other until `heal`.
  void isolate(std::uint32_t node);
  void heal() { nodes_.between().heal(); }
  /// The node's log is not written for `time`.
  void stall_log(std::uint32_t node, milliseconds time);
  /// Its clients lose their connections.
  /// @param refuses  the others learn at once that the process has ended.
  void crash(std::uint32_t node, bool refuses = false);
  /// Stops the node's process, or lets it continue.
  void pause(std::uint32_t node, bool paused);

  /// Each message takes one step in a round, and no time passes. A fault after
  /// a drawn number of rounds thus meets every point of an exchange.
  void work(std::uint32_t rounds);
  /// Everybody does what there is to do; who was given up begins again.
  void advance(milliseconds time);
  /// @returns whether it came to hold within `most`.
  bool wait(milliseconds most, const std::function<bool()>& holds);
  /// What does not happen within 10 s is a violation.
  void expect(const std::string& what, const std::function<bool()>& holds);
  /// Whoever is down starts, all clients with a session come to `node`, and
  /// what is due has time to come.
  void end(std::uint32_t node);

  /// Adds a line with the time to the report.
  void note(const std::string& text);
  /// See `history::lose_since`.
  void lose_since(moment recovery_point) { seen_.lose_since(recovery_point); }
  /// Notes a violation that a story has found by itself.
  void violated(const char* invariant, const std::string& text) {
    seen_.violated(invariant, text);
  }
  bool sound() const { return seen_.sound(); }
  const history& seen() const noexcept { return seen_; }
  const log_situations& situations() const noexcept {
    return nodes_.situations();
  }
  /// What happened, and what of it may not be.
  std::string report() const;
  std::uint64_t hash() const noexcept { return notes_.hash(); }

private:
  struct actor {
    std::unique_ptr<client> its;
    std::uint32_t node = 0; ///< it has dialed last
  };
  bool work_once();
  void settle();
  void begin_again();
  void note_sites();

  random_source random_;
  history seen_;
  trace notes_{150};
  nodes nodes_;
  std::vector<actor> clients_;
  troupe::cluster::members::site_record noted_sites_;
  std::set<std::uint32_t>
    members_; ///< the nodes that belonged at the last look
};

} // namespace troupe::simulator
