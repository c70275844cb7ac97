#include "admin/operations/clients/groups.hpp"

#include "actors/operations/backlogs.hpp"
#include "actors/operations/group_members.hpp"
#include "actors/operations/operations.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

std::string filter_text(const shard::filter_name& x) {
  return "$share/" + x.share_name + '/' + x.filter;
}

operation_result set_declared(actors::node& node,
                              const shard::filter_name& group, bool declared) {
  const auto whole = filter_text(group);
  const auto parsed = protocol::parse_subscription_filter(whole);
  if (!parsed || parsed.value().share_name != group.share_name
      || parsed.value().filter != group.filter)
    return invalid(in_quotes(whole)
                   + " is not a valid shared subscription: NAME must not "
                     "contain /, + or #, and FILTER has to be a topic filter, "
                     "e.g. troupe ctl groups create billing cash/+/paid");
  if (!actors::operations(node).declare_group(group, declared))
    return unavailable("the shards have not answered in ten seconds; check "
                       "troupe ctl groups list before you try again");
  return json::value{{"group", whole}, {"declared", declared}};
}

/// A group lists so many members, those with the most unacknowledged messages.
constexpr std::size_t listed_members_max = 100;

json::value seconds_of_ms(std::uint64_t ms) {
  return server::number_of(static_cast<double>(ms) / 1e3);
}

/// The connected members of one group.
struct consumer_list {
  std::uint64_t count = 0;
  double rate = 0;
  json::array rows;

  /// @param of_node  the `fields` of one node.
  void add(const json::object& of_node) {
    count += server::number_in(of_node, "consumers");
    rate += of_node.at("rate").to_number<double>();
    const auto& more = of_node.at("consumer_list").as_array();
    rows.insert(rows.end(), more.begin(), more.end());
    std::stable_sort(
      rows.begin(), rows.end(), [](const auto& a, const auto& b) {
        return server::number_in(a.as_object(), "unacknowledged")
               > server::number_in(b.as_object(), "unacknowledged");
      });
    rows.resize(std::min(rows.size(), listed_members_max));
  }
  json::object fields(const std::string& group) const {
    return {{"group", group},
            {"consumers", count},
            {"rate", server::number_of(std::round(rate * 10) / 10)},
            {"consumer_list", rows}};
  }
};

/// The members of one group on this node, of which it keeps the listed ones.
struct local_members {
  std::uint64_t count = 0;
  double rate = 0;
  std::vector<actors::member_lag> first;

  void add(actors::member_lag&& member) {
    ++count;
    rate += member.rate;
    const auto place = std::upper_bound(
      first.begin(), first.end(), member, [](const auto& a, const auto& b) {
        return std::tie(b.unacknowledged, a.client_id)
               < std::tie(a.unacknowledged, b.client_id);
      });
    first.insert(place, std::move(member));
    first.resize(std::min(first.size(), listed_members_max));
  }
};

/// One entry for each group, with the sums of its members.
std::vector<actors::member_lag> sum_members(actors::shared_state& node) {
  std::vector<actors::member_lag> sums;
  std::map<std::string, std::size_t> places;
  actors::for_each_member(node, [&](actors::member_lag&& member) {
    const auto place =
      places.try_emplace(filter_text(member.group), sums.size());
    if (place.second)
      return sums.push_back(std::move(member));
    auto& sum = sums[place.first->second];
    sum.unacknowledged += member.unacknowledged;
    sum.queued += member.queued;
    sum.oldest_age_ms = std::max(sum.oldest_age_ms, member.oldest_age_ms);
  });
  return sums;
}

} // namespace

operation_result
list_group_members::run(const operation_context& context) const {
  std::map<std::string, local_members> groups;
  actors::for_each_member(context.node.shared(), [&](actors::member_lag&& one) {
    auto& group = groups[filter_text(one.group)];
    group.add(std::move(one));
  });
  json::array rows;
  for (const auto& entry : groups) {
    consumer_list group{entry.second.count, entry.second.rate, {}};
    for (const auto& member : entry.second.first)
      group.rows.push_back(json::object{
        {"clientid", member.client_id},
        {"node", context.node.options().name},
        {"namespace", member.tenant},
        {"unacknowledged", member.unacknowledged},
        {"queued", member.queued},
        {"lag_seconds", seconds_of_ms(member.oldest_age_ms)},
        {"rate", server::number_of(std::round(member.rate * 10) / 10)}});
    rows.push_back(group.fields(entry.first));
  }
  return json::value(std::move(rows));
}

operation_result list_groups::run(const operation_context& context) const {
  std::map<std::string, consumer_list> consumers;
  json::array silent_nodes;
  for (const auto& reply :
       context.services.runner->gather(list_group_members{}, context.caller))
    if (reply.result)
      for (const auto& row : reply.result->as_array())
        consumers[server::text_in(row.as_object(), "group")].add(
          row.as_object());
    else
      silent_nodes.emplace_back(reply.node);
  auto& node = context.node.shared();
  auto groups =
    actors::find_groups(node, {actors::freshness::current_or_isolated}, true);
  if (!groups)
    return groups.error();
  if (!node.clustered())
    *groups =
      actors::with_unstored_groups(std::move(*groups), sum_members(node));
  json::array rows;
  for (const auto& x : *groups) {
    const auto name = filter_text(x.name);
    auto row = consumers[name].fields(name);
    row["members"] = x.members;
    row["declared"] = x.declared;
    row["leased"] = x.leased;
    row["backlog"] = x.backlog;
    row["lag_seconds"] = seconds_of_ms(x.oldest_age_ms);
    row["grace_seconds"] = (x.kept_for_ms + 999) / 1'000;
    if (!silent_nodes.empty())
      row["missing"] = silent_nodes;
    rows.push_back(std::move(row));
  }
  return json::value(std::move(rows));
}

operation_result declare_group::run(const operation_context& context) const {
  // No client could join these groups, so they would only fill the disk.
  if (filter.starts_with("$share/"))
    return invalid("give the name and the filter without $share/, e.g. troupe "
                   "ctl groups create billing cash/+/paid");
  const std::string tenant{actors::tenant_of_group(name)};
  if (!tenant.empty() && !filter.starts_with(tenant + '/')
      && !filter.starts_with('$'))
    return invalid(
      "the filter of a tenant's group must begin with the tenant's name, e.g. "
      + in_quotes(tenant + '/' + filter));
  if (!tenant_exists(context.node.shared().records, tenant))
    return no_such_tenant(tenant);
  return set_declared(context.node, {name, filter}, true);
}

std::string declare_group::log_text() const {
  return log_word(name) + ' ' + log_word(filter);
}

operation_result undeclare_group::run(const operation_context& context) const {
  const auto groups = actors::find_groups(context.node.shared());
  auto result = set_declared(context.node, {name, filter}, false);
  if (result && groups)
    result->as_object()["was_declared"] =
      std::any_of(groups->begin(), groups->end(), [&](const auto& x) {
        return x.declared && x.name.share_name == name
               && x.name.filter == filter;
      });
  return result;
}

operation_result settle_leases::run(const operation_context& context) const {
  const auto& settle = context.services.settle;
  const auto unknown = settle ? settle(*this) : ids;
  json::object reply;
  reply["unknown"] = json::array(unknown.begin(), unknown.end());
  return json::value(std::move(reply));
}

operation_list group_operations() {
  return entries_of<list_groups, list_group_members, declare_group,
                    undeclare_group, settle_leases>;
}

} // namespace troupe::admin::ops
