#include "admin/operations/cluster/drain.hpp"

#include "admin/operations/cluster/drain_service.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/utf8.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using server::drain_state;

base::error not_in_a_cluster() {
  return conflict("this node is not in a cluster (cluster.enable is false), so "
                  "there is no other node to move its clients to");
}

bool is_elsewhere(const operation_context& context, const std::string& name) {
  return !name.empty() && name != context.node.options().name;
}

/// Checks the options that a drain and a rebalance have in common.
template <class Op>
base::result<void> check_drain_options(const Op& options) {
  if (options.rate && (*options.rate == 0 || *options.rate > drain_rate_max))
    return invalid(fmt::format("the rate {} is out of range; give 1 to {} "
                               "clients per second",
                               *options.rate, drain_rate_max));
  if (options.wait_ms > drain_wait_max_ms)
    return invalid("the wait for load balancers must be at most 10 minutes");
  const auto& reference = options.server_reference;
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7F; };
  if (reference.size() > server_reference_max || !base::is_utf8(reference)
      || std::any_of(reference.begin(), reference.end(), is_control))
    return invalid(fmt::format(
      "the Server Reference must be at most {} bytes of UTF-8 without control "
      "characters, such as mqtt.example.com:1883",
      server_reference_max));
  return {};
}

/// Fills in the options that are not given from this node's settings.
template <class Op>
server::drain_request drain_request_of(const operation_context& context,
                                       const Op& options) {
  auto request = context.services.runner->on_control([](server::broker& of) {
    const auto& settings = of.settings().cluster;
    return server::drain_request{
      .rate = settings.drain_rate,
      .wait = settings.drain_wait,
      .will_hold =
        std::chrono::ceil<std::chrono::seconds>(settings.drain_will_hold)};
  });
  request.rate = options.rate.value_or(request.rate);
  if (options.wait_ms)
    request.wait = std::chrono::milliseconds{*options.wait_ms};
  request.server_reference = options.server_reference;
  return request;
}

/// The rest of a sentence that begins with the node's name.
std::string drain_sentence(const drain_snapshot& now,
                           const std::string& obstacle, bool waits_for_edges) {
  const auto& progress = now.progress;
  const auto* process = progress.request().clients ? "rebalance" : "drain";
  switch (progress.state()) {
  case drain_state::idle:
    return "is not draining or rebalancing";
  case drain_state::waiting:
    return fmt::format("waits for load balancers, and then moves {} clients",
                       progress.remaining());
  case drain_state::moving:
    return fmt::format("has moved {} clients and has {} left to move, at {} "
                       "per second{}",
                       progress.moved(), progress.remaining(),
                       progress.current_rate(),
                       progress.current_rate() < progress.request().rate
                         ? " because another node is overloaded"
                         : "");
  case drain_state::finishing:
    return waits_for_edges
             ? "has no clients left, and waits for edge nodes: " + obstacle
             : "has no clients left, and hands over sessions and leadership";
  case drain_state::drained:
    if (now.removing)
      return "is drained, and is leaving the cluster";
    return obstacle.empty()
             ? "is drained and can be stopped safely"
             : "is drained, but cannot be stopped safely: " + obstacle;
  case drain_state::rebalanced:
    return fmt::format("has moved {} clients in a rebalance", progress.moved());
  case drain_state::cancelled:
    break;
  }
  return fmt::format("accepts clients again; its {} was cancelled after {} "
                     "clients",
                     process, progress.moved());
}

