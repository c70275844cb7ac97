#include "admin/operations/cluster/upgrade.hpp"

#include "actors/operations/shard_barrier.hpp"
#include "actors/operations/version_steps.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/version.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/upgrade/upgrade_policy.hpp"

#include <algorithm>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// Shards take a step each second, and need up to four of them.
constexpr std::chrono::seconds finalize_wait{6};

/// The replies to `show_node_version`, sorted by node.
std::vector<node_reply> ask_for_versions(const operation_context& context) {
  auto replies =
    context.services.runner->gather(show_node_version{}, context.caller);
  std::ranges::sort(replies, {}, &node_reply::node);
  return replies;
}

/// A standby node that is away does not count. Its program is checked when it
/// connects again.
server::upgrade_status assess_replies(const operation_context& context,
                                      const shard::version_record& record,
                                      const std::vector<node_reply>& replies) {
  std::vector<server::member_versions> members;
  members.reserve(replies.size());
  const auto standby = context.services.runner->standby_names();
  for (const auto& reply : replies) {
    if (!reply.result && standby.contains(reply.node))
      continue;
    const auto version_in = [&](std::string_view key) {
      return static_cast<base::cluster_version>(
        reply.result ? server::number_in(reply.result->as_object(), key) : 0);
    };
    members.push_back({reply.node, static_cast<bool>(reply.result),
                       version_in("max_version"), version_in("data_version")});
  }
  return server::assess_upgrade(record, members);
}

/// Waits until this node has all metadata that was committed before.
bool catch_up_with_metadata(actors::node& node) {
  actors::commands_by_shard barrier;
  barrier.try_emplace(shard::shared_records::shard);
  return actors::apply_and_wait(node, std::move(barrier));
}

/// After this, no member runs or admits a program without `version`.
/// @param members  the nodes that were found to offer it, sorted.
base::result<void> raise_all_members(const operation_context& context,
                                     const std::vector<node_reply>& members,
                                     base::cluster_version version) {
  const auto interrupted = [](const std::string& why) {
    return unavailable(
      "the finalization was interrupted, because " + why
      + ". Nodes may refuse the previous program from now on; run troupe ctl "
        "cluster finalize again when all nodes are up");
  };
  auto& runner = *context.services.runner;
  const auto standby = runner.standby_names();
  for (const auto& reply :
       runner.gather(raise_data_version{version}, context.caller))
    if (!reply.result && !standby.contains(reply.node))
      return interrupted("node " + reply.node + " did not raise its data ("
                         + reply.result.error().message + ')');
  if (!catch_up_with_metadata(context.node))
    return interrupted("no majority of the nodes answers");
  const auto names = runner.node_names();
  if (!std::equal(names.begin(), names.end(), members.begin(), members.end(),
                  [](const std::string& name, const node_reply& member) {
                    return name == member.node;
                  }))
    return interrupted("a node joined or left meanwhile");
  return {};
}

json::value wait_for_version(actors::shared_state& shared,
                             base::cluster_version target) {
  const auto deadline = std::chrono::steady_clock::now() + finalize_wait;
  auto record = actors::read_version_record(shared);
  while (record.active < target && !shared.no_more_questions.load()
         && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
    record = actors::read_version_record(shared);
  }
  const bool done = record.active >= target;
  const auto number = std::to_string(target);
  std::string text = "the cluster has version " + number;
  if (record.is_finalizing())
    text = server::assess_upgrade(record, {}).text;
  else if (!done)
    text = "no majority has confirmed version " + number
           + " yet; run troupe ctl cluster finalize again";
  return json::object{
    {"done", done}, {"version", record.active}, {"text", text}};
}

} // namespace

operation_result show_node_version::run(const control_context& context) const {
  const auto& shared = context.node.shared();
  return json::value(json::object{
    {"program", TROUPE_VERSION},
    {"min_version", base::oldest_cluster_version},
    {"max_version", shared.options.max_version},
    {"data_version", shared.clustered()
                       ? context.broker.cluster().data_version()
                       : actors::read_version_record(shared).active}});
}

operation_result raise_data_version::run(const control_context& context) const {
  if (const auto offered = context.node.options().max_version;
      version > offered)
    return conflict("it offers only cluster version "
                    + std::to_string(offered));
  context.broker.cluster().raise_data_version(version);
  return json::value(json::object{});
}

operation_result show_version::run(const operation_context& context) const {
  const auto replies = ask_for_versions(context);
  const auto& shared = context.node.shared();
  const auto record = actors::read_version_record(shared);
  const auto status = assess_replies(context, record, replies);
  json::array nodes;
  for (const auto& reply : replies) {
    json::object row;
    row["node"] = reply.node;
    row["answered"] = static_cast<bool>(reply.result);
    if (reply.result)
      for (const auto& field : reply.result->as_object())
        row[field.key()] = field.value();
    nodes.push_back(std::move(row));
  }
  return json::value(json::object{
    {"version", record.active},
    {"target", status.target},
    {"state", std::string{server::to_string(status.state)}},
    {"can_roll_back", status.can_roll_back},
    {"text", shared.clustered() ? status.text
                                : "this single node has cluster version "
                                    + std::to_string(record.active)},
    {"nodes", std::move(nodes)}});
}

operation_result finalize_upgrade::run(const operation_context& context) const {
  auto& shared = context.node.shared();
  if (!shared.clustered())
    return conflict("this node is not in a cluster; a single node moves to the "
                    "newest version when it starts");
  if (!catch_up_with_metadata(context.node))
    return unavailable("no majority of the cluster's nodes answers, and "
                       "finalizing needs all of them: start those that are "
                       "down");
  const auto replies = ask_for_versions(context);
  const auto status =
    assess_replies(context, actors::read_version_record(shared), replies);
  if (status.state == server::upgrade_state::blocked)
    return conflict(status.text);
  if (status.state == server::upgrade_state::ready) {
    if (const auto raised = raise_all_members(context, replies, status.target);
        !raised)
      return raised.error();
    actors::propose_target_version(shared, status.target);
  }
  return wait_for_version(shared, status.target);
}

operation_list upgrade_operations() {
  return entries_of<show_version, finalize_upgrade, show_node_version,
                    raise_data_version>;
}

} // namespace troupe::admin::ops
