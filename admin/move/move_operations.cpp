#include "admin/move/move_operations.hpp"

#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "admin/move/handover.hpp"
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
#include <random>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace move_steps {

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

struct client_batch {
  client_batch(const std::vector<std::string>& ids, const std::string& rows) {
    for (const auto& id : ids)
      if (const auto [at, is_new] = by_id.try_emplace(id); is_new) {
        at->second.id = id;
        all.push_back(&at->second);
      }
    const auto parsed = json::parse(rows.empty() ? "[]" : rows);
    for (const auto& row : parsed.as_array())
      by_id.at(text_in(row.as_object(), "clientid"))
        .add_subscription(row.as_object());
  }
  std::map<std::string, moved_client> by_id;
  move::clients all;
};

/// Without a session or a device, only a client's filters tell its tenant.
std::string tenant_of_filters(actors::shared_state& node,
                              const moved_client& client,
                              const std::string& expected) {
  std::string tenant = expected;
  for (const auto& one : client.subscriptions) {
    const auto parsed = protocol::parse_subscription_filter(one.filter);
    const auto filter = parsed ? parsed.value().filter : "$";
    if (filter.starts_with('$'))
      continue;
    tenant = filter.substr(0, filter.find('/'));
    if (!tenant_exists(node.records, tenant))
      return {};
    if (!expected.empty() && tenant != expected)
      break;
  }
  return tenant;
}

base::result<void> check_tenants(actors::shared_state& node,
                                 const move::clients& all,
                                 const std::string& expected) {
  std::vector<std::string> names;
  for (const auto* client : all)
    if (devices::is_device_name(client->id))
      names.push_back(client->id);
  std::map<std::string, std::string> registered;
  for (auto& device : demand(actors::device_store{node}.find_all(names)))
    if (device)
      registered[device->name] = device->settings.tenant;
  const auto named = [](const std::string& tenant) {
    return tenant.empty() ? "no tenant" : "the tenant " + in_quotes(tenant);
  };
  for (const auto* client : all) {
    const auto device = registered.find(client->id);
    auto tenant = device != registered.end() ? device->second
                  : client->is_here()
                    ? client->tenant
                    : tenant_of_filters(node, *client, expected);
    if (tenant == expected && client->here.offline)
      tenant = client->tenant;
    if (tenant != expected)
      return invalid("the client " + in_quotes(client->id) + " belongs to "
                     + named(tenant) + ", but the list is for "
                     + named(expected)
                     + "; make a list for each tenant, and name that with "
                       "--namespace");
  }
  return {};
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
  json::array unknown;
  for (const auto* client : all) {
    assert(client->result != moved_client::outcome::open);
    add(names[static_cast<std::size_t>(client->result)], 1);
    add("messages", client->messages);
    add("dead_letters", client->dead_letters);
    if (client->result == moved_client::outcome::no_session)
      unknown.emplace_back(client->id);
    if (client->result == moved_client::outcome::failed)
      errors.push_back(
        json::object{{"clientid", client->id}, {"error", client->error}});
  }
  auto reply = sums;
  reply["errors"] = std::move(errors);
  reply["no_session_ids"] = std::move(unknown);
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
    const move::handover batch{context, {}};
    rules::connectors::emqx_api api{batch.link().api, batch.stopping()};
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
    move::locate(context, list.all);
    refresh_catalog(node);
    auto valid = require_tenant(node, tenant);
    if (valid && action != "count")
      valid = check_tenants(node, list.all, tenant);
    if (!valid)
      return valid.error();
    return json::value(std::ranges::count_if(list.all, &moved_client::is_here));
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
    change_branch(context.node.shared(), branch, [&](json::object& row) {
      // A shorter list is a part of the branch, such as one outlet.
      if (action == "count" || listed >= number_in(row, "devices"))
        row = {{"devices", listed}, {"here", here}};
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
    move::handover batch{context, tenant};
    const client_batch list{devices, text};
    if (!any_node)
      batch.find_nodes();
    batch.look_up(list.all);
    const bool takes = action == "take";
    const auto crossing = move::open_of(
      list.all, [&](const moved_client& x) { return x.is_here() != takes; });
    (takes ? move::take_sessions : move::return_sessions)(batch, list.all);
    auto reply = summary_of(list.all);
    const auto crossed = std::ranges::count_if(crossing, [](const auto* x) {
      return x->result != moved_client::outcome::failed;
    });
    change_branch(context.node.shared(), branch, [&](json::object& row) {
      const auto here = static_cast<std::int64_t>(number_in(row, "here"));
      row["here"] = std::clamp<std::int64_t>(
        here + (takes ? crossed : -crossed), 0,
        static_cast<std::int64_t>(number_in(row, "devices")));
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
  const auto other = context.services.runner->on_control(
    [](server::broker& broker) { return broker.settings().move.server; });
  refresh_catalog(context.node.shared());
  json::array rows;
  std::uint64_t all_devices = 0;
  std::uint64_t all_here = 0;
  for (const auto& branch : branch_table(context.node.shared()).all()) {
    const auto& row = branch.value;
    const auto count = number_in(row, "devices");
    const auto here = std::min(number_in(row, "here"), count);
    const auto at = static_cast<std::int64_t>(number_in(row, "updated_ms"));
    rows.push_back(json::object{{"name", branch.name},
                                {"devices", count},
                                {"here", here},
                                {"there", count - here},
                                {"failed", number_in(row, "failed")},
                                {"last_action", text_in(row, "last_action")},
                                {"updated_at", actors::utc_of(at)}});
    all_devices += count;
    all_here += here;
  }
  json::object reply{{"configured", !other.empty()},
                     {"server", other},
                     {"devices", all_devices},
                     {"here", all_here},
                     {"there", all_devices - all_here}};
  reply["branches"] = std::move(rows);
  return json::value(std::move(reply));
}

operation_list move_operations() {
  return entries_of<find_handover, visit_moved_clients, show_move, hand_over,
                    check_move, copy_retained>;
}

} // namespace troupe::admin::ops
