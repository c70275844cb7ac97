#pragma once
// One run: a node, its clients, and everything that can happen to them.

#include "tests/simulator/crowd.hpp"
#include "tests/simulator/machine.hpp"

#include <memory>
#include <string>
#include <vector>

namespace troupe::simulator {

struct run_options {
  std::uint32_t seed = 0;
  std::size_t events = 2'000;
  std::size_t lines = 150;   ///< of the report
  machine_shape machine{};   ///< The seed sets reactors, queues and strategy.
  bool splits = false;       ///< the only shard, at some event
  bool has_backends = false; ///< One seed in five has them anyway.
  bool has_bad_lines = false;
};

/// What came of a run. Equal options give equal results.
struct run_result {
  std::vector<std::string> violations; ///< empty: all is well
  std::size_t events = 0;              ///< carried out
  std::uint64_t hash = 0;              ///< of all that happened
  std::size_t crashes = 0;
  std::size_t stops = 0;
  std::size_t splits = 0;
  std::size_t ends_in_split = 0; ///< crashes and stops
  std::size_t publications = 0;
  std::size_t deliveries = 0;
  std::chrono::milliseconds elapsed{0}; ///< on the simulated clock
  /// Seed, event, violations and what happened last.
  std::string report;
};

/// Ends at the first event after which something is not as it has to be.
run_result simulate(const run_options& options);

/// Draws all choices of a run from its seed.
class simulation : private draws {
public:
  explicit simulation(const run_options& options);
  run_result run();

private:
  using work = actors::node_storage::work;

  void note(std::string text);

  // ---- events --------------------------------------------------------------
  void begin();
  void event();
  void turn_some();
  /// Runs one turn of a reactor. @returns whether it had work.
  bool turn(std::size_t reactor);
  void step(work which);
  bool hangs(work which) const {
    return which == work::state && seen_.now < hangs_until_;
  }
  void pass_time();
  void something_rare();
  void have_state_hang();
  /// Asks for the split until it has begun, and often ends the node in it.
  void follow_split();

  // ---- the node ------------------------------------------------------------
  void start_node();
  void stop_node();
  void crash_node();

  // ---- until nothing happens any more --------------------------------------
  bool settle_round();
  void work_until_idle();
  /// A session answers a resent PUBREL at its next checkpoint if the first one
  /// is still in its shard's outbox. Lets that time pass if a client waits.
  void await_checkpoint();
  /// Works until the node is idle, and checks that all requests are answered.
  void settle();
  void advance(std::chrono::milliseconds time);
  void quiet();
  void check_ledger();

  run_options options_;
  random_source random_;
  history seen_;
  machine machine_;
  trace notes_;
  crowd crowd_;
  /// Until when the thread of the state database hangs; the node does not
  /// need it to go on.
  moment hangs_until_ = 0;
  moment split_at_ = 0;
  std::uint64_t recalled_ = 0; ///< in all runs of the node
  shard::split_record split_;
  run_result result_;
};

} // namespace troupe::simulator
