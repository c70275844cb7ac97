// Shared groups, and clients in trouble.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/groups.hpp"
#include "admin/operations/node_reports.hpp"
#include "admin/operations/subscriptions.hpp"
#include "admin/operations/troubles.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace groups_routes {

constexpr api_field group_fields[] = {
  text("group", "Share Name").must(),
  text("topic", "Topic filter").must(),
  integer("members", "The sessions that belong to the group").must(),
  integer("consumers", "The members that are connected").must(),
  integer("backlog", "Stored messages, as of the last sweep").must(),
  boolean("declared", "Whether messages are kept without members").must(),
};
constexpr api_field reason_fields[] = {
  text("kind", "The kind of problem")
    .one_of("backlog|drops|flapping|slow|refused|login")
    .must(),
  integer("value", "A number of messages, of attempts or of milliseconds, "
                   "depending on the kind")
    .must(),
  text("text", "The explanation of the problem").must(),
  text("advice", "How to fix the problem").must(),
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
  text("authenticator", "The authenticator that denied the client or failed")
    .or_null(),
  text("reason", "Why the client was refused").must(),
  integer("count", "The number of recent refusals on this node").must(),
};
constexpr api_field group_parameters[] = {page_parameter, limit_parameter};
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

api_result list_groups(api_server& api, const api_request& request) {
  std::map<std::string, json::object> all;
  const auto entry = [&](const std::string& whole) -> json::object& {
    auto& x = all[whole];
    if (x.empty()) {
      auto [group, topic] = parts_of(whole);
      x = {{"group", std::move(group)},
           {"topic", std::move(topic)},
           {"members", 0},
           {"consumers", 0},
           {"backlog", 0},
           {"declared", false}};
    }
    return x;
  };
  const auto kept = api.run(request, ops::list_groups{});
  if (!kept)
    return to_api(kept.error());
  for (const auto& one : kept->as_array()) {
    auto& x = entry(server::text_in(one.as_object(), "group"));
    x["members"] = one.at("members");
    x["declared"] = one.at("declared");
    x["backlog"] = one.at("backlog");
  }
  // Those that are connected, durable or not.
  const auto live =
    ask_all(api, request, ops::list_topics{"$share/", list_rows_max, false});
  for (const auto& one : live.rows) {
    const auto name = server::text_in(one.as_object(), "topic");
    if (!name.starts_with("$share/"))
      continue;
    auto& x = entry(name);
    const auto consumers = server::number_in(x, "consumers")
                           + server::number_in(one.as_object(), "subscribers");
    x["consumers"] = consumers;
    x["members"] = std::max(server::number_in(x, "members"), consumers);
  }
  json::array rows;
  for (auto& [name, x] : all)
    rows.push_back(std::move(x));
  return naming_missing(api_page(std::move(rows), request), live);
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

api_result list_client_refusals(api_server& api, const api_request& request) {
  auto all =
    ask_all(api, request, ops::list_refusals{request.parameter("clientid")});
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
   .summary = "List shared groups",
   .access = api_access::read,
   .answer = &list_groups,
   .parameters = group_parameters,
   .outcomes = groups,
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
   .answer = &list_client_refusals,
   .outcomes = refusals,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
};

} // namespace groups_routes
} // namespace

std::span<const api_call> group_calls() { return groups_routes::calls; }

} // namespace troupe::admin
