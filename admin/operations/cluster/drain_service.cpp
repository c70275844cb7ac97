#include "admin/operations/cluster/drain_service.hpp"

#include "actors/operations/shard_barrier.hpp"
#include "admin/operations/cluster/drain.hpp"
#include "admin/operations/cluster/restart_check.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_runner.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/scope_exit.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <thread>

namespace troupe::admin {

namespace {

using server::drain_state;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds move_interval{20};
constexpr milliseconds watch_interval{200};
constexpr milliseconds peer_interval{1'000};
constexpr milliseconds turn_timeout{4'000};
constexpr milliseconds turn_retry{50};
/// Longer than a poll of `--until-safe` takes while a node is silent.
constexpr milliseconds stop_request_lasts{15'000};

server::node_load load_of(const node_reply& reply) {
  using presence = server::node_load::presence;
  server::node_load load{reply.node};
  if (!reply.result) {
    load.is = reply.status == node_reply::state::silent ? presence::silent
                                                        : presence::absent;
    return load;
  }
  const auto& status = reply.result->as_object();
  const bool active = status.at("active").as_bool();
  const auto process = server::text_in(status, "process");
  if (!status.at("serving").as_bool())
    load.is = presence::absent;
  load.awaits_stop = status.at("awaits_stop").as_bool();
  load.refilling = status.at("refilling").as_bool();
  load.clients = server::number_in(status, "clients");
  load.starting = status.at("starting").as_bool();
  load.draining = (active && process == "drain")
                  || server::text_in(status, "state") == "drained";
  load.rebalancing = active && process == "rebalance";
  load.overloaded = status.at("overloaded").as_bool();
  return load;
}

} // namespace

drain_service::drain_service(operation_runner& runner)
  : runner_(runner),
    mover_(runner.node().shared()) {}

// ---- requests --------------------------------------------------------------

drain_service::node_loads drain_service::ask_nodes(bool with_standby) {
  const auto replies = runner_.gather(ops::show_drain{}, {});
  node_loads loads;
  loads.reserve(replies.size());
  const auto members = runner_.on_control([](server::broker& broker) {
    return broker.cluster().view().value().nodes;
  });
  for (const auto& reply : replies)
    for (const auto& member : members)
      if (member.name == reply.node
          && (member.here || with_standby || !member.is_standby)) {
        loads.push_back(load_of(reply));
        loads.back().is_edge = member.is_edge;
      }
  return loads;
}

void drain_service::note_stop_request() {
  const std::lock_guard lock(mutex_);
  awaits_stop_until_ = steady_clock::now() + stop_request_lasts;
}

void drain_service::set_starting(bool starting) {
  const std::lock_guard lock(mutex_);
  starting_ = starting;
}

base::result<void> drain_service::take_turn(
  const std::function<base::result<void>(const node_loads&)>& decide) {
  const auto busy = ops::conflict(
    "another drain or rebalance is being started; try again in a moment");
  const auto deadline = steady_clock::now() + turn_timeout;
  std::unique_lock turn(turn_mutex_, std::defer_lock);
  for (; !turn.try_lock(); std::this_thread::sleep_for(turn_retry))
    if (steady_clock::now() >= deadline)
      return busy;
  BOOST_SCOPE_EXIT_ALL(this) { set_starting(false); };
  // A node that has yielded only watches until its turn may have come. If it
  // announced itself in each round, the first node might never see it absent.
  for (bool announces = true;; std::this_thread::sleep_for(turn_retry)) {
    if (runner_.lacks_quorum())
      return ops::unavailable(
        "this node does not reach a majority of the cluster, so sessions "
        "cannot move; see troupe ctl cluster status");
    set_starting(announces);
    const auto nodes = ask_nodes();
    const auto next = server::turn_of(runner_.node().options().name, nodes);
    if (announces && next == server::start_turn::go)
      return decide(nodes);
    announces = next != server::start_turn::yield;
    if (!announces)
      set_starting(false);
    if (steady_clock::now() >= deadline)
      return busy;
  }
}

base::result<void> drain_service::start(server::drain_request request) {
  const std::lock_guard lock(mutex_);
  if (moving_.stop_token().stop_requested())
    return ops::unavailable("the broker is stopping");
  if (progress_.draining() || (progress_.active() && request.clients))
    return ops::conflict("node " + runner_.node().options().name
                         + " is draining or rebalancing already");
  progress_.start(std::move(request), mover_.clients(), steady_clock::now());
  published_ = drain_state::idle;
  publish();
  repeat(moving_, "drain clients", move_interval, &drain_service::move_clients);
  repeat(watching_, "drain cluster", watch_interval,
         &drain_service::watch_cluster);
  return {};
}

bool drain_service::amend(std::optional<std::uint32_t> rate,
                          const std::string& server_reference, bool remove) {
  const std::lock_guard lock(mutex_);
  if (!progress_.draining())
    return false;
  if (rate)
    progress_.set_rate(*rate);
  if (!server_reference.empty())
    progress_.set_server_reference(server_reference);
  if (remove && removal_ == removal::none)
    removal_ = removal::wanted;
  publish();
  return true;
}

std::string drain_service::take_removal_refusal() {
  const std::lock_guard lock(mutex_);
  return std::exchange(removal_refusal_, {});
}

void drain_service::check_restart() {
  auto problems = find_restart_problems(runner_);
  for (const auto& problem : problems) {
    const auto text = "this node could not start again: " + problem;
    runner_.node().shared().log(
      {.level = actors::log_level::warning, .cause = "drain", .text = text});
  }
  const std::lock_guard lock(mutex_);
  restart_problems_ = std::move(problems);
}

base::result<void> drain_service::cancel_drain() {
  const std::lock_guard lock(mutex_);
  const auto& name = runner_.node().options().name;
  if (!progress_.draining())
    return ops::conflict("node " + name + " is not draining or drained");
  if (removal_ == removal::begun)
    return ops::conflict("node " + name
                         + " is leaving the cluster, which cannot be undone");
  if (is_final_)
    return ops::conflict("node " + name
                         + " is about to restart for its repair");
  removal_ = removal::none;
  removal_refusal_.clear();
  restart_problems_.clear();
  progress_.cancel(steady_clock::now());
  publish();
  return {};
}

base::result<void>
drain_service::make_final(const std::function<base::result<void>()>& check) {
  std::unique_lock lock(mutex_);
  if (progress_.state() != drain_state::drained || removal_ != removal::none)
    return ops::conflict("an operator has changed its drain");
  is_final_ = true;
  lock.unlock();
  auto checked = check();
  lock.lock();
  is_final_ = static_cast<bool>(checked);
  if (!is_final_ && removal_ == removal::none) {
    progress_.cancel(steady_clock::now());
    publish();
  }
  return checked;
}

bool drain_service::cancel_rebalance() {
  const std::lock_guard lock(mutex_);
  if (!progress_.rebalancing())
    return false;
  progress_.cancel(steady_clock::now());
  publish();
  return true;
}

drain_snapshot drain_service::snapshot() const {
  const std::lock_guard lock(mutex_);
  return {progress_,
          mover_.clients(),
          mover_.overloaded(),
          starting_,
          removal_ != removal::none,
          released_,
          restart_problems_,
          steady_clock::now() < awaits_stop_until_};
}

void drain_service::join() {
  watching_.request_stop();
  moving_.stop();
  watching_.stop();
}

void drain_service::publish() {
  auto& node = runner_.node().shared();
  const auto& request = progress_.request();
  if (node.drain.removed.load())
    return;
  node.drain.set_server_reference(progress_.unready() ? request.server_reference
                                                      : std::string{});
  node.drain.will_hold_s =
    static_cast<std::uint16_t>(request.will_hold.count());
  node.drain.remaining = progress_.remaining();
  node.drain.refuses_clients = progress_.refuses_clients();
  node.drain.unready = progress_.unready();
  if (std::exchange(published_, progress_.state()) == progress_.state())
    return;
  ++epoch_;
  released_ = released_ && published_ == drain_state::drained;
  const auto text = fmt::format(
    "the state of the {} is now \"{}\": {} clients were moved, and {} remain",
    request.clients ? "rebalance" : "drain", server::to_string(published_),
    progress_.moved(), progress_.remaining());
  node.log({.level = actors::log_level::info, .cause = "drain", .text = text});
}

// ---- threads ---------------------------------------------------------------

void drain_service::repeat(base::background_task& task, const char* name,
                           milliseconds interval,
                           void (drain_service::*work)()) {
  const auto report = [this](const std::string& what) {
    runner_.log_error("drain", what);
  };
  task.start({.name = name, .on_error = report, .error_pause = interval},
             [this, interval, work]() -> steady_clock::duration {
               if (const std::lock_guard lock(mutex_); !progress_.unready())
                 return base::background_task::until_woken;
               (this->*work)();
               return interval;
             });
  task.wake();
}

void drain_service::move_clients() {
  std::unique_lock lock(mutex_);
  const auto step = progress_.advance(mover_.clients(), steady_clock::now());
  publish();
  if (step.disconnect == 0)
    return;
  const auto epoch = epoch_;
  lock.unlock();
  const auto moved = mover_.move(step.disconnect, step.force);
  lock.lock();
  if (epoch == epoch_ || !progress_.active())
    progress_.moved(moved, steady_clock::now());
}

void drain_service::watch_cluster() {
  const auto state = snapshot().progress.state();
  if (state == drain_state::waiting || state == drain_state::moving)
    watch_peers();
  else if (state == drain_state::finishing || state == drain_state::drained)
    hand_over();
  leave_cluster();
}

void drain_service::watch_peers() {
  if (steady_clock::now() - peers_asked_at_ < peer_interval)
    return;
  peers_asked_at_ = steady_clock::now();
  bool overloaded = false;
  for (const auto& node : ask_nodes()) {
    if (node.name == runner_.node().options().name)
      continue;
    if (node.draining) // Its clients need this node.
      cancel_rebalance();
    overloaded = overloaded || node.overloaded
                 || node.is == server::node_load::presence::silent;
  }
  const std::lock_guard lock(mutex_);
  progress_.peers_overloaded(overloaded);
}

void drain_service::hand_over() {
  std::unique_lock lock(mutex_);
  const auto epoch = epoch_;
  const auto state = progress_.state();
  bool released = released_;
  lock.unlock();
  if (state != drain_state::finishing
      && (state != drain_state::drained || released))
    return;
  if (!released) {
    mover_.flush_releases();
    actors::commands_by_shard all;
    for (std::size_t i = 0; i < runner_.node().shared().shard_count(); ++i)
      all.try_emplace(static_cast<std::uint16_t>(i));
    released = actors::apply_and_wait(runner_.node(), std::move(all));
  }
  const auto verdict = ops::judge_stop_here(runner_);
  lock.lock();
  if (epoch != epoch_)
    return;
  released_ = released;
  if (verdict.waits_for_edges)
    progress_.wait_for_edges(steady_clock::now());
  progress_.finish(
    runner_.lacks_quorum()
      || (released && (verdict.obstacle.empty() || !verdict.temporary)),
    steady_clock::now());
  publish();
}

void drain_service::leave_cluster() {
  {
    const std::lock_guard lock(mutex_);
    if (removal_ != removal::wanted
        || progress_.state() != drain_state::drained)
      return;
    removal_ = removal::begun;
  }
  try {
    runner_.on_control([](server::broker& broker) {
      return broker.cluster().remove_node(broker.settings().node.name);
    });
  } catch (const std::exception& refusal) {
    runner_.log_error("drain", std::string{"this node is drained, but cannot "
                                           "leave the cluster: "}
                                 + refusal.what());
    const std::lock_guard lock(mutex_);
    removal_ = removal::none;
    removal_refusal_ = refusal.what();
  }
}

} // namespace troupe::admin
