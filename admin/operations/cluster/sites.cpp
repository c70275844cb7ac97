#include "admin/operations/cluster/sites.hpp"

#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/cluster/site_check.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "config/text.hpp"
#include "server/broker.hpp"
#include "server/monitoring/site_monitoring.hpp"
#include "server/text/table.hpp"

#include <boost/algorithm/string/join.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace site_json {

using cluster::members::site_status;
using cluster::members::switch_phase;

base::error not_clustered() {
  return conflict("this node is not in a cluster (cluster.enable is false), so "
                  "it has no standby site");
}

void add_lag(json::object& row, std::optional<std::chrono::milliseconds> lag) {
  row["lag_ms"] = nullptr;
  row["recovery_point"] = nullptr;
  if (!lag)
    return;
  row["lag_ms"] = lag->count();
  row["recovery_point"] = actors::utc_of(base::wall_ms() - lag->count());
}

const char* role_of(const site_status::node& node, bool is_standby) {
  if (node.is_edge)
    return "edge";
  if (!is_standby)
    return "active";
  return node.is_learner ? "standby" : "spare";
}

const char* phase_name(switch_phase phase) {
  if (phase == switch_phase::preparing)
    return "preparing";
  return phase == switch_phase::moving ? "moving" : "returning";
}

std::string summary_of(const site_status& status) {
  const auto& record = status.record;
  if (record.active.empty())
    return "this cluster has no sites; cluster.site gives a node its site";
  const auto active = "the site " + record.active + " is active; ";
  switch (record.phase) {
  case switch_phase::preparing:
    return active + "its nodes copy all shards before the switchover to "
           + record.target;
  case switch_phase::moving:
    return active
           + fmt::format("the switchover to {} has moved {} of {} shards",
                         record.target, status.shards_moved, status.shards);
  case switch_phase::returning:
    return active + "the switchover to " + record.target
           + " is cancelled, and its shards move back";
  case switch_phase::none:
    break;
  }
  const auto* standby = server::standby_site(status);
  return active
         + (standby != nullptr ? server::describe_lag(*standby)
                               : std::string{"there is no standby site"});
}

json::value status_of(const control_context& context) {
  const auto view = context.broker.cluster().view().value();
  const auto status = cluster::members::describe_sites(view);
  const auto& record = status.record;
  const auto& here = context.node.options().name;
  const auto* standby = server::standby_site(status);
  const auto lag_max = context.broker.settings().cluster.standby_max_lag;
  json::object reply{{"node", here},
                     {"site", nullptr},
                     {"active_site", text_or_null(record.active)},
                     {"standby_site", nullptr},
                     {"lag_max_ms", lag_max.count()},
                     {"switch", nullptr},
                     {"text", status.shards_stalled != 0
                                ? cluster::members::describe_stall(view)
                                : summary_of(status)}};
  add_lag(reply, std::nullopt);
  if (standby != nullptr) {
    reply["standby_site"] = standby->name;
    add_lag(reply, standby->lag);
  }
  if (record.phase != switch_phase::none)
    reply["switch"] = json::object{{"to", record.target},
                                   {"phase", phase_name(record.phase)},
                                   {"shards_moved", status.shards_moved},
                                   {"shards_stalled", status.shards_stalled},
                                   {"shards", status.shards}};
  json::array nodes;
  for (const auto& site : status.sites)
    for (const auto& node : site.nodes) {
      if (node.name == here)
        reply["site"] = text_or_null(site.name);
      json::object row{{"node", node.name},
                       {"site", text_or_null(site.name)},
                       {"role", role_of(node, &site == standby)},
                       {"up", node.is_up}};
      add_lag(row, node.lag);
      nodes.push_back(std::move(row));
    }
  reply["nodes"] = std::move(nodes);
  return json::value(std::move(reply));
}

base::result<void> check_may_switch(const control_context& context) {
  const auto& shared = context.node.shared();
  if (!shared.clustered())
    return not_clustered();
  if (shared.cut_off.load())
    return unavailable("this node does not reach a majority of the active "
                       "site, which a switchover needs; if that site is lost, "
                       "use troupe ctl site promote");
  return {};
}

