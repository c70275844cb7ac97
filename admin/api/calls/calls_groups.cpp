// Shared groups, and clients in trouble.

#include "actors/node.hpp"
#include "actors/operations/subscription_lists.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/clients/groups.hpp"
#include "admin/operations/node/node_reports.hpp"
#include "admin/operations/node/troubles.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace groups_routes {

constexpr api_field consumer_fields[] = {
  text("clientid", "Client Identifier").must(),
  text("node", "The node that the member is connected to").must(),
  text("namespace", "Its tenant; empty for the head office").must(),
  integer("unacknowledged", "Messages that it was sent and has not finished")
    .must(),
  integer("queued", "Messages in its queue").must(),
  number("lag_seconds", "The age of the oldest of all these").must(),
  number("rate", "Finished messages per second, over up to four seconds")
    .must(),
};
constexpr api_field group_fields[] = {
  text("group", "Share Name").must(),
  text("topic", "Topic filter").must(),
  integer("members", "The sessions that belong to the group").must(),
  integer("consumers", "The members that are connected").must(),
  integer("backlog", "Messages that no member has acknowledged").must(),
  number("lag_seconds", "The age of the oldest of them").must(),
  number("rate", "The sum of the members' rates").must(),
  integer("grace_seconds", "The rest of durable.group_grace, or 0").must(),
  object("consumer_list",
         "Up to 100 connected members, the most unacknowledged messages first",
         consumer_fields)
    .many()
    .must(),
  boolean("declared", "Whether messages are kept without members").must(),
};
constexpr api_field cause_field =
  text("cause", "Of a refused login: the kind of its reason. A drained node "
                "and a failing back end are unavailable")
    .one_of("credentials|banned|unavailable|limit|other");
constexpr api_field authenticator_field =
  text("authenticator", "The authenticator that denied the client or failed")
    .or_null();
constexpr api_field action_field =
  text("action", "What the ACL has denied").one_of("publish|subscribe");
constexpr api_field topic_field = text("topic", "The denied topic or filter");
constexpr api_field source_field =
  text("source",
       "The ACL source that has denied it; login for the ACL of the client's "
       "login, no_match for the default, and null for a reserved topic")
    .or_null();
constexpr api_field rule_field =
  text("rule", "The place of the deciding ACL rule, if the source names it")
    .or_null();
constexpr api_field reason_fields[] = {
  text("kind", "The kind of problem")
    .one_of("backlog|drops|flapping|slow|refused|login|denied")
    .must(),
  integer("value", "A number of messages, of attempts or of milliseconds, "
                   "depending on the kind")
    .must(),
  text("text", "The explanation of the problem").must(),
  text("advice", "How to fix the problem").must(),
  cause_field,
  authenticator_field,
  action_field,
  topic_field,
  source_field,
  rule_field,
};
constexpr api_field trouble_fields[] = {
  text("clientid", "Client Identifier").must(),
  text("node", "The node that the client is or was connected to").must(),
  text("username", "User name").or_null(),
  text("ip_address", "The client's address").or_null(),
  boolean("connected", "Whether the client is connected").must(),
  object("reasons", "Sorted by severity, the worst first", reason_fields)
    .many()
    .must(),
};
constexpr api_field refusal_fields[] = {
  text("node", "The node that refused the client").must(),
  text("refused_at", "When the client was refused last").must(),
  text("username", "User name").or_null(),
  text("peername", "The client's address and port").must(),
  authenticator_field,
  cause_field,
  text("reason", "Why the client was refused").must(),
  integer("count", "The number of recent refusals on this node").must(),
};
constexpr api_field denial_fields[] = {
  text("node", "The node that denied the request").must(),
  text("refused_at", "When a request of the client was denied last").must(),
  text("username", "User name").or_null(),
  text("peername", "The client's address and port").must(),
  action_field.must(),
  topic_field.must(),
  source_field,
  rule_field,
  text("reason", "The line of the log").must(),
  integer("count", "The number of recent denials on this node, of any topic")
    .must(),
};
constexpr api_field group_parameters[] = {page_parameter, limit_parameter,
                                          list_cursor_parameter};
constexpr api_field trouble_parameters[] = {limit_parameter};

/// `$share/NAME/FILTER`
std::pair<std::string, std::string> parts_of(const std::string& whole) {
  constexpr std::string_view share = "$share/";
  const auto begin = whole.starts_with(share) ? share.size() : 0;
  const auto end = whole.find('/', begin);
  if (begin == 0 || end == std::string::npos)
    return {};
  return {whole.substr(begin, end - begin), whole.substr(end + 1)};
}

/// A client of the head office may have joined a tenant's group.
void keep_members_of(const std::string& tenant, json::array& members) {
  members.erase(std::remove_if(members.begin(), members.end(),
                               [&](const json::value& member) {
                                 return server::text_in(member.as_object(),
                                                        "namespace")
                                        != tenant;
                               }),
                members.end());
}

