#include "admin/operations/groups.hpp"

#include "actors/operations/backlogs.hpp"
#include "actors/operations/operations.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_table.hpp"
#include "protocol/topic.hpp"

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

} // namespace

operation_result list_groups::run(const operation_context& context) const {
  const auto groups = actors::find_groups(context.node.shared());
  if (!groups)
    return groups.error();
  json::array rows;
  for (const auto& x : *groups)
    rows.push_back(json::object{{"group", filter_text(x.name)},
                                {"members", x.members},
                                {"declared", x.declared},
                                {"leased", x.leased},
                                {"backlog", x.backlog}});
  return json::value(std::move(rows));
}

operation_result declare_group::run(const operation_context& context) const {
  return set_declared(context.node, {name, filter}, true);
}

std::string declare_group::log_text() const {
  return log_word(name) + ' ' + log_word(filter);
}

operation_result undeclare_group::run(const operation_context& context) const {
  return set_declared(context.node, {name, filter}, false);
}

operation_result settle_leases::run(const operation_context& context) const {
  const auto& settle = context.services.settle;
  const auto unknown = settle ? settle(*this) : ids;
  json::object reply;
  reply["unknown"] = json::array(unknown.begin(), unknown.end());
  return json::value(std::move(reply));
}

operation_list group_operations() {
  return entries_of<list_groups, declare_group, undeclare_group, settle_leases>;
}

} // namespace troupe::admin::ops
