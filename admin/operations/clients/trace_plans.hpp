#pragma once
// Starts traces on the nodes, now or later. A trace that begins later is stored
// in the cluster metadata, so it outlasts restarts and the node that was asked.

#include "admin/operations/clients/traces.hpp"
#include "admin/operations/operation_runner.hpp"

#include <boost/asio/steady_timer.hpp>

namespace troupe::admin {

/// How often plans are checked, and so how early a trace may begin.
inline constexpr std::chrono::milliseconds trace_plan_step{1'000};

struct trace_plan {
  ops::start_trace trace;    ///< without its duration
  std::string node{};        ///< empty means all nodes
  std::int64_t start_ms = 0; ///< since 1970
  std::int64_t end_ms = 0;
  std::uint64_t revision = 0; ///< of its record

  bool is_due() const;
};

// These functions block.

std::vector<trace_plan> trace_plans(actors::node& node);
base::result<void> keep_plan(actors::node& node, const trace_plan& plan);
base::result<void> drop_plan(actors::node& node, const trace_plan& plan);
/// Returns the reply of one node that started the trace. Its key `missing`
/// lists the nodes that did not.
operation_result start_on_nodes(operation_runner& runner,
                                const trace_plan& plan,
                                const std::string& caller);

/// Starts the planned traces when they are due. It belongs to the thread that
/// runs `io`, and it is idle while there is no plan.
class trace_scheduler {
public:
  trace_scheduler(boost::asio::io_context& io, operation_runner& runner);

  /// To be called once the node has started.
  void start();
  /// Waits for the traces that are being started. For any thread.
  void join() { worker_.join(); }

private:
  void check_plans();
  void wait_and_check();

  boost::asio::io_context& io_;
  operation_runner& runner_;
  boost::asio::steady_timer timer_;
  bool checking_ = false;
  worker_pool worker_{1, 2};
};

} // namespace troupe::admin
