#include "admin/move/move_operations.hpp"

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/move/handover.hpp"
#include "admin/move/list_survey.hpp"
#include "admin/move/preparation.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <map>
#include <numeric>
#include <random>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace move_steps {

using move::client_batch;
using move::demand;
using move::moved_client;
using server::number_in;
using server::text_in;
using namespace std::chrono_literals;

// A batch may outlive its command, and two batches for one client could each
// end the session that the other has copied.
std::mutex batch_mutex;
std::atomic<bool> wants_batch = false;

/// Announces this node's batch, and waits until no other node has one.
class batch_turn {
public:
  explicit batch_turn(const operation_context& context) {
    std::minstd_rand random{std::random_device{}()};
    for (const auto until = std::chrono::steady_clock::now() + 3min;;) {
      wants_batch = true;
      auto running = ask_active_nodes(context, find_handover{});
      if (running && running->size() == 1)
        return;
      wants_batch = false;
      demand(std::move(running));
      if (std::chrono::steady_clock::now() > until
          || context.node.shared().no_more_questions.load())
        throw net::drivers::unavailable("another node runs a hand-over");
      std::this_thread::sleep_for(1ms * (random() % 500));
    }
  }
  ~batch_turn() { wants_batch = false; }
  batch_turn(const batch_turn&) = delete;
  batch_turn& operator=(const batch_turn&) = delete;

private:
  std::scoped_lock<std::mutex> lock_{batch_mutex};
};

/// Runs a step, and turns what it throws into an error.
template <class Step>
operation_result guarded(const Step& step) {
  try {
    return step();
  } catch (const net::drivers::failure& why) {
    return why.kind == net::drivers::outcome::kind::unavailable
             ? unavailable(why.what())
             : conflict(why.what());
  }
}

std::string other_broker(const operation_context& context) {
  return context.services.runner->on_control(
    [](server::broker& broker) { return broker.settings().move.server; });
}

/// The figure of its branch that counts a client. The rest is `there`.
std::string_view figure_of(bool is_here, bool is_there) {
  return is_here ? "here" : is_there ? "" : "no_session";
}

/// The figures of a branch, which add up to its `devices`.
json::object figures_of(const json::object& row) {
  auto rest = number_in(row, "devices");
  json::object figures{{"devices", rest}};
  for (const auto* name : {"here", "unknown", "no_session"}) {
    const auto count = std::min(number_in(row, name), rest);
    figures[name] = count;
    rest -= count;
  }
  figures["there"] = rest;
  return figures;
}

json::object waiting_there(move::handover& batch) {
  std::uint64_t sessions = 0;
  for (const auto& node : demand(batch.api().nodes()))
    sessions += number_in(node.as_object(), "connections");
  std::uint64_t queued = 0;
  for (const auto& one : demand(batch.api().rows(
         "/clients?_like_clientid="
         + net::drivers::percent_encoded(batch.link().mqtt.clientid_prefix))))
    if (batch.link().is_own_client(text_in(one.as_object(), "clientid"))) {
      sessions -= std::min<std::uint64_t>(sessions, 1);
      queued += number_in(one.as_object(), "mqueue_len");
    }
  const auto delayed = demand(batch.api().statistic("delayed.count"));
  return {{"sessions", sessions},
          {"delayed", std::reduce(delayed.begin(), delayed.end())},
          {"link_queue", queued}};
}

actors::record_table<json::object> branch_table(actors::shared_state& node) {
  return {node.records, "move/branch/",
          [](std::string_view, std::string_view text) {
            boost::system::error_code malformed;
            auto row = json::parse(text, malformed);
            return row.is_object() ? std::optional{std::move(row.get_object())}
                                   : std::nullopt;
          },
          [](const json::object& row) { return json::serialize(row); }};
}

void change_branch(actors::shared_state& node, const std::string& name,
                   const std::function<void(json::object&)>& edit) {
  const auto table = branch_table(node);
  demand(table.change(name, [&](auto& row) -> base::result<void> {
    if (!row && table.size() >= move_branches_max)
      return conflict("the move has " + std::to_string(move_branches_max)
                      + " branches already; use the name of one of them");
    edit(row ? *row : row.emplace());
    (*row)["updated_ms"] = base::wall_ms();
    return {};
  }));
}