operation_result local_drain_status(const operation_context& context) {
  const auto& name = context.node.options().name;
  const auto verdict = judge_stop_here(*context.services.runner);
  const auto now = context.services.drain->snapshot();
  const auto& progress = now.progress;
  const auto& request = progress.request();
  auto obstacle = verdict.obstacle;
  if (obstacle.empty() && (!now.released || now.clients != 0))
    obstacle = "the sessions of its last clients are not committed yet";
  const auto elapsed = progress.elapsed(std::chrono::steady_clock::now());
  json::object status{
    {"node", name},
    {"role", context.node.options().is_edge ? "edge" : "storage"},
    {"process", nullptr},
    {"state", std::string{server::to_string(progress.state())}},
    {"active", progress.active()},
    {"starting", now.starting},
    {"serving", !context.node.shared().cut_off.load()},
    {"clients", now.clients},
    {"initial_clients", progress.initial_clients()},
    {"moved", progress.moved()},
    {"remaining", progress.remaining()},
    {"percent", progress.percent()},
    {"rate", request.rate},
    {"current_rate", progress.current_rate()},
    {"seconds", static_cast<double>(elapsed.count()) / 1'000},
    {"server_reference", request.server_reference},
    {"will_hold_seconds", request.will_hold.count()},
    {"leaders", verdict.leaders},
    {"overloaded", now.overloaded},
    {"removing", now.removing},
    {"awaits_stop", now.awaits_stop},
    {"refilling", context.services.runner->on_control([](server::broker& of) {
       return of.cluster().is_refilling();
     })},
    {"safe_to_stop",
     progress.state() == drain_state::drained && obstacle.empty()},
    {"text", "node " + name + ' '
               + drain_sentence(now, obstacle, verdict.waits_for_edges)}};
  const auto& problems = now.restart_problems;
  status["restart_problems"] = json::array(problems.begin(), problems.end());
  if (!problems.empty())
    status["text"].as_string().append(
      "; warning: it could not start again: " + problems.front()
      + (problems.size() == 1 ? ""
                              : "; troupe config check lists all problems"));
  if (progress.state() != drain_state::idle)
    status["process"] = request.clients ? "rebalance" : "drain";
  return json::value(std::move(status));
}

} // namespace

server::stop_verdict judge_stop_here(operation_runner& runner) {
  return runner.on_control([](server::broker& broker) {
    return server::judge_stop(
      broker.cluster().view().value_or(cluster::members::cluster_view{}));
  });
}

// ---- drain -----------------------------------------------------------------

operation_result show_drain::run(const operation_context& context) const {
  if (is_elsewhere(context, name))
    return context.services.runner->run_on(name, *this, context.caller);
  if (!context.node.shared().clustered())
    return not_in_a_cluster();
  return local_drain_status(context);
}

operation_result drain_node::run(const operation_context& context) const {
  if (const auto valid = check_drain_options(*this); !valid)
    return valid.error();
  if (is_elsewhere(context, name))
    return context.services.runner->run_on(name, *this, context.caller);
  if (!context.node.shared().clustered())
    return not_in_a_cluster();
  auto& service = *context.services.drain;
  if (remove)
    if (auto refusal = service.take_removal_refusal(); !refusal.empty())
      return conflict(std::move(refusal));
  const auto amend = [&] {
    return service.amend(rate, server_reference, remove);
  };
  const auto start =
    [&](const drain_service::node_loads& loads) -> base::result<void> {
    if (amend()) // The same request came twice at once.
      return {};
    auto result = server::check_drain(context.node.options().name, loads);
    if (result)
      result = service.start(drain_request_of(context, *this));
    if (result)
      amend();
    return result;
  };
  if (!amend())
    if (const auto started = service.take_turn(start); !started)
      return started.error();
  if (!remove)
    service.check_restart();
  return local_drain_status(context);
}

std::string drain_node::log_text() const { return log_word(name); }

operation_result await_stop::run(const operation_context& context) const {
  const auto& shared = context.node.shared();
  if (!shared.clustered())
    return not_in_a_cluster();
  auto& service = *context.services.drain;
  service.note_stop_request();
  if (context.services.runner->lacks_quorum())
    return unavailable("this node does not reach a majority of the cluster, so "
                       "sessions cannot move; see troupe ctl cluster status");
  const auto& name = context.node.options().name;
  const auto nodes = service.ask_nodes();
  const auto now = service.snapshot();
  // A standby node has no clients to move, but it votes during a switchover.
  const bool is_drained = now.progress.state() == drain_state::drained
                          || (shared.drain.standby.load() && now.clients == 0);
  const auto step = server::plan_stop(
    name, is_drained, nodes, judge_stop_here(*context.services.runner));
  if (!step)
    return step.error();
  constexpr std::array words{"wait", "drain", "stop"};
  auto status = local_drain_status(context);
  auto& fields = status->as_object();
  fields["next"] = words.at(static_cast<std::size_t>(step->next));
  if (!step->reason.empty())
    fields["text"] = "node " + name + " cannot stop yet: " + step->reason;
  return status;
}

