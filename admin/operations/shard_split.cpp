#include "admin/operations/shard_split.hpp"

#include "actors/routing/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/record_table.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/features/split.hpp"
#include "server/backup/backup_service.hpp"
#include "server/broker.hpp"
#include "server/membership/split_checks.hpp"
#include "server/text/json_fields.hpp"
#include "shard/split/split_record.hpp"
#include "shard/split/split_size.hpp"

#include <fmt/format.h>

#include <algorithm>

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

base::result<std::uint64_t> check_nodes(const operation_context& context,
                                        std::uint16_t shards) {
  auto& runner = *context.services.runner;
  const auto view = runner.on_control(
    [](server::broker& broker) { return broker.cluster().view(); });
  if (view)
    if (const auto steady = server::check_split_members(*view); !steady)
      return steady.error();
  std::vector<server::split_readiness> reports;
  std::uint64_t needed_most = 0;
  for (const auto& reply :
       runner.gather(show_split_readiness{shards}, context.caller)) {
    auto& report = reports.emplace_back(
      server::split_readiness{reply.node, static_cast<bool>(reply.result)});
    if (!reply.result)
      continue;
    const auto& fields = reply.result->as_object();
    report.needed_bytes = server::number_in(fields, "needed_bytes");
    report.spare_bytes = server::number_in(fields, "spare_bytes");
    report.runs_backup = fields.at("runs_backup") == true;
    needed_most = std::max(needed_most, report.needed_bytes);
  }
  if (const auto ready = server::check_split_readiness(reports); !ready)
    return ready.error();
  return needed_most;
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
  if (const auto enabled = actors::require_feature(
        context.node.shared(), base::features::online_split);
      !enabled)
    return enabled.error();
  const auto count = static_cast<std::uint16_t>(shards);
  const auto needed = check_nodes(context, count);
  if (!needed)
    return needed.error();
  return plan{{count, keys.empty() ? present.topic_keys : keys}, *needed};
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
  return json::value(json::object{
    {"shards", shards},
    {"topic_keys", json::value_from(keys)},
    {"needed_bytes", plan->needed_bytes},
    {"loses_order", json::value_from(lost)},
    {"text", "the one shard becomes "
               + split_steps::describe_layout(plan->record.shards, keys)
               + ". Clients stay connected, and acknowledgements pause once. "
                 "The split cannot be undone or repeated"}});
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
  return json::value(json::object{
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
