#pragma once
// Carries out this node's drain, or its part in a rebalance.

#include "actors/operations/client_mover.hpp"
#include "base/background_task.hpp"
#include "base/result.hpp"
#include "server/membership/drain_policy.hpp"
#include "server/membership/drain_progress.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace troupe::admin {

class operation_runner;

/// The state of the service at one moment.
struct drain_snapshot {
  server::drain_progress progress;
  std::uint64_t clients = 0;
  bool overloaded = false;
  bool starting = false; ///< see `server::start_turn`
  bool removing = false; ///< The node leaves the cluster once it is drained.
  /// The sessions of all moved clients are committed to their shards.
  bool released = false;
  std::vector<std::string> restart_problems{}; ///< see `check_restart`
  bool awaits_stop = false;                    ///< see `note_stop_request`
};

/// Nothing is stored, so a restart ends a drain. Two threads run once there is
/// work: one disconnects clients at a steady rate, and the other one does
/// everything that may wait for other nodes. The methods are for worker
/// threads.
class drain_service {
public:
  using node_loads = std::vector<server::node_load>;

  /// The node has started, and the runner outlives the service.
  explicit drain_service(operation_runner& runner);
  ~drain_service() { join(); }
  drain_service(const drain_service&) = delete;
  drain_service& operator=(const drain_service&) = delete;

  /// The state of all nodes outside a standby site, including this one.
  node_loads ask_nodes(bool with_standby = false);
  /// Shows the other nodes for some seconds that this one waits for its stop.
  void note_stop_request();
  /// Calls `decide` with the state of all nodes, while no other node can start
  /// a drain or rebalance.
  base::result<void>
  take_turn(const std::function<base::result<void>(const node_loads&)>& decide);

  /// A drain replaces a rebalance; nothing else replaces work in progress.
  base::result<void> start(server::drain_request request);
  /// Changes a drain that is in progress or complete.
  /// @returns false if there is none.
  bool amend(std::optional<std::uint32_t> rate,
             const std::string& server_reference, bool remove);
  /// Why the drained node could not leave the cluster, or an empty text. Each
  /// refusal is returned once, so that the removal can be tried again.
  std::string take_removal_refusal();
  /// Finds, logs and remembers why the node could not start again.
  void check_restart();
  base::result<void> cancel_drain();
  /// Calls `check` while the node is drained and no cancellation is accepted.
  /// After a success that stays so, and a failure cancels the drain.
  base::result<void>
  make_final(const std::function<base::result<void>()>& check);
  /// @returns false if this node is not rebalancing.
  bool cancel_rebalance();

  drain_snapshot snapshot() const;
  /// Ends the threads. The node stays unready if it was.
  void join();

private:
  enum class removal : std::uint8_t { none, wanted, begun };

  void set_starting(bool starting);
  /// Tells connections and the log about a change. `mutex_` is held.
  void publish();
  /// Calls `work` repeatedly while the node is unready, until `join`.
  void repeat(base::background_task& task, const char* name,
              std::chrono::milliseconds interval,
              void (drain_service::*work)());
  void move_clients();
  void watch_cluster();
  void watch_peers();
  void hand_over();
  void leave_cluster();

  operation_runner& runner_;
  actors::client_mover mover_;
  std::mutex turn_mutex_; ///< held during `take_turn`
  /// For the thread that watches the cluster.
  server::drain_progress::time_point peers_asked_at_{};

  mutable std::mutex mutex_; ///< guards what follows
  server::drain_progress progress_;
  server::drain_state published_ = server::drain_state::idle;
  /// Increases with each change of state, so that a late result is ignored.
  std::uint64_t epoch_ = 0;
  removal removal_ = removal::none;
  std::string removal_refusal_;
  std::vector<std::string> restart_problems_;
  server::drain_progress::time_point awaits_stop_until_{};
  bool starting_ = false;
  bool released_ = false;
  bool is_final_ = false;
  base::background_task moving_;
  base::background_task watching_;
};

} // namespace troupe::admin
