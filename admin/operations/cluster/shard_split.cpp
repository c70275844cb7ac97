#include "admin/operations/cluster/shard_split.hpp"

#include "actors/clients/groups/member_choice.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/group_members.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "actors/shards/node_storage.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/messages/streams.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/backup/backup_service.hpp"
#include "server/broker.hpp"
#include "server/membership/split_checks.hpp"
#include "server/text/json_fields.hpp"
#include "shard/split/split_record.hpp"
#include "shard/split/split_size.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace split_steps {

using shard::split_record;

struct progress {
  std::string state;
  std::size_t shards = 0;
  std::vector<std::string> topic_keys;
  std::vector<std::string> waiting_for{};

  bool is_running() const { return state == "waiting" || state == "dividing"; }
};

struct plan {
  split_record record;
  std::uint64_t needed_bytes = 0; ///< on the node that needs most
  server::split_contents contents{};
};

/// The replies of all nodes to `show_split_readiness`.
struct node_reports {
  std::vector<server::split_readiness> nodes;
  std::uint64_t needed_bytes = 0; ///< on the node that needs most
  std::uint64_t connected = 0;    ///< sessions
  std::set<server::busy_member> members;
};

progress progress_of(server::broker& broker) {
  const auto& shared = broker.node().shared();
  const auto stored = shared.records.find(split_record::key);
  auto record = stored ? split_record::parse(stored->value) : std::nullopt;
  if (!record) {
    const auto& map = shared.layout.first_map();
    return {map.count == 1 ? "unsplit" : "fixed", map.count,
            map.keys.patterns()};
  }
  progress found{"waiting", record->shards, record->topic_keys};
  if (record->is_done())
    found.state = shared.layout.sequence() == record->sequence
                      && !shared.layout.is_splitting()
                    ? "split"
                    : "dividing";
  else if (const auto view = broker.cluster().view())
    for (const auto& node : view->nodes)
      if (!record->is_ready(shard::life_of(
            static_cast<std::uint32_t>(node.number), node.starts)))
        found.waiting_for.push_back(node.name);
  return found;
}

std::string describe_layout(std::size_t shards,
                            const std::vector<std::string>& keys) {
  auto text =
    shards == 1 ? std::string{"one shard"} : fmt::format("{} shards", shards);
  if (!keys.empty())
    text += fmt::format(" with the topic keys {}", fmt::join(keys, " "));
  return text;
}

std::string describe(const progress& found) {
  const auto layout = describe_layout(found.shards, found.topic_keys);
  if (!found.is_running())
    return (found.state == "split" ? "the data was split into "
                                   : "the data has ")
           + layout;
  auto step = std::string{"the nodes finish the requests that they have begun"};
  if (found.state == "dividing")
    step = "the nodes divide their data";
  else if (!found.waiting_for.empty())
    step = fmt::format("it goes on when {} {} ready or declared dead",
                       fmt::join(found.waiting_for, ", "),
                       found.waiting_for.size() == 1 ? "is" : "are");
  return "acknowledgements pause for the split into " + layout + ": " + step;
}

json::value to_json(const progress& found) {
  return json::object{{"state", found.state},
                      {"shards", found.shards},
                      {"topic_keys", json::value_from(found.topic_keys)},
                      {"waiting_for", json::value_from(found.waiting_for)},
                      {"text", describe(found)}};
}

node_reports ask_nodes(const operation_context& context, std::uint16_t shards) {
  node_reports all;
  for (const auto& reply : context.services.runner->gather(
         show_split_readiness{shards}, context.caller)) {
    auto& report = all.nodes.emplace_back(
      server::split_readiness{reply.node, static_cast<bool>(reply.result)});
    if (!reply.result)
      continue;
    const auto& fields = reply.result->as_object();
    report.needed_bytes = server::number_in(fields, "needed_bytes");
    report.spare_bytes = server::number_in(fields, "spare_bytes");
    report.runs_backup = fields.at("runs_backup") == true;
    all.needed_bytes = std::max(all.needed_bytes, report.needed_bytes);
    all.connected += server::number_in(fields, "connected");
    for (const auto& row : fields.at("busy_members").as_array())
      all.members.insert({server::number_in(row.as_object(), "sequence"),
                          server::text_in(row.as_object(), "group"),
                          server::text_in(row.as_object(), "clientid")});
  }
  return all;
}

