#include "admin/operations/cluster/site_check.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/restore_drill.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "base/background_task.hpp"
#include "base/parallel_loop.hpp"
#include "cluster/members/site_drift.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <map>
#include <stop_token>

namespace troupe::admin::ops {

namespace {
namespace site_probes {

using cluster::members::cluster_view;
using rules::sinks::subject;

constexpr std::chrono::seconds timeout{5};
constexpr std::size_t threads_max = 32;

cluster_view view_of(const operation_context& context) {
  return context.services.runner->on_control(
    [](server::broker& broker) { return broker.cluster().view().value(); });
}

/// Returns an empty text if the connector works, or has just been deleted.
std::string failure_of(const actors::record_board& records,
                       const std::string& id, const std::stop_token& stop) try {
  constexpr auto too_late = "it did not answer in time";
  const auto defined = rules::sinks::find(records, subject::connector, id);
  if (!defined)
    return {};
  if (stop.stop_requested())
    return too_late;
  const auto tried = rules::sinks::probe(*defined, *defined, stop);
  if (tried.what == rules::connectors::outcome::kind::done)
    return {};
  return stop.stop_requested() || tried.reason.empty() ? too_late
                                                       : tried.reason;
} catch (const std::exception& e) { // such as a missing certificate
  return e.what();
}

/// Returns the reason for each connector that fails on the node.
base::result<std::map<std::string, std::string>>
failures_on(const operation_context& context, const std::string& node,
            const std::vector<std::string>& ids) {
  const auto reply =
    context.services.runner->run_on(node, try_connectors{ids}, context.caller);
  if (!reply)
    return reply.error();
  std::map<std::string, std::string> reasons;
  const auto& failed = reply->at("failed").as_object();
  for (const auto& id : ids)
    if (failed.contains(id))
      reasons[id] = server::text_in(failed, id);
  return reasons;
}

void check_connectors(const operation_context& context,
                      const cluster_view& view, std::vector<std::string> ids,
                      site_findings& found) {
  using failures = base::result<std::map<std::string, std::string>>;
  std::map<std::string, std::optional<failures>> replies; // by standby node
  std::string active_node;
  for (const auto& node : view.nodes) {
    if (!node.up || node.is_edge)
      continue;
    if (node.is_standby)
      replies.try_emplace(node.name);
    else
      active_node = node.name;
  }
  base::for_each_in_parallel(replies.size(), replies.size(), [&](auto i) {
    const auto at = std::next(replies.begin(), static_cast<std::ptrdiff_t>(i));
    at->second.emplace(failures_on(context, at->first, ids));
    return true;
  });
  std::multimap<std::string, std::string> failing;
  for (const auto& [name, reply] : replies) {
    const auto& reasons = *reply;
    if (!reasons) {
      found.problems.push_back("the connectors were not tried, because "
                               + reasons.error().message);
      continue;
    }
    for (const auto& [id, reason] : *reasons)
      failing.emplace(id, "the connector " + id + " fails on node " + name
                            + ": " + reason);
  }
  if (failing.empty())
    return;
  // A target that is down for both sites is no reason to stay.
  std::erase_if(ids, [&](const auto& id) { return !failing.contains(id); });
  const auto in_active = failures_on(context, active_node, ids);
  for (const auto& [id, text] : failing)
    if (in_active && in_active->contains(id))
      found.warnings.push_back(text + "; it fails in the active site too");
    else
      found.problems.push_back(text);
}

} // namespace site_probes
} // namespace

site_findings examine_standby_site(const operation_context& context) {
  const auto view = site_probes::view_of(context);
  const auto& shared = context.node.shared();
  site_findings found{cluster::members::find_site_drift(view)};
  for (const auto& node : view.nodes)
    if (node.is_standby && !node.up)
      found.warnings.push_back("node " + node.name + " is away");
  std::vector<std::string> ids;
  for (const auto& defined :
       rules::sinks::find_all(shared.records, rules::sinks::subject::connector))
    if (defined.enabled())
      ids.push_back(defined.id);
  // The copy of a restore drill must never reach production's targets.
  if (ids.empty() || actors::is_restore_drill(shared.records))
    return found;
  site_probes::check_connectors(context, view, std::move(ids), found);
  return found;
}

std::string why_site_is_closed(const operation_context& context) {
  const auto view = site_probes::view_of(context);
  if (!cluster::members::has_all_majorities(view))
    return "some shards have no leader with a majority";
  for (const auto& node : view.nodes) {
    if (!node.up || node.is_standby)
      continue;
    const auto reply = context.services.runner->run_on(
      node.name, show_site_role{}, context.caller);
    if (!reply)
      return reply.error().message;
    if (!reply->at("open").as_bool())
      return "node " + node.name + " accepts no clients";
  }
  return {};
}

operation_result try_connectors::run(const operation_context& context) const {
  std::vector<std::string> reasons(ids.size());
  std::stop_source stop;
  base::background_task timer;
  timer.start({"probe timeout", site_probes::timeout}, [&stop] {
    stop.request_stop();
    return base::background_task::until_woken;
  });
  base::for_each_in_parallel(ids.size(), site_probes::threads_max, [&](auto i) {
    reasons[i] = site_probes::failure_of(context.node.shared().records, ids[i],
                                         stop.get_token());
    return true;
  });
  boost::json::object failed;
  for (std::size_t i = 0; i < ids.size(); ++i)
    if (!reasons[i].empty())
      failed[ids[i]] = reasons[i];
  boost::json::object reply;
  reply["failed"] = std::move(failed);
  return boost::json::value(std::move(reply));
}

operation_result show_site_role::run(const control_context& context) const {
  boost::json::object reply;
  reply["open"] = !context.node.shared().drain.standby.load()
                  && context.broker.unready().empty();
  return boost::json::value(std::move(reply));
}

} // namespace troupe::admin::ops