/// Runs a part of an operation on the control thread.
template <class F>
auto with_broker(const operation_context& context, const F& work) {
  return context.services.runner->on_control([&](server::broker& broker) {
    return work(control_context{context, broker});
  });
}

/// The refusals that `--force` does not override.
base::result<void> check_can_begin(const control_context& context,
                                   const std::string& site) {
  if (site.empty())
    return invalid("name the site that is to become active");
  if (auto allowed = check_may_switch(context); !allowed)
    return allowed;
  const auto record = cluster::members::begin_switch(
    context.broker.cluster().sites(), site,
    context.broker.settings().cluster.standby_max_lag);
  if (!record)
    return record.error();
  return {};
}

operation_result promote(const control_context& context, bool accepts_loss,
                         const std::string& will_hold) {
  const auto request = read_promotion(accepts_loss, will_hold);
  if (!request)
    return request.error();
  if (!context.node.shared().clustered())
    return not_clustered();
  const auto preview = context.broker.cluster().promote(*request);
  if (!preview)
    return preview.error();
  return describe_promotion(context.node.options().name, *preview,
                            accepts_loss);
}

} // namespace site_json
} // namespace

operation_result show_sites::run(const control_context& context) const {
  if (!context.node.shared().clustered())
    return site_json::not_clustered();
  return site_json::status_of(context);
}

operation_result check_site::run(const operation_context& context) const {
  if (!context.node.shared().clustered())
    return site_json::not_clustered();
  std::string site;
  const auto possible =
    site_json::with_broker(context, [&](const control_context& inner) {
      const auto status = inner.broker.cluster().sites();
      if (const auto* standby = server::standby_site(status))
        site = standby->name;
      return site_json::check_can_begin(inner, site);
    });
  if (site.empty())
    return conflict("there is no standby site");
  auto found = examine_standby_site(context);
  auto& problems = found.problems;
  if (!possible)
    problems.insert(problems.begin(), possible.error().message);
  return json::value(json::object{
    {"site", site},
    {"ready", problems.empty()},
    {"problems", json::array(problems.begin(), problems.end())},
    {"warnings", json::array(found.warnings.begin(), found.warnings.end())},
    {"text", "the site " + site
               + (problems.empty() ? " is ready to take over"
                                   : " is not ready to take over")}});
}

operation_result switch_site::run(const operation_context& context) const {
  const auto possible =
    site_json::with_broker(context, [&](const control_context& inner) {
      return site_json::check_can_begin(inner, site);
    });
  if (!possible)
    return possible.error();
  if (const auto found = examine_standby_site(context); !found.problems.empty())
    return conflict(
      "the site " + site + " is not ready to take over; "
      + boost::algorithm::join(found.problems, "; ")
      + "; correct that, or run troupe ctl site switch with --force");
  return site_json::with_broker(context, [&](const control_context& inner) {
    return force_site_switch{site}.run(inner);
  });
}

operation_result force_site_switch::run(const control_context& context) const {
  if (const auto possible = site_json::check_can_begin(context, site);
      !possible)
    return possible.error();
  if (const auto begun = context.broker.cluster().switch_site(site); !begun)
    return begun.error();
  return site_json::status_of(context);
}

std::string switch_site::log_text() const { return log_word(site); }
std::string force_site_switch::log_text() const { return log_word(site); }

operation_result
show_switch_progress::run(const operation_context& context) const {
  auto status = context.services.runner->run(show_sites{}, context.caller);
  if (status && status->at("switch").is_null())
    if (const auto why = why_site_is_closed(context); !why.empty())
      status->as_object()["closed"] = why;
  return status;
}