/// Asks until all members finish their oldest messages from one question to the
/// next, so that none begins to hang unseen. The `members` of the result hang.
base::result<node_reports> check_nodes(const operation_context& context,
                                       std::uint16_t shards) {
  using clock = std::chrono::steady_clock;
  const auto view = context.services.runner->on_control(
    [](server::broker& broker) { return broker.cluster().view(); });
  if (view)
    if (const auto steady = server::check_split_members(*view); !steady)
      return steady.error();
  const auto began = clock::now();
  std::map<server::busy_member, clock::time_point> first_seen;
  for (auto now = began;; now = clock::now()) {
    auto reports = ask_nodes(context, shards);
    if (const auto ready = server::check_split_readiness(reports.nodes); !ready)
      return ready.error();
    bool is_in_doubt = false;
    for (const auto& one : std::exchange(reports.members, {})) {
      const auto since = first_seen.try_emplace(one, now).first->second;
      is_in_doubt = is_in_doubt || since != now || now == began;
      if (now >= since + server::split_member_timeout)
        reports.members.insert(one);
    }
    if (!is_in_doubt || !reports.members.empty()
        || now >= began + 2 * server::split_member_timeout)
      return reports;
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

/// The members of hashing groups on this node that have the oldest messages.
json::array busy_members(const operation_context& context) {
  constexpr std::size_t members_max = 100;
  std::set<server::busy_member> oldest;
  if (actors::keeps_member(
        context.services.runner->on_control([](server::broker& broker) {
          return static_cast<actors::share_strategy>(
            broker.settings().mqtt.shared_subscription_strategy);
        })))
    actors::for_each_member(context.node.shared(), [&](actors::member_lag&& x) {
      if (x.first_in_flight != 0)
        oldest.insert({x.first_in_flight,
                       actors::whole_filter(x.group.share_name, x.group.filter),
                       x.client_id});
      if (oldest.size() > members_max)
        oldest.erase(std::prev(oldest.end()));
    });
  json::array rows;
  for (const auto& one : oldest)
    rows.push_back(json::object{{"sequence", one.sequence},
                                {"group", one.group},
                                {"clientid", one.client_id}});
  return rows;
}

base::result<server::split_contents>
count_contents(actors::node& node, rules::sinks::rule_service& rules) {
  auto& shared = node.shared();
  const auto registry = actors::device_store{shared}.status().front();
  if (!registry)
    return registry.error();
  const auto groups = actors::find_groups(shared);
  if (!groups)
    return groups.error();
  const auto sums = sums_of(node);
  server::split_contents found{
    .sessions = static_cast<std::uint64_t>(sums.offline_sessions),
    .retained_messages = static_cast<std::uint64_t>(sums.retained),
    .delayed_messages = static_cast<std::uint64_t>(sums.delayed),
    .devices = static_cast<std::uint64_t>(registry->counts.total),
    .streams = stored_streams(shared).size(),
    .groups = groups->size()};
  for (const auto& rule : rules.catalog().all(rules::sinks::subject::rule))
    found.actions += rule.actions().size();
  return found;
}

/// Checks what the nodes and the shard have.
base::result<plan> check_data(const operation_context& context,
                              split_record record) {
  const auto reports = check_nodes(context, record.shards);
  if (!reports)
    return reports.error();
  auto& rules = *context.services.runner->on_control(
    [](server::broker& broker) { return &broker.rules(); });
  const auto parked = rules.parked_actions();
  if (!parked)
    return parked.error();
  if (const auto free =
        server::check_split_receivers(*parked, reports->members);
      !free)
    return free.error();
  auto contents = count_contents(context.node, rules);
  if (!contents)
    return contents.error();
  contents->sessions += reports->connected;
  return plan{std::move(record), reports->needed_bytes, *contents};
}

json::value to_json(const server::split_contents& contents) {
  return json::object{{"sessions", contents.sessions},
                      {"retained_messages", contents.retained_messages},
                      {"delayed_messages", contents.delayed_messages},
                      {"devices", contents.devices},
                      {"streams", contents.streams},
                      {"groups", contents.groups},
                      {"actions", contents.actions}};
}

base::result<plan> make_plan(const operation_context& context,
                             std::int64_t shards,
                             const std::vector<std::string>& keys) {
  if (const auto valid = server::check_split_request(shards, keys); !valid)
    return valid.error();
  const auto present = context.services.runner->on_control(progress_of);
  if (present.state != "unsplit")
    return conflict("only data with one shard can be split, and "
                    + describe(present));
  if (context.node.storage() == nullptr)
    return conflict("this node keeps no data (storage.enable is false): set "
                    "shards.count, and restart it");
  return check_data(context, {static_cast<std::uint16_t>(shards),
                              keys.empty() ? present.topic_keys : keys});
}

} // namespace split_steps
} // namespace

