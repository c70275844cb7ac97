#pragma once
// Runs operations on this node, on another node or on all nodes.

#include "admin/operations/node_replies.hpp"
#include "admin/operations/operation.hpp"
#include "admin/operations/worker_pool.hpp"

#include <chrono>
#include <functional>
#include <future>
#include <set>
#include <string>
#include <type_traits>
#include <vector>

namespace boost::asio {
class io_context;
} // namespace boost::asio

namespace troupe::admin {

/// The methods block, and they are for worker threads: never call them on the
/// control thread, the HTTP thread or a reactor, unless said otherwise.
class operation_runner {
public:
  /// How long another node may take to reply. A change may wait for shards.
  static constexpr std::chrono::milliseconds read_timeout{1'800};
  static constexpr std::chrono::milliseconds change_timeout{12'000};

  /// The arguments outlive the runner.
  operation_runner(server::broker& broker, boost::asio::io_context& control,
                   node_services& services);

  /// Runs an operation on the nodes that its traits call for.
  operation_result run(const operation& what, const std::string& caller);
  operation_result run_on(const std::string& name, const operation& what,
                          const std::string& caller);
  /// Runs an operation on all nodes, and merges the replies by its scope.
  operation_result run_on_all(const operation& what, const std::string& caller);
  /// Returns the reply of each node, beginning with this one.
  std::vector<node_reply> gather(const operation& what,
                                 const std::string& caller);
  /// The names of all nodes, sorted.
  std::vector<std::string> node_names();
  /// The names of the other nodes that are in a standby site. No operation
  /// should fail for their sake.
  std::set<std::string> standby_names();

  /// Runs `f(broker&)` on the control thread and returns its result.
  template <class F>
  auto on_control(F f) -> std::invoke_result_t<F, server::broker&> {
    std::packaged_task<std::invoke_result_t<F, server::broker&>(
      server::broker&)>
      task{std::move(f)};
    auto result = task.get_future();
    wait_for_control([&] { task(broker_); });
    return result.get();
  }

  // These are for any thread:

  actors::node& node();
  node_services& services() { return services_; }
  /// Whether this node is in a cluster and does not reach a majority of it.
  bool lacks_quorum();
  void log_error(std::string_view cause, const std::string& text);

  /// Answers the message of another node. It is called on the control thread,
  /// and so is `reply`.
  void answer_peer(const std::string& message,
                   const std::function<void(std::string)>& reply);
  /// Waits for the operations of other nodes, and refuses further ones.
  void join() { peer_workers_.join(); }

private:
  void wait_for_control(const std::function<void()>& f);
  std::vector<std::string> other_nodes();
  operation_result run_here(const operation& what, const std::string& caller,
                            bool connected_only);
  operation_result run_on_owner(const operation& what,
                                const std::string& caller);
  std::future<std::vector<node_reply>>
  send(const std::vector<std::string>& nodes, const operation& what,
       const std::string& caller, bool connected_only);
  /// Finds out which of the silent nodes were declared dead.
  std::vector<node_reply> mark_dead(std::vector<node_reply> replies);

  server::broker& broker_;
  boost::asio::io_context& control_;
  node_services& services_;
  worker_pool peer_workers_;
};

} // namespace troupe::admin