operation_result cancel_site_switch::run(const control_context& context) const {
  if (const auto allowed = site_json::check_may_switch(context); !allowed)
    return allowed.error();
  if (const auto target = context.broker.cluster().sites().record.target;
      !site.empty() && !target.empty() && target != site)
    return conflict("the switchover in progress leads to the site " + target
                    + ", and not to " + in_quotes(server::shortened(site, 64)));
  if (const auto ended = context.broker.cluster().cancel_site_switch(); !ended)
    return ended.error();
  if (const auto stall = cluster::members::describe_stall(
        context.broker.cluster().view().value());
      !stall.empty())
    return unavailable(
      "the switchover is cancelled, but its shards cannot move back; " + stall);
  return site_json::status_of(context);
}

operation_result preview_promotion::run(const control_context& context) const {
  return site_json::promote(context, false, {});
}

operation_result promote_site::run(const control_context& context) const {
  return site_json::promote(context, true, will_hold);
}

operation_result rejoin_site::run(const control_context& context) const {
  if (!context.node.shared().clustered())
    return site_json::not_clustered();
  return describe_rejoin(context.broker.cluster().fail_back());
}

operation_result describe_rejoin(const base::result<std::string>& outcome) {
  if (!outcome)
    return outcome.error();
  json::object reply;
  reply["text"] = *outcome;
  return json::value(std::move(reply));
}

base::result<cluster::members::promotion_request>
read_promotion(bool accepts_loss, const std::string& will_hold) {
  cluster::members::promotion_request request{.accepts_loss = accepts_loss};
  if (will_hold.empty())
    return request;
  const auto hold = config::read_duration(will_hold);
  if (!hold || *hold > std::chrono::hours{12})
    return invalid("the hold of Wills has to be a duration from 0s to 12h, "
                   "such as 10m, and not "
                   + in_quotes(server::shortened(will_hold, 64)));
  request.will_hold = *hold;
  return request;
}

json::value
describe_promotion(const std::string& node_name,
                   const cluster::members::promotion_preview& preview,
                   bool is_accepted) {
  const auto age_ms =
    std::max<std::int64_t>(0, base::wall_ms() - preview.recovery_point_ms);
  const auto point = actors::utc_of(preview.recovery_point_ms);
  auto text = fmt::format(
    "node {} has everything that was acknowledged before {}, which is {} ago; "
    "a promotion can lose what was acknowledged later, also changes of users "
    "and rights",
    node_name, point,
    server::print_duration(static_cast<std::uint64_t>(age_ms / 1'000)));
  if (!preview.lost.empty())
    text += "; these nodes leave the cluster: "
            + boost::algorithm::join(preview.lost, ", ");
  if (!preview.rejoining.empty())
    text += "; these nodes set their data aside and rejoin: "
            + boost::algorithm::join(preview.rejoining, ", ");
  if (!preview.not_compared.empty())
    text += "; these nodes do not answer, and may have a newer copy: "
            + boost::algorithm::join(preview.not_compared, ", ");
  if (!preview.replaces.empty())
    text += "; this replaces the promotion of node " + preview.replaces;
  if (preview.abandons_switch)
    text += "; the switchover in progress is abandoned";
  text += is_accepted
            ? "; the node restarts now, and makes its site active"
            : "; nothing has changed, and --accept-loss promotes the node";
  return json::value(json::object{
    {"node", node_name},
    {"site", preview.site},
    {"recovery_point", point},
    {"age_ms", age_ms},
    {"rejoining",
     json::array(preview.rejoining.begin(), preview.rejoining.end())},
    {"lost", json::array(preview.lost.begin(), preview.lost.end())},
    {"not_compared",
     json::array(preview.not_compared.begin(), preview.not_compared.end())},
    {"abandons_switch", preview.abandons_switch},
    {"accepted", is_accepted},
    {"text", text}});
}

base::result<void> check_site_is_active(actors::node& node) {
  if (node.shared().drain.standby_refuses.load())
    return unavailable(
      "this node is in the standby site; send the request to the active site");
  return {};
}

operation_list site_operations() {
  return entries_of<show_sites, switch_site, cancel_site_switch,
                    preview_promotion, promote_site, check_site,
                    force_site_switch, show_switch_progress, rejoin_site,
                    try_connectors, show_site_role>;
}

} // namespace troupe::admin::ops