std::string describe_running_split(server::broker& broker) {
  const auto found = split_steps::progress_of(broker);
  return found.is_running() ? split_steps::describe(found) : std::string{};
}

operation_result show_split::run(const control_context& context) const {
  return split_steps::to_json(split_steps::progress_of(context.broker));
}

operation_result preview_split::run(const operation_context& context) const {
  const auto plan = split_steps::make_plan(context, shards, topic_keys);
  if (!plan)
    return plan.error();
  const auto& keys = plan->record.topic_keys;
  const auto lost = server::order_lost_by_split(
    !keys.empty(), context.node.shared().clustered());
  const auto pause = server::estimate_split_pause(plan->contents).count();
  const auto changes =
    server::changes_by_split(plan->contents, plan->record.shards,
                             context.node.options().device_limits.receipts_max);
  return json::value(json::object{
    {"shards", shards},
    {"topic_keys", json::value_from(keys)},
    {"needed_bytes", plan->needed_bytes},
    {"pause_seconds", pause},
    {"affected", split_steps::to_json(plan->contents)},
    {"changes", json::value_from(changes)},
    {"loses_order", json::value_from(lost)},
    {"text", "the one shard becomes "
               + split_steps::describe_layout(plan->record.shards, keys)
               + fmt::format(
                 ". Clients stay connected, and acknowledgements pause once, "
                 "for about {} s. The split cannot be undone or repeated",
                 pause)}});
}

operation_result split_shard::run(const operation_context& context) const {
  const auto plan = split_steps::make_plan(context, shards, topic_keys);
  if (!plan)
    return plan.error();
  const actors::text_table table{context.node.shared().records,
                                 shard::split_record::key};
  if (const auto written = table.put("", plan->record.text(), 0); !written)
    return actors::is_outdated(written)
             ? conflict("another split has begun: see troupe ctl cluster split")
             : unavailable("no majority has confirmed the split in time, but "
                           "it may still begin: see troupe ctl cluster split");
  return split_steps::to_json(
    context.services.runner->on_control(split_steps::progress_of));
}

std::string split_shard::log_text() const {
  auto text = std::to_string(shards);
  for (const auto& pattern : topic_keys)
    text += ' ' + log_word(pattern);
  return server::shortened(text, 2'048);
}

operation_result
show_split_readiness::run(const operation_context& context) const {
  auto* disk = context.node.storage();
  if (disk == nullptr || shards < 2)
    return conflict("this node has nothing to split");
  constexpr std::uint64_t new_shard_bytes = 1 << 20; // its first entries
  const auto free = disk->free_bytes();
  const bool runs_backup = context.services.runner->on_control(
    [](server::broker& broker) { return broker.backups().stats().running; });
  const auto sums = sums_of(context.node);
  return json::value(json::object{
    {"connected", sums.sessions - sums.offline_sessions},
    {"busy_members", split_steps::busy_members(context)},
    {"needed_bytes",
     shard::split_bytes(disk->state(), shards) + shards * new_shard_bytes},
    {"spare_bytes", free - std::min(free, disk->options().low_space)},
    {"runs_backup", runs_backup}});
}

operation_list split_operations() {
  return entries_of<show_split, preview_split, split_shard,
                    show_split_readiness>;
}

} // namespace troupe::admin::ops
