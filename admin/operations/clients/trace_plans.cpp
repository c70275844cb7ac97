#include "admin/operations/clients/trace_plans.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/errors.hpp"
#include "base/wall_time.hpp"
#include "server/text/json_fields.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// The record's key `with` has the options of `troupe ctl trace start` as text.
json::object stored_options(const ops::start_trace& trace) {
  json::object options{{"name", trace.name}};
  options[ops::trace_target_names.at(static_cast<std::size_t>(trace.target))] =
    trace.follows;
  if (trace.payload_max)
    options["payload_limit"] = std::to_string(*trace.payload_max);
  if (trace.payload)
    options["payload"] =
      actors::trace_payload_names.at(static_cast<std::size_t>(*trace.payload));
  return options;
}

ops::start_trace stored_trace(const json::object& options) {
  ops::start_trace trace{server::text_in(options, "name")};
  for (std::size_t i = 0; i < ops::trace_target_names.size(); ++i)
    if (options.contains(ops::trace_target_names[i])) {
      trace.target = static_cast<ops::trace_target>(i);
      trace.follows = server::text_in(options, ops::trace_target_names[i]);
    }
  if (const auto* limit = options.if_contains("payload_limit"))
    field_codec::decode(*limit, trace.payload_max);
  for (std::size_t i = 0; i < actors::trace_payload_names.size(); ++i)
    if (server::text_in(options, "payload") == actors::trace_payload_names[i])
      trace.payload = static_cast<actors::trace_payload>(i);
  return trace;
}

actors::record_table<trace_plan> trace_plan_table(actors::node& node) {
  return {
    node.shared().records, "trace/",
    [](std::string_view, std::string_view text) {
      const auto plan = json::parse(text);
      return std::optional{trace_plan{stored_trace(plan.at("with").as_object()),
                                      server::text_in(plan.as_object(), "node"),
                                      plan.at("start_at").as_int64(),
                                      plan.at("end_at").as_int64()}};
    },
    [](const trace_plan& plan) {
      return json::serialize(json::object{{"with", stored_options(plan.trace)},
                                          {"node", plan.node},
                                          {"start_at", plan.start_ms},
                                          {"end_at", plan.end_ms}});
    }};
}

base::result<void> plan_outcome(const base::result<void>& written) {
  if (actors::is_outdated(written))
    return ops::unavailable("the trace has just been changed; try again");
  return written;
}

void start_due_traces(operation_runner& runner) {
  for (const auto& plan : trace_plans(runner.node())) {
    // Of all nodes, the one that removes the record starts the trace.
    if (!plan.is_due() || !drop_plan(runner.node(), plan))
      continue;
    const auto started =
      plan.end_ms > base::wall_ms()
        ? start_on_nodes(runner, plan, "the trace scheduler")
        : operation_result{ops::conflict("its end time has passed")};
    if (!started)
      runner.node().shared().log(
        {actors::log_level::warning, "api",
         "the trace " + plan.trace.name
           + " could not be started: " + started.error().message});
  }
}

} // namespace

bool trace_plan::is_due() const {
  return start_ms <= base::wall_ms() + trace_plan_step.count();
}

std::vector<trace_plan> trace_plans(actors::node& node) {
  std::vector<trace_plan> all;
  for (auto& plan : trace_plan_table(node).all()) {
    plan.value.revision = plan.revision;
    all.push_back(std::move(plan.value));
  }
  return all;
}

base::result<void> keep_plan(actors::node& node, const trace_plan& plan) {
  return plan_outcome(
    trace_plan_table(node).put(plan.trace.name, plan, plan.revision));
}

base::result<void> drop_plan(actors::node& node, const trace_plan& plan) {
  return plan_outcome(
    trace_plan_table(node).erase(plan.trace.name, plan.revision));
}

operation_result start_on_nodes(operation_runner& runner,
                                const trace_plan& plan,
                                const std::string& caller) {
  auto trace = plan.trace;
  const auto seconds = (plan.end_ms - base::wall_ms() + 999) / 1'000;
  trace.duration_ms = std::max<std::int64_t>(seconds, 1) * 1'000;
  std::optional<operation_result> best;
  json::array missing;
  for (const auto& node :
       plan.node.empty() ? runner.node_names() : std::vector{plan.node}) {
    auto started = runner.run_on(node, trace, caller);
    if (!started)
      missing.push_back(
        json::object{{"node", node}, {"reason", started.error().message}});
    if (!best || !*best)
      best = std::move(started);
  }
  auto& reply = best.value();
  if (reply && !missing.empty())
    reply->as_object()["missing"] = std::move(missing);
  return std::move(reply);
}

trace_scheduler::trace_scheduler(boost::asio::io_context& io,
                                 operation_runner& runner)
  : io_(io),
    runner_(runner),
    timer_(io) {}

void trace_scheduler::start() {
  trace_plan_table(runner_.node()).watch([this](const actors::record_update&) {
    boost::asio::post(io_, [this] { check_plans(); });
  });
}

void trace_scheduler::check_plans() {
  if (checking_ || trace_plan_table(runner_.node()).size() == 0)
    return;
  // The pool refuses only when the node is stopping.
  checking_ = static_cast<bool>(worker_.submit([this] {
    try {
      start_due_traces(runner_);
    } catch (const std::exception& failure) {
      runner_.log_error("api",
                        std::string{"planned traces: "} + failure.what());
    }
    boost::asio::post(io_, [this] { wait_and_check(); });
  }));
}

void trace_scheduler::wait_and_check() {
  timer_.expires_after(trace_plan_step);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (error)
      return;
    checking_ = false;
    check_plans();
  });
}

} // namespace troupe::admin
