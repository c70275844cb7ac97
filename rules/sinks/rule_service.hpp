#pragma once
// Rules and sinks of a running broker.

#include "base/background_task.hpp"
#include "base/result.hpp"
#include "rules/sinks/catalog.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/dead_letters/replay.hpp"
#include "rules/sinks/engine.hpp"
#include "rules/sinks/node_port.hpp"

#include <mutex>
#include <set>

namespace troupe::rules::sinks {

/// Thread-safe, but for `follow_file` and `stop`, which do not overlap.
class rule_service {
public:
  /// @param of  has started, and has the records that all nodes share.
  explicit rule_service(actors::node& of);
  ~rule_service() { stop(); }
  rule_service(const rule_service&) = delete;
  rule_service& operator=(const rule_service&) = delete;

  sinks::catalog& catalog() { return catalog_; }
  sinks::engine& engine() { return engine_; }
  sinks::node_port& port() { return port_; }
  dead_letter_store& dead_letters() { return port_.dead_letters(); }
  /// Blocks: see `replay_dead_letters`.
  base::result<replay_report> replay(const std::string& queue,
                                     std::uint64_t up_to,
                                     const session_replayer& to_session) {
    return replay_dead_letters(port_, engine_, queue, up_to, to_session,
                               stopping());
  }
  /// The actions that have parked records in shard 0, by ID. Blocks.
  base::result<std::set<std::string>> parked_actions();
  std::stop_token stopping() const { return task_.stop_token(); }

  /// Creates, changes and removes definitions as the configuration file says.
  /// What cannot be done yet is logged, raises an alarm, and is tried again.
  /// @returns whether all was done within `patience`.
  bool follow_file(std::vector<sinks::definition> all,
                   std::chrono::seconds patience);
  /// Follows the file as the node starts, and waits until each rule of the file
  /// is in force, however long the cluster takes. The stored version of a rule
  /// stays in force while replacing it would discard waiting messages.
  /// @param imported  are stored as if over HTTP, each only once in the life of
  ///                  the cluster.
  /// @returns an error if a new rule or validation cannot be stored at all.
  base::result<void> start_with_file(std::vector<sinks::definition> all,
                                     std::vector<sinks::definition> imported);
  /// Before the node stops. Whoever waits in here gives up.
  void stop();

private:
  /// What one attempt to follow the file has left undone.
  struct attempt {
    std::vector<std::string> problems{};
    /// An immediate retry may help, as after a timeout or a concurrent change.
    bool interrupted = false;
    bool removed_any = false;
    /// Why a rule of the file does not exist, if another attempt cannot help.
    std::string missing_rule{};
  };

  base::background_task::duration run();
  attempt carry_out(const std::vector<sinks::definition>& all);
  std::vector<sinks::catalog::change>
  declarations(const std::vector<sinks::definition>& all, subject of);
  std::vector<sinks::catalog::change>
  withdrawals(const std::vector<sinks::definition>& all, subject of) const;
  /// @returns the changes with their outcomes, or none after an interruption.
  std::vector<sinks::catalog::change>
  apply(std::vector<sinks::catalog::change> changes, attempt& report);
  void store_imported(subject of, attempt& report);
  void publish_problems(const attempt& report);

  base::background_task task_; ///< first, since the catalog has its token
  sinks::node_port port_;
  sinks::engine engine_;
  sinks::catalog catalog_;

  // These two belong to the thread.
  bool holds_requests_ = false;
  bool holds_deliveries_ = false;
  /// Set before the thread is first woken, and constant from then on.
  std::vector<sinks::definition> imported_;

  std::mutex mutex_; ///< guards the next two
  std::vector<sinks::definition> of_file_;
  attempt last_;
};

} // namespace troupe::rules::sinks