json::object summary_of(const move::clients& all) {
  constexpr std::string_view names[] = {"", "moved", "already", "no_session",
                                        "failed"};
  json::object sums;
  const auto add = [&](std::string_view name, std::size_t count) {
    sums[name] = number_in(sums, name) + count;
  };
  json::array errors;
  for (const auto* client : all) {
    assert(client->result != moved_client::outcome::open);
    add(names[static_cast<std::size_t>(client->result)], 1);
    add("messages", client->messages);
    add("dead_letters", client->dead_letters);
    if (client->result == moved_client::outcome::failed)
      errors.push_back(
        json::object{{"clientid", client->id}, {"error", client->error}});
  }
  auto reply = sums;
  reply["errors"] = std::move(errors);
  reply[audited_member].emplace_object()["after"] = std::move(sums);
  return reply;
}

} // namespace move_steps
} // namespace

base::result<json::array> ask_active_nodes(const operation_context& context,
                                           const operation& what) {
  using namespace std::chrono_literals;
  auto& runner = *context.services.runner;
  const auto standby = runner.standby_names();
  for (const auto until = std::chrono::steady_clock::now() + 1min;;) {
    json::array rows;
    std::string missing;
    for (const auto& reply : runner.gather(what, context.caller))
      if (reply.result)
        for (const auto& row : reply.result->as_array())
          rows.push_back(row);
      else if (reply.status != node_reply::state::dead
               && !standby.contains(reply.node))
        missing = "node " + reply.node + ": " + reply.result.error().message;
    if (missing.empty())
      return rows;
    if (std::chrono::steady_clock::now() > until || runner.lacks_quorum()
        || context.node.shared().no_more_questions.load())
      return unavailable(missing);
    std::this_thread::sleep_for(200ms);
  }
}

operation_result
list_remote_subscriptions::run(const operation_context& context) const {
  using namespace move_steps;
  return guarded([&]() -> operation_result {
    move::handover batch{context, {}};
    auto& api = batch.api();
    demand(api.nodes());
    json::array rows;
    const auto add = [&](const json::array& found) {
      for (const auto& row : found)
        if (!move::is_marker_topic(batch.link(),
                                   text_in(row.as_object(), "topic")))
          rows.push_back(json::object{{"clientid", row.at("clientid")},
                                      {"topic", row.at("topic")},
                                      {"qos", row.at("qos")}});
    };
    if (page != 0)
      add(demand(api.rows("/subscriptions?_limit=100000&_page="
                          + std::to_string(page))));
    for (const auto& id : devices)
      if (auto found = api.subscriptions(id);
          found || found.error().kind != base::error_kind::invalid)
        add(demand(std::move(found)));
    return json::value(std::move(rows));
  });
}

operation_result
check_moved_devices::run(const operation_context& context) const {
  using namespace move_steps;
  return guarded([&]() -> operation_result {
    auto& node = context.node.shared();
    const client_batch list{devices, text};
    refresh_catalog(node);
    if (const auto valid = require_tenant(node, tenant); !valid)
      return valid.error();
    if (action == "count" && other_broker(context).empty()) {
      move::locate(context, list.all);
      json::object reply; // After the move, only this broker can be asked.
      for (const auto* one : list.all)
        reply[one->id] = {{"here", one->is_here()}, {"there", true}};
      return json::value(std::move(reply));
    }
    move::handover batch{context, tenant, groups};
    demand(batch.api().nodes());
    auto reply = move::survey(batch, list, action);
    if (!reply)
      return reply.error();
    return json::value(std::move(*reply));
  });
}

operation_result begin_branch::run(const operation_context& context) const {
  using namespace move_steps;
  return guarded([&]() -> operation_result {
    if (action != "count") {
      move::handover batch{context, {}};
      // An anonymous device would look like an interrupted hand-over.
      if (batch.link().mqtt.username.empty())
        return invalid("a hand-over needs move.username; set it to a user of "
                       "the other broker that no device has");
      if (!any_node)
        batch.find_nodes();
      batch.check_logins(); // A refused login fails at once.
      batch.wait_for_link();
    }
    if (dry_run)
      return json::value(json::object{});
    change_branch(context.node.shared(), branch, [&](json::object& row) {
      // A shorter list is a part of the branch, such as one outlet, unless it
      // lacks only unknown clients.
      const auto devices = number_in(row, "devices");
      if (action == "count" || listed >= devices
          || listed + number_in(row, "unknown") >= devices + unknown)
        row = {{"devices", listed},
               {"here", here},
               {"no_session", no_session},
               {"unknown", unknown}};
      row["failed"] = 0;
      row["last_action"] = action;
    });
    return json::value(json::object{});
  });
}

