#include "admin/operations/previews.hpp"

#include "actors/clients/client_view.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/file_store.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/identity_walk.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/operations/access/keys.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/access/users.hpp"
#include "admin/operations/audit/audit.hpp"
#include "admin/operations/clients/client_pages.hpp"
#include "admin/operations/clients/clients.hpp"
#include "admin/operations/clients/traces.hpp"
#include "admin/operations/cluster/backups.hpp"
#include "admin/operations/cluster/shard_split.hpp"
#include "admin/operations/devices/device_lists.hpp"
#include "admin/operations/devices/device_registry.hpp"
#include "admin/operations/devices/shadows.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/impact.hpp"
#include "admin/operations/jobs/firmware_files.hpp"
#include "admin/operations/jobs/jobs.hpp"
#include "admin/operations/messages/dead_letters.hpp"
#include "admin/operations/messages/rule_status.hpp"
#include "admin/operations/messages/streams.hpp"
#include "admin/operations/messages/validations.hpp"
#include "admin/operations/node/configuration.hpp"
#include "admin/operations/node/listeners.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/ban_file.hpp"
#include "auth/tenant_name.hpp"
#include "auth/user_table.hpp"
#include "base/features/grants.hpp"
#include "base/wall_time.hpp"
#include "config/schema.hpp"
#include "protocol/origin.hpp"
#include "protocol/topic.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/split.hpp>

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace previews {

using server::number_in;
using server::text_in;
using enum impact::precision;

/// No count of a preview goes on for longer, whatever the size of the fleet.
constexpr std::chrono::milliseconds count_timeout{1'000};
constexpr std::size_t examples_max = 20;

/// For what belongs to no tenant, but may hold data of any.
void add_shared(impact& to, const char* kind, std::uint64_t count,
                impact::precision how = exact) {
  to.add(kind, count, how);
  to.may_include_tenants = true;
}

// ---- clients ----------------------------------------------------------------

/// @param parts  have no client in common
/// @param node   empty: all nodes
void add_connection_sum(impact& to, const std::vector<count_connections>& parts,
                        const std::string& node, impact::precision how) {
  std::uint64_t count = 0;
  bool is_partial = false;
  for (const auto& which : parts)
    for (const auto& reply : to.ask_nodes(which, node)) {
      count += number_in(reply.as_object(), "count");
      is_partial = is_partial || reply.as_object().contains("is_partial");
      for (const auto& name : server::texts_in(reply.as_object(), "tenants"))
        to.include(name);
    }
  to.add("connections", count, is_partial || to.lacks_nodes() ? at_least : how);
}

void add_connections(impact& to, const count_connections& which,
                     const std::string& node, impact::precision how = exact) {
  add_connection_sum(to, {which}, node, how);
}

template <impact::precision How>
void all_clients(impact& to) {
  add_connections(to, {}, {}, How);
}

void node_clients(impact& to) {
  add_connections(to, {}, to.has("name") ? to.text("name") : to.node());
}

/// The API stops a listener on all nodes, and `troupe ctl` on one.
void listener(impact& to) {
  const auto node = to.is_from_api ? std::string{} : to.node();
  to.find(to.ask(list_listeners{}, node), "id", to.text("id"), "listener");
  add_connections(to, {.listener = to.text("id")}, node);
}

/// Whether no setting of this section can end a client's connection.
bool spares_clients(const std::string& section) {
  constexpr std::string_view harmless[] = {"alarms", "backup",    "dashboard",
                                           "log",    "slow_subs", "sys_topics"};
  return std::ranges::contains(
    harmless, std::string_view{section}.substr(0, section.find('.')));
}

/// Counts the settings that differ on this node after an edit, and the clients
/// of the listeners that it removes or disables. Only the change itself shows
/// which clients another setting refuses, so all of them are the upper bound.
void add_settings(impact& to, const settings_edit& edit, bool is_reset) {
  auto& runner = *to.context.services.runner;
  const auto changes = preview_settings(runner, edit);
  if (!changes)
    return to.fail(changes.error());
  const auto& rows = changes->at("changed").as_array();
  // Another node may have other values in its file.
  const bool is_alone = runner.node_names().size() == 1;
  auto sections = server::texts_in(changes->as_object(), "sections");
  if (is_alone && rows.empty())
    sections.clear();
  to.may_include_tenants = !sections.empty();
  std::erase_if(sections, spares_clients);
  std::vector<count_connections> closed;
  for (const auto& row : rows)
    if (const auto parts = config::split(text_in(row.as_object(), "key"));
        parts.size() == 4 && parts[0] == "listeners"
        && ((parts[3] == "bind" && row.at("after").is_null())
            || (parts[3] == "enable" && row.at("after") == false))) {
      closed.push_back({.listener = parts[1] + ':' + parts[2]});
      std::erase(sections, "listeners." + parts[1] + '.' + parts[2]);
    }
  to.add("settings", rows.size());
  if (!sections.empty())
    return all_clients<at_most>(to);
  add_connection_sum(to, closed, {},
                     is_alone || !is_reset || closed.empty() ? exact : at_most);
}

void add_banned(impact& to, const std::string& text, impact::precision how) {
  if (text.size() > std::size_t{1} << 20) // too large to send to every node
    return add_connections(to, {.tenant = to.tenant}, {}, at_most);
  auth::ban_table table{{}};
  const auto read = auth::read_bans(text, "", base::wall_ms(), table);
  if (!read.problems.empty())
    return to.fail(invalid(server::printable(read.problems.front().text)));
  add_connections(to, {.tenant = to.tenant, .bans = text + '\n'}, {}, how);
}

std::string ban_line(const std::string& as, const std::string& who) {
  return json::serialize(json::object{{"as", as}, {"who", who}}) + '\n';
}

/// A client or a device. `ends_session` adds what its session has.
void add_client(impact& to, const json::object& client, bool ends_session) {
  to.include(text_in(client, "namespace"));
  to.add("connections", text_in(client, "connected") == "true" ? 1 : 0);
  if (!ends_session)
    return;
  to.add("sessions", client.empty() ? 0 : 1);
  to.add("subscriptions", number_in(client, "subscriptions_cnt"));
  to.add("waiting_messages",
         number_in(client, "mqueue_len") + number_in(client, "inflight_cnt"),
         text_in(client, "mqueue_len_is_least") == "true" ? at_least : exact);
}

void client(impact& to) {
  add_client(to, to.ask_object(show_client{to.text("id"), to.tenant}),
             to.has("discard"));
}

void subscription(impact& to) {
  auto client = to.ask_object(show_client{to.text("id"), to.tenant, true});
  to.find(client["subscriptions"], "topic", to.text("topic"), "subscription");
  to.include(text_in(client, "namespace"));
  to.add("subscriptions", 1);
}

// ---- messages ---------------------------------------------------------------

void add_retained(impact& to, const std::string& filter) {
  const auto prefix = auth::tenant_prefix(to.tenant);
  if (filter.empty() || !protocol::is_valid_topic_filter(prefix + filter))
    return to.fail(invalid(in_quotes(filter) + " is not a valid topic filter"));
  auto& node = to.context.node;
  const auto deadline = std::chrono::steady_clock::now() + count_timeout;
  std::uint64_t count = 0;
  bool has_more = true;
  for (std::string after;
       has_more
       && (after.empty() || std::chrono::steady_clock::now() < deadline);) {
    if (node.shared().cut_off.load())
      return to.fail(unknown_without_majority());
    const auto page =
      actors::operations(node).retained(prefix + filter, 1'000, 0, after);
    if (page.late)
      return to.fail(unavailable("a shard has not answered in time"));
    for (const auto& message : page.rows) {
      after = message->topic();
      count += after.size() < prefix.size() ? 0 : 1; // as `clean_retained`
      const auto owner =
        protocol::decode_origin(message->origin()).device_tenant;
      if (owner || after.find('/') != std::string::npos)
        to.include(owner ? *owner : after.substr(0, after.find('/')));
    }
    has_more = page.more;
  }
  to.add("retained_messages", count, has_more ? at_least : exact);
  if (!has_more)
    return;
  to.include_filter(filter);
  to.add("retained_messages",
         to.tenant.empty()
           ? static_cast<std::uint64_t>(sums_of(node).retained)
           : node.shared().tenants.storage().stats(to.tenant).own.retained,
         at_most);
}

void retained_topic(impact& to) {
  if (protocol::has_wildcard(to.text("topic")))
    return to.fail(invalid("a topic name has neither + nor #"));
  add_retained(to, to.text("topic"));
}

void dead_letters(impact& to) {
  const auto last = to.number("up_to");
  auto page = to.ask_object(
    list_dead_letters{to.text("queue"), 0, last ? 10'000U : 0U, false});
  if (page.empty())
    return;
  const auto& rows = page["data"].as_array();
  const auto count = static_cast<std::uint64_t>(
    std::ranges::count_if(rows, [&](const json::value& row) {
      return number_in(row.as_object(), "id") <= last;
    }));
  const auto& meta = page["meta"].as_object();
  const bool has_more = count == rows.size() && meta.at("hasnext") == true;
  if (!last || *last >= number_in(meta, "newest_id"))
    add_shared(to, "dead_letters", number_in(meta, "count"), exact);
  else
    add_shared(to, "dead_letters", count, has_more ? at_least : exact);
}

/// A group keeps its messages while it has members.
void shared_group(impact& to) {
  const auto groups = actors::find_groups(to.context.node.shared());
  if (!groups)
    return to.fail(groups.error());
  std::uint64_t lost = 0;
  for (const auto& group : *groups)
    if (group.name.share_name == to.text("name")
        && group.name.filter == to.text("filter") && group.members == 0)
      lost = group.backlog;
  to.include(actors::tenant_of_group(to.text("name")));
  to.include_filter(to.text("filter"));
  to.add("waiting_messages", lost);
}

template <impact::precision How>
void of_stream(impact& to) {
  const auto stream = to.ask_object(show_stream{to.text("name"), to.tenant});
  if (to.tenant.empty())
    to.include_filter(text_in(stream, "topic_filter"));
  to.include(to.tenant);
  to.add("stored_messages", number_in(stream, "messages"), How);
  to.add("bytes", number_in(stream, "bytes"), How);
}

void audit_limits(impact& to) {
  std::uint64_t count = 0;
  if (auto status = to.ask_object(show_audit_status{}); !status.empty())
    for (const auto& chain : status["chains"].as_array())
      count += number_in(chain.as_object(), "entries");
  add_shared(to, "audit_entries", count, at_most);
}

/// Nodes count the messages of an action, which several rules may share.
template <impact::precision How>
void rule_backlog(impact& to) {
  auto how = How;
  const auto rules = to.context.services.runner->on_control(
    [](server::broker& broker) { return &broker.rules(); });
  std::set<std::string> own;
  std::set<std::string> others;
  bool exists = false;
  for (const auto& one : rules->catalog().all(rules::sinks::subject::rule)) {
    const bool is_own = one.id == to.text("id");
    exists = exists || is_own;
    for (const auto& action : one.actions())
      (is_own ? own : others)
        .insert(action.is_string() ? std::string{action.get_string()}
                                   : text_in(action.as_object(), "function"));
  }
  if (!exists)
    return to.fail(not_found("there is no rule " + in_quotes(to.text("id"))));
  std::uint64_t count = 0;
  for (const auto& rows : to.ask_nodes(list_rules{}, {}))
    for (const auto& row : rows.as_array())
      if (const auto id = text_in(row.as_object(), "id");
          row.at("kind") == "action" && own.contains(id)) {
        const auto& metrics = row.at("metrics").as_object();
        count += number_in(metrics, "queuing") + number_in(metrics, "inflight");
        how = others.contains(id) ? at_most : how;
      }
  add_shared(to, "waiting_messages", count,
             to.lacks_nodes() && how == about ? at_least : how);
}

// ---- devices ----------------------------------------------------------------

template <bool IsDeleted>
void of_device(impact& to) {
  const auto name = to.text("name");
  const auto device = to.ask_object(show_device{name, to.tenant});
  const auto owner = text_in(device, "namespace");
  to.include(owner);
  to.add("devices", 1);
  if (IsDeleted)
    if (auto names = to.ask_object(list_shadows{name, to.tenant});
        !names.empty())
      to.add("named_shadows", names["data"].as_array().size());
  const auto client = to.context.services.runner->run(show_client{name, owner},
                                                      to.context.caller);
  if (!client && client.error().kind != base::error_kind::not_found)
    return to.fail(client.error());
  const bool is_own =
    client && text_in(client->as_object(), "namespace") == owner;
  add_client(to, is_own ? client->as_object() : json::object{}, IsDeleted);
}

void shadow(impact& to) {
  const auto name = to.text("device");
  to.ask(show_shadow{name, to.text("name"), to.tenant});
  to.include(text_in(to.ask_object(show_device{name, to.tenant}), "namespace"));
  to.add("shadows", 1);
}

/// A group or a kind is deleted only without devices.
void add_unused(impact& to, const count_devices& which, const char* kind) {
  if (auto reply = to.ask_object(which); !reply.empty())
    if (const auto total = number_in(reply["counts"].as_object(), "total"))
      return to.fail(conflict("it still has devices (" + std::to_string(total)
                              + "), so it cannot be deleted"));
  add_shared(to, kind, 1);
}

template <bool IsDeleted>
void of_job(impact& to) {
  auto job = to.ask_object(show_job{to.text("id"), to.tenant, false});
  if (job.empty())
    return;
  const auto& counts = job["counts"].as_object();
  const auto how = job.contains("counts_incomplete") ? at_least : exact;
  if (IsDeleted)
    to.add("executions", number_in(counts, "total"), how);
  else
    to.add("queued_executions", number_in(counts, "queued"), how);
  if (to.has("force"))
    to.add("running_executions", number_in(counts, "in_progress"), how);
  to.include(text_in(job, "namespace"));
  to.may_include_tenants = text_in(job, "namespace").empty();
}

void firmware(impact& to) {
  const auto file =
    to.ask_object(show_firmware_file{to.text("name"), to.tenant});
  to.include(text_in(file, "namespace"));
  to.add("bytes", number_in(file, "size"));
}

// ---- tenants and nodes ------------------------------------------------------

void tenant(impact& to) {
  const auto name = to.text("name");
  const auto row = to.ask_object(show_tenant{name});
  if (row.empty())
    return;
  add_connections(to, {.tenant = name}, {});
  to.include(name);
  for (const auto* kind : {"sessions", "retained_messages", "delayed_messages"})
    to.add(kind, number_in(row, kind), about); // Shards report with a delay.
  if (auto all = to.ask_object(count_devices{name, {}, {}, 1, true});
      !all.empty())
    to.add("devices", number_in(all["counts"].as_object(), "total"));
  auto& node = to.context.node.shared();
  to.add("streams",
         static_cast<std::uint64_t>(std::ranges::count(
           stored_streams(node), name, &shard::stream_definition::tenant)));
  const auto* users = to.context.services.runner->on_control(
    [](server::broker& broker) { return &broker.shared_accounts(); });
  const auto deadline = std::chrono::steady_clock::now() + count_timeout;
  std::uint64_t count = 0;
  bool has_time = true;
  users->for_each_user(server::user_kind::user_name, {}, [&](const auto& one) {
    count += one.tenant == name ? 1 : 0;
    return has_time = std::chrono::steady_clock::now() < deadline;
  });
  to.add("mqtt_users", count, has_time ? exact : at_least);
  to.add("bytes", number_in(row, "stored_bytes") + number_in(row, "file_bytes"),
         about);
}

/// Counts the built-in users without a namespace, and names the first ones.
std::uint64_t add_ungranted_users(impact& to, std::set<std::string>& accounts) {
  const auto tables =
    to.context.services.runner->on_control([](server::broker& broker) {
      const auto& files = broker.accounts().of_files();
      const auto& stored = broker.accounts().of_api();
      return std::array{files.users, stored.users, files.client_ids,
                        stored.client_ids};
    });
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < tables.size(); ++i)
    if (const auto& table = tables.at(i))
      table->each([&](const std::string& name, const auto& user) {
        if (user.tenant.empty() && ++count <= examples_max)
          accounts.insert((i < 2 ? "user " : "client ") + name);
      });
  to.add("mqtt_users", count, at_most); // A listener may give them a namespace.
  return count;
}

/// The first tenant locks out whoever lacks the head office's grant.
void new_tenant(impact& to) {
  auto& node = to.context.node.shared();
  if (node.tenants.has_tenants() || !node.devices->explicit_head_office.load())
    return to.add("connections", 0);
  std::set<std::string> accounts;
  std::uint64_t connected = 0;
  const bool asks_all = actors::has_feature(node, base::features::grant_counts);
  bool is_partial = !asks_all;
  for (const auto& reply :
       to.ask_nodes(count_ungranted{}, asks_all ? "" : to.node())) {
    connected += number_in(reply.as_object(), "count");
    is_partial = is_partial || reply.as_object().contains("is_partial");
    accounts.insert_range(server::texts_in(reply.as_object(), "accounts"));
  }
  to.add("connections", connected,
         is_partial || to.lacks_nodes() ? at_least : exact);
  const auto users = add_ungranted_users(to, accounts);
  std::uint64_t devices = 0;
  if (node.has_devices.load())
    if (auto all = to.ask_object(count_devices{{}, {}, {}, 1, true});
        !all.empty()) {
      devices = number_in(all["counts"].as_object(), "total");
      for (const auto& root : all["groups"].as_array())
        devices -= number_in(root.at("counts").as_object(), "total");
    }
  to.add("devices", devices);
  if (connected + users + devices == 0)
    return;
  to.notes.emplace_back(
    "once a tenant exists, these clients are refused. Give users a tenant or "
    "@head-office with troupe ctl tenant assign or troupe passwd assign, "
    "anonymous clients the namespace of their listener, and devices a group");
  if (!accounts.empty())
    to.notes.emplace_back("among them are: "
                          + boost::algorithm::join(accounts, ", "));
}

void split(impact& to) {
  std::vector<std::string> keys;
  if (const auto lines = to.text("topic_keys"); !lines.empty())
    boost::split(keys, lines, [](char c) { return c == '\n'; });
  const auto shards =
    static_cast<std::int64_t>(to.number("shards").value_or(0));
  auto plan = to.ask_object(preview_split{shards, keys});
  if (plan.empty())
    return;
  for (const auto& kind : plan["affected"].as_object())
    to.add(kind.key(), kind.value().to_number<std::uint64_t>());
  to.notes.push_back(plan["text"]);
  for (const auto& one : server::texts_in(plan, "loses_order"))
    to.notes.emplace_back("can arrive out of order afterwards: " + one);
  for (const auto& one : server::texts_in(plan, "changes"))
    to.notes.emplace_back(one);
  for (const auto& one : to.context.node.shared().tenants.all_stats())
    to.include(one.name);
}

void add_caller(impact& to, const operation& list, const char* key,
                const char* what, const char* kind) {
  const auto row = to.find(to.ask(list), key, to.text("name"), what);
  if (const auto role = scoped_role_from(text_in(row, "role")))
    to.include(role->tenant);
  to.add(kind, 1);
}

/// A trace or a backup, on one node or with `--all-nodes` on each.
void add_file(impact& to, const operation& list, const char* key,
              const char* what) {
  json::array all;
  std::uint64_t bytes = 0;
  for (const auto& rows :
       to.ask_nodes(list, to.has("all_nodes") ? "" : to.node()))
    for (const auto& row : rows.as_array())
      if (text_in(row.as_object(), "name") == to.text("name"))
        bytes += number_in(all.emplace_back(row).as_object(), key);
  to.find(all, "name", to.text("name"), what);
  add_shared(to, "bytes", bytes, to.lacks_nodes() ? at_least : exact);
}

// ---- the table --------------------------------------------------------------

/// Who may ask. A preview for `anyone`, which includes tenants, has to pass
/// `impact::tenant` on.
enum class audience : std::uint8_t { ctl, office, anyone };

struct preview {
  std::string_view command;
  audience open_to;
  void (*count)(impact& to);
};

using enum audience;
// clang-format off
constexpr preview table[] = {
  {"api-key delete", ctl, [](impact& to) {
     add_caller(to, list_keys{}, "name", "API key", "api_keys"); }},
  {"audit set", office, audit_limits},
  {"backups delete", office, [](impact& to) {
     add_file(to, list_backups{}, "bytes_done", "backup"); }},
  {"ban add", office, [](impact& to) {
     add_banned(to, ban_line(to.text("as"), to.text("who")), exact); }},
  {"ban import", ctl, [](impact& to) { add_banned(to, to.text("text"), exact); }},
  {"clients disconnect", anyone, client},
  {"clients kick", anyone, client},
  {"clients unsubscribe", ctl, subscription},
  {"cluster drain", office, node_clients},
  {"cluster finalize", office, [](impact& to) {
     add_shared(to, "nodes", to.context.services.runner->node_names().size()); }},
  {"cluster rebalance", office, all_clients<at_most>},
  {"cluster remove", office, node_clients},
  {"cluster split", office, split},
  {"config reset", office, [](impact& to) {
     add_settings(to, reset_of(to.text("key")), true); }},
  {"config set", ctl, [](impact& to) {
     add_settings(to, setting_of_text(to.text("key"), to.text("value")), false); }},
  {"dead-letters purge", office, dead_letters},
  {"device delete", anyone, of_device<true>},
  {"device delete-credential", anyone, of_device<false>},
  {"device disable", anyone, of_device<false>},
  {"device-group delete", anyone, [](impact& to) {
     add_unused(to, {to.tenant, to.text("group"), {}, 1, true}, "device_groups"); }},
  {"device-kind delete", office, [](impact& to) {
     add_unused(to, {{}, {}, to.text("name"), 1, true}, "device_kinds"); }},
  {"file delete", anyone, firmware},
  {"groups delete", office, shared_group},
  {"job cancel", anyone, of_job<false>},
  {"job delete", anyone, of_job<true>},
  {"listeners stop", office, listener},
  {"retained clean", anyone, [](impact& to) { add_retained(to, to.text("filter")); }},
  {"retained delete", anyone, retained_topic},
  {"shadow delete", anyone, shadow},
  {"site switch", office, all_clients<exact>},
  {"stream delete", anyone, of_stream<exact>},
  {"stream set", anyone, of_stream<at_most>},
  {"tenant create", office, new_tenant},
  {"tenant delete", office, tenant},
  {"trace delete", office, [](impact& to) {
     add_file(to, list_traces{}, "bytes", "trace"); }},
  {"user delete", ctl, [](impact& to) {
     add_caller(to, list_users{}, "username", "user", "dashboard_users"); }},
  {"validation delete", office, [](impact& to) {
     to.ask(show_validation{to.text("name")});
     add_shared(to, "validations", 1); }},
  // Only the dashboard has these actions.
  {"backends delete", office, all_clients<at_most>},
  {"mqtt-user delete", anyone, [](impact& to) {
     add_banned(to, ban_line("username", to.text("name")), at_most); }},
  {"rules change", office, rule_backlog<at_most>},
  {"rules delete", office, rule_backlog<about>},
};
// clang-format on

const preview* find(std::string_view command) {
  const auto* found = std::ranges::find(table, command, &preview::command);
  return found == std::end(table) ? nullptr : found;
}

} // namespace previews
} // namespace

bool has_preview(std::string_view command) {
  return previews::find(command) != nullptr;
}

operation_result preview_command::run(const operation_context& context) const {
  using previews::audience;
  const auto* found = previews::find(command);
  if (found == nullptr || (is_from_api && found->open_to == audience::ctl))
    return invalid("the command " + in_quotes(server::shortened(command, 64))
                   + " has no preview");
  if (!tenant.empty() && found->open_to != audience::anyone)
    return base::error{base::error_kind::forbidden,
                       "this preview is only for the head office"};
  impact result{context, json::parse(arguments).as_object(), tenant,
                is_from_api};
  if (result.has("cancel"))
    return invalid("--cancel destroys nothing, so it has no dry run");
  if (result.has("node")
      && std::ranges::count(context.services.runner->node_names(),
                            result.node())
           == 0)
    return invalid("there is no node " + in_quotes(result.node()));
  found->count(result);
  return std::move(result).reply();
}

operation_result
count_connections::run(const operation_context& context) const {
  const auto now_ms = base::wall_ms();
  auth::ban_table table{{}};
  auth::read_bans(bans, "", now_ms, table);
  const auto banned = table.snapshot();
  std::uint64_t count = 0;
  std::set<std::string, std::less<>> tenants;
  const bool is_complete = actors::visit_identities(
    context.node.shared(), previews::count_timeout,
    [&](const actors::client_view& client) {
      const auto who = client.identity();
      const auto& owner = client.account.tenant;
      if ((!listener.empty() && who.listener != listener)
          || (!tenant.empty() && owner != tenant)
          || (!bans.empty() && banned->find(who, now_ms) == nullptr))
        return;
      ++count;
      if (!owner.empty() && !tenants.contains(owner))
        tenants.emplace(owner);
    });
  json::object reply{{"count", count}, {"tenants", json::value_from(tenants)}};
  if (!is_complete)
    reply["is_partial"] = true;
  return json::value(std::move(reply));
}

operation_result count_ungranted::run(const operation_context& context) const {
  std::uint64_t count = 0;
  std::set<std::string> accounts;
  const bool is_complete = actors::visit_identities(
    context.node.shared(), previews::count_timeout,
    [&](const actors::client_view& client) {
      if (!client.account.tenant.empty()
          || actors::has_head_office_grant(client.account, client.listener))
        return;
      ++count;
      if (accounts.size() < previews::examples_max)
        accounts.insert(server::shortened(
          actors::account_label(client.account, client.identity()), 100));
    });
  json::object reply{{"count", count},
                     {"accounts", json::value_from(accounts)}};
  if (!is_complete)
    reply["is_partial"] = true;
  return json::value(std::move(reply));
}

operation_list preview_operations() {
  return entries_of<preview_command, count_connections, count_ungranted>;
}

} // namespace troupe::admin::ops