operation_result cancel_drain::run(const operation_context& context) const {
  if (is_elsewhere(context, name))
    return context.services.runner->run_on(name, *this, context.caller);
  if (!context.node.shared().clustered())
    return not_in_a_cluster();
  if (const auto cancelled = context.services.drain->cancel_drain(); !cancelled)
    return cancelled.error();
  return local_drain_status(context);
}

std::string cancel_drain::log_text() const { return log_word(name); }

std::optional<operation_result>
drain_for_removal(const operation_context& context, const std::string& name) {
  auto& runner = *context.services.runner;
  auto status = runner.run_on(name, show_drain{}, context.caller);
  if (status && !status->at("removing").as_bool()) {
    drain_node request{.name = name, .remove = true};
    if (server::number_in(status->as_object(), "clients") == 0)
      request.wait_ms = 0;
    status = runner.run_on(name, request, context.caller);
  }
  if (!status && status.error().kind != base::error_kind::conflict)
    return std::nullopt;
  return status;
}

// ---- rebalance -------------------------------------------------------------

operation_result list_drains::run(const operation_context& context) const {
  if (!context.node.shared().clustered())
    return not_in_a_cluster();
  auto replies = context.services.runner->gather(show_drain{}, context.caller);
  std::ranges::sort(replies, {}, &node_reply::node);
  json::array nodes;
  json::array unreachable;
  std::string text;
  bool active = false;
  for (auto& reply : replies) {
    if (!reply.result) {
      unreachable.emplace_back(reply.node);
      continue;
    }
    const auto& status = reply.result->as_object();
    const bool is_active = status.at("active").as_bool();
    active = active || is_active;
    if (is_active || server::text_in(status, "state") == "drained")
      text += (text.empty() ? "" : "; ") + server::text_in(status, "text");
    nodes.push_back(std::move(*reply.result));
  }
  if (text.empty())
    text = "no drain or rebalance is in progress";
  return json::value(json::object{{"nodes", std::move(nodes)},
                                  {"unreachable", std::move(unreachable)},
                                  {"active", active},
                                  {"text", text}});
}

operation_result
rebalance_clients::run(const operation_context& context) const {
  if (const auto valid = check_drain_options(*this); !valid)
    return valid.error();
  if (!context.node.shared().clustered())
    return not_in_a_cluster();
  auto& runner = *context.services.runner;
  bool balanced = false;
  const auto start =
    [&](const drain_service::node_loads& loads) -> base::result<void> {
    const auto plan =
      server::plan_rebalance(loads, {threshold_percent, excess_min, nodes});
    if (!plan)
      return plan.error();
    balanced = plan->empty();
    for (const auto& share : *plan) {
      const auto reply = runner.run_on(
        share.node,
        shed_clients{share.clients, rate, server_reference, wait_ms},
        context.caller);
      if (!reply) { // A refused request leaves nothing running.
        runner.gather(shed_clients{}, context.caller);
        return reply.error();
      }
    }
    return {};
  };
  if (const auto started = context.services.drain->take_turn(start); !started)
    return started.error();
  auto status = list_drains{}.run(context);
  if (status && balanced)
    status->as_object()["text"] =
      "the clients are balanced already, so none is moved";
  return status;
}

operation_result cancel_rebalance::run(const operation_context& context) const {
  if (!context.node.shared().clustered())
    return not_in_a_cluster();
  bool found = false;
  for (const auto& reply :
       context.services.runner->gather(shed_clients{}, context.caller)) {
    if (reply.status == node_reply::state::silent)
      return unavailable("node " + reply.node
                         + " does not answer, so it may go on rebalancing; the "
                           "other nodes have stopped");
    found = found || (reply.result && *reply.result == true);
  }
  if (!found)
    return conflict("no rebalance is in progress");
  return list_drains{}.run(context);
}

operation_result shed_clients::run(const operation_context& context) const {
  auto& service = *context.services.drain;
  if (clients == 0)
    return json::value(service.cancel_rebalance());
  auto request = drain_request_of(context, *this);
  request.clients = clients;
  if (const auto started = service.start(std::move(request)); !started)
    return started.error();
  return json::value(true);
}

std::string shed_clients::log_text() const {
  return clients == 0 ? std::string{"cancel"} : std::to_string(clients);
}

operation_list drain_operations() {
  return entries_of<show_drain, drain_node, await_stop, cancel_drain,
                    list_drains, rebalance_clients, cancel_rebalance,
                    shed_clients>;
}

} // namespace troupe::admin::ops