api_result list_groups(api_server& api, const api_request& request) {
  const auto& tenant = request.who.tenant;
  const auto after = cursor_key(request);
  if (!after)
    return to_api(after.error());
  auto groups = api.run(request, ops::list_groups{});
  if (!groups)
    return to_api(groups.error());
  node_rows all;
  list_part part;
  for (auto& one : groups->as_array()) {
    auto& row = one.as_object();
    const auto whole = server::text_in(row, "group");
    const auto parts = parts_of(whole);
    auto key = actors::list_key(parts.first, parts.second);
    if (key <= *after
        || !parts.first.starts_with(actors::tenant_group_prefix(tenant)))
      continue;
    if (!tenant.empty())
      keep_members_of(tenant, row["consumer_list"].as_array());
    const auto name =
      actors::group_as_seen_by(tenant, parts.first, parts.second);
    row["group"] = name.first;
    row["topic"] = name.second;
    row["members"] = std::max(server::number_in(row, "members"),
                              server::number_in(row, "consumers"));
    if (row.contains("missing") && all.missing.empty())
      for (const auto& node : row["missing"].as_array())
        all.missing.emplace_back(json::object{}).as_object()["node"] = node;
    row.erase("missing");
    row.erase("leased");
    part.rows.emplace_back(std::move(key), std::move(one));
  }
  const auto read = [&part](const std::string&, std::size_t) {
    return base::result<list_part>{std::move(part)};
  };
  return naming_missing(sorted_page(request, read), all);
}

/// Every node tells of the messages that wait for a client, and the node
/// that has the client knows it best.
json::array each_once(json::array&& rows) {
  std::map<std::string, json::object> all;
  for (auto& row : rows) {
    auto& x = row.as_object();
    auto [at, is_new] = all.try_emplace(server::text_in(x, "clientid"));
    auto& to = at->second;
    if (is_new) {
      to = std::move(x);
      continue;
    }
    if (x.at("connected").as_bool() && !to.at("connected").as_bool())
      std::swap(to, x);
    auto& reasons = to.at("reasons").as_array();
    for (auto& one : x.at("reasons").as_array())
      if (std::none_of(reasons.begin(), reasons.end(), [&](const auto& known) {
            return known.at("kind") == one.at("kind");
          }))
        reasons.push_back(std::move(one));
  }
  json::array made;
  for (auto& [client, x] : all)
    made.push_back(std::move(x));
  return made;
}

api_result list_troubles(api_server& api, const api_request& request) {
  auto all =
    ask_all(api, request,
            ops::node_report{ops::report_kind::troubles, request.limit()});
  if (all.failure)
    return to_api(*all.failure);
  all.rows = each_once(std::move(all.rows));
  std::stable_sort(all.rows.begin(), all.rows.end(),
                   [](const json::value& a, const json::value& b) {
                     return weight_of(a.as_object()) > weight_of(b.as_object());
                   });
  if (all.rows.size() > request.limit())
    all.rows.resize(request.limit());
  json::object made;
  made["data"] = std::move(all.rows);
  if (!all.missing.empty())
    made["missing"] = std::move(all.missing);
  return json::value(std::move(made));
}

template <class Op>
api_result list_client_refusals(api_server& api, const api_request& request) {
  auto all = ask_all(api, request, Op{request.parameter("clientid")});
  if (all.failure)
    return to_api(*all.failure);
  json::object made;
  made["data"] = std::move(all.rows);
  if (!all.missing.empty())
    made["missing"] = std::move(all.missing);
  return json::value(std::move(made));
}

constexpr api_field refusal_list[] = {
  object("data", "Each node's latest refusal within ten minutes",
         refusal_fields)
    .many()
    .must(),
  missing_nodes_field};
constexpr api_outcome refusals[] = {
  {200, "The refusals", object(refusal_list)}};
constexpr api_field denial_list[] = {
  object("data", "Each node's latest denial within ten minutes", denial_fields)
    .many()
    .must(),
  missing_nodes_field};
constexpr api_outcome denials[] = {{200, "The denials", object(denial_list)}};
constexpr api_field trouble_list[] = {
  object("data", "Sorted by severity, the worst first", trouble_fields)
    .many()
    .must(),
  missing_nodes_field};
constexpr api_outcome groups[] = {
  {200, "Shared groups", page_of(group_fields)}};
constexpr api_outcome troubles[] = {
  {200, "The clients with their problems", object(trouble_list)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/groups",
   .summary = "List shared groups with their lag and members",
   .access = api_access::read,
   .answer = &list_groups,
   .parameters = group_parameters,
   .outcomes = groups,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/troubles",
   .summary = "List clients with problems, with advice for each",
   .access = api_access::read,
   .answer = &list_troubles,
   .parameters = trouble_parameters,
   .outcomes = troubles,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/clients/{clientid}/refusals",
   .summary = "Show why a client's recent logins were refused",
   .access = api_access::read,
   .answer = &list_client_refusals<ops::list_refusals>,
   .outcomes = refusals,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/clients/{clientid}/denials",
   .summary = "Show what the ACL has denied a client recently, and why",
   .access = api_access::read,
   .answer = &list_client_refusals<ops::list_denials>,
   .outcomes = denials,
   .pool = api_pool::lookups},
};

} // namespace groups_routes
} // namespace

std::span<const api_call> group_calls() { return groups_routes::calls; }

} // namespace troupe::admin
