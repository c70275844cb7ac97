#include "admin/operations/cluster/repair_steps.hpp"

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "admin/operations/cluster/drain.hpp"
#include "admin/operations/cluster/drain_service.hpp"
#include "admin/operations/cluster/restart_check.hpp"
#include "admin/operations/cluster/verification_service.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "server/broker.hpp"
#include "server/settings/options.hpp"

#include <chrono>
#include <thread>

namespace troupe::admin {

namespace {

/// Whether this node may be without its state for a while, and would return.
base::result<void> check_repair_restart(operation_runner& runner) {
  auto& node = runner.node();
  const auto nodes =
    runner.services().drain->ask_nodes(node.shared().drain.standby.load());
  if (auto alone = server::check_repair(node.options().name, nodes); !alone)
    return alone;
  // Two stalled nodes would wait for each other, and each still logs entries.
  if (const auto verdict = ops::judge_stop_here(runner);
      !verdict.keeps_quorum && !node.storage()->is_stalled())
    return ops::conflict(verdict.obstacle);
  if (const auto problems = find_restart_problems(runner); !problems.empty())
    return ops::conflict("it could not start again: " + problems.front());
  return {};
}

/// It is refused during an operator's drain, which the restart would end.
base::result<void> begin_repair_drain(operation_runner& runner) {
  const auto request = runner.on_control([](server::broker& broker) {
    return server::unattended_drain_of(broker.settings().cluster);
  });
  auto& drain = *runner.services().drain;
  return drain.take_turn([&](const drain_service::node_loads& nodes) {
    const auto allowed =
      server::check_drain(runner.node().options().name, nodes);
    return allowed ? drain.start(request) : allowed;
  });
}

} // namespace

base::result<void> prepare_repair(operation_runner& runner) {
  auto& drain = *runner.services().drain;
  if (auto safe = check_repair_restart(runner); !safe)
    return safe;
  if (auto found = runner.services().verification->find_whole_copies(); !found)
    return found;
  if (auto begun = begin_repair_drain(runner); !begun)
    return begun;
  const auto& is_stopping = runner.node().shared().no_more_questions;
  while (drain.snapshot().progress.active() && !is_stopping.load())
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  if (is_stopping.load())
    return ops::unavailable("it is stopping");
  return drain.make_final([&] { return check_repair_restart(runner); });
}

} // namespace troupe::admin