operation_result forget_branch::run(const operation_context& context) const {
  using namespace move_steps;
  return guarded([&]() -> operation_result {
    auto& node = context.node.shared();
    refresh_catalog(node);
    demand(
      branch_table(node).change(branch, [&](auto& row) -> base::result<void> {
        if (!row)
          return not_found("there is no branch " + in_quotes(branch));
        row.reset();
        return {};
      }));
    return json::value(json::object{});
  });
}

operation_result hand_over::run(const operation_context& context) const {
  using namespace move_steps;
  return guarded([&]() -> operation_result {
    const batch_turn turn{context};
    move::handover batch{context, tenant, groups};
    const client_batch list{devices, text};
    if (!any_node)
      batch.find_nodes();
    batch.look_up(list.all);
    const bool takes = action == "take";
    std::vector<std::string_view> before;
    before.reserve(list.all.size());
    for (const auto* one : list.all)
      before.push_back(figure_of(one->is_here(), one->there.has_value()));
    (takes ? move::take_sessions : move::return_sessions)(batch, list.all);
    auto reply = summary_of(list.all);
    change_branch(context.node.shared(), branch, [&](json::object& row) {
      for (std::size_t i = 0; i < before.size(); ++i) {
        const auto result = list.all[i]->result;
        if (result == moved_client::outcome::failed)
          continue;
        const bool has_session = result != moved_client::outcome::no_session;
        if (const auto count = number_in(row, before[i]); count != 0)
          row[before[i]] = count - 1;
        if (const auto now = figure_of(has_session && takes, has_session);
            !now.empty())
          row[now] = number_in(row, now) + 1;
      }
      row["failed"] = number_in(row, "failed") + number_in(reply, "failed");
    });
    return json::value(std::move(reply));
  });
}

operation_result find_handover::run(const operation_context&) const {
  return json::value(json::array(move_steps::wants_batch ? 1 : 0));
}

operation_result
visit_moved_clients::run(const operation_context& context) const {
  const auto found =
    actors::visit_connected(context.node.shared(), devices,
                            disconnects ? std::optional{tenant} : std::nullopt);
  if (!found)
    return found.error();
  json::array rows;
  for (const auto& [id, of] : *found)
    rows.push_back(json::object{{"id", id}, {"tenant", of}});
  return json::value(std::move(rows));
}

operation_result show_move::run(const operation_context& context) const {
  using namespace move_steps;
  const auto other = other_broker(context);
  refresh_catalog(context.node.shared());
  json::array rows;
  auto reply = figures_of({});
  for (const auto& branch : branch_table(context.node.shared()).all()) {
    auto row = figures_of(branch.value);
    for (auto& sum : reply)
      sum.value() = number_in(reply, sum.key()) + number_in(row, sum.key());
    row["name"] = branch.name;
    row["failed"] = number_in(branch.value, "failed");
    row["last_action"] = text_in(branch.value, "last_action");
    row["updated_at"] = actors::utc_of(
      static_cast<std::int64_t>(number_in(branch.value, "updated_ms")));
    rows.push_back(std::move(row));
  }
  reply["configured"] = !other.empty();
  reply["server"] = other;
  reply["branches"] = std::move(rows);
  return json::value(std::move(reply));
}

operation_result probe_move::run(const operation_context& context) const {
  using namespace move_steps;
  return guarded([&]() -> operation_result {
    move::handover batch{context, {}};
    json::object reply;
    if (const auto tried =
          net::drivers::attempt([&] { reply = waiting_there(batch); });
        tried.what != net::drivers::outcome::kind::done)
      reply["api_error"] = tried.reason;
    const auto works = batch.test_link();
    reply["link_error"] = works ? "" : works.error().message;
    return json::value(std::move(reply));
  });
}

operation_list move_operations() {
  return entries_of<find_handover, visit_moved_clients, show_move, hand_over,
                    check_move, copy_retained>;
}

} // namespace troupe::admin::ops
