// Subscriptions, and the topic filters they are for.

#include "actors/node.hpp"
#include "actors/operations/subscription_lists.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/sorted_page.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/clients/clients.hpp"
#include "admin/operations/clients/subscriptions.hpp"
#include "base/secrets.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace subscriptions_routes {

constexpr api_field subscription_fields[] = {
  text("clientid", "The client id of the subscriber").must(),
  text("topic", "Topic filter, $share/… included").must(),
  integer("qos", "The maximum QoS").must(),
  integer("nl", "No Local"),
  integer("rap", "Retain As Published"),
  integer("rh", "Retain Handling"),
  integer("subscription_identifier", "The MQTT 5 Subscription Identifier")
    .or_null(),
  boolean("connected", "Whether the client is connected"),
  text("node", "The node that the client is connected to"),
  boolean("durable", "Whether the session outlasts its connection"),
};
constexpr api_field topic_fields[] = {
  text("topic", "Topic filter").must(),
  text("node", "A node with subscribers"),
  integer("subscribers", "The number of connected subscribers"),
  integer("subscribers_offline", "The number of offline subscribers"),
  boolean("estimated", "Present if subscribers_offline is an estimate"),
};

constexpr api_field subscription_parameters[] = {
  page_parameter,
  limit_parameter,
  text("clientid", "Only subscriptions of this client"),
  text("topic", "Only subscriptions with exactly this topic filter"),
  text("match_topic", "Only subscriptions that match this topic"),
  text("share_group", "Only subscriptions of this shared group"),
  integer("qos", "Only subscriptions with this QoS").in(0, 2),
  text("node", "Only subscriptions of clients on this node"),
  boolean("durable", "Only durable subscriptions, or only the others"),
  list_cursor_parameter,
  text("within", "A filter that matches the subscribed one, for /api/v4")
    .outdated(),
};
constexpr api_field topic_parameters[] = {
  page_parameter, limit_parameter,
  text("topic", "Only this exact topic filter"),
  text("node", "Only topic filters with subscribers on this node"),
  list_cursor_parameter};

/// Translates the filters, and drops those that the tenant cannot name.
base::result<list_part> for_caller(base::result<list_part> part,
                                   const api_caller& caller) {
  if (!part || caller.tenant.empty())
    return part;
  for (auto& row : std::exchange(part->rows, {}))
    if (unmount_filter(caller, row.second))
      part->rows.push_back(std::move(row));
  part->is_estimate = true; // unless the list ends in this part
  return part;
}

/// A tenant's short list is read whole, which counts it exactly.
std::size_t part_size(const api_request& request, std::size_t limit) {
  return std::max<std::size_t>(limit, request.who.tenant.empty() ? 1 : 1'000);
}

ops::list_subscriptions subscription_query(const api_request& request) {
  ops::list_subscriptions query{
    .client = request.parameter("clientid"),
    .topic = mounted_filter(request.who, request.parameter("topic")),
    .match = mounted_topic(request.who, request.parameter("match_topic")),
    .tenant = request.who.tenant,
    .within = mounted_topic(request.who, request.parameter("within")),
    .only_node = request.parameter("node")};
  if (request.has("share_group"))
    query.share_name = actors::tenant_group_prefix(request.who.tenant)
                       + request.parameter("share_group");
  if (request.has("qos"))
    query.qos = static_cast<int>(request.number("qos", 0));
  if (request.has("durable"))
    query.durable = request.parameter("durable") == "true";
  return query;
}

base::result<list_part> read_subscriptions(api_server& api,
                                           const api_request& request,
                                           const std::string& after,
                                           std::size_t limit) {
  auto query = subscription_query(request);
  query.limit = part_size(request, limit);
  query.cursor = base::to_hex(after);
  node_rows about;
  auto part = ask_for_part(api, request, query, about);
  if (!part && part.error().kind == base::error_kind::not_found)
    return list_part{.missing = about.missing}; // no such client: it has none
  return for_caller(std::move(part), request.who);
}

api_result list_subscriptions(api_server& api, const api_request& request) {
  return sorted_page(request, [&](const std::string& after, std::size_t limit) {
    return read_subscriptions(api, request, after, limit);
  });
}

api_result list_of_client(api_server& api, const api_request& request) {
  auto said =
    api.run(request, ops::show_client{.id = request.parameter("clientid"),
                                      .tenant = request.who.tenant,
                                      .skips_backlog = true});
  if (!said)
    return to_api(said.error(), "CLIENTID_NOT_FOUND");
  auto& client = said->as_object();
  auto rows = std::move(client.at("subscriptions").as_array());
  unmount_filters(request.who, rows);
  const auto node = server::text_in(client, "node");
  for (auto& row : rows) {
    if (!node.empty())
      row.as_object()["node"] = node;
    row.as_object()["durable"] =
      server::text_in(client, "connected") != "true"
      || server::text_in(client, "durable") == "true";
  }
  return json::value(std::move(rows));
}

base::result<list_part> read_topics(api_server& api, const api_request& request,
                                    const std::string& after, std::size_t limit,
                                    node_rows& about) {
  const ops::list_topics query{
    .limit = part_size(request, limit),
    .tenant = request.who.tenant,
    .cursor = base::to_hex(after),
    .topic = mounted_filter(request.who, request.parameter("topic")),
    .only_node = request.parameter("node")};
  return for_caller(ask_for_part(api, request, query, about), request.who);
}

/// A filter's first row is that of the answering node, and has the offline
/// subscribers. A cursor therefore ends with that node's name.
struct topic_position {
  std::string filter{};
  std::string last_node{}; ///< empty: only the first row was returned
  std::string first_node{};

  static topic_position of(std::string_view key) {
    topic_position at;
    for (auto* column : {&at.filter, &at.last_node, &at.first_node}) {
      *column = key.substr(0, key.find('\0'));
      key.remove_prefix(std::min(key.size(), column->size() + 1));
    }
    return at;
  }
};

/// Replaces the rows of a filter by those that another node has not returned.
void continue_filter(list_part& part, const topic_position& at) {
  std::map<std::string, json::value> rest;
  auto end = part.rows.begin();
  for (; end != part.rows.end()
         && topic_position::of(end->first).filter == at.filter;
       ++end) {
    auto& row = end->second.as_object();
    row["subscribers_offline"] = 0;
    row.erase("estimated");
    if (const auto node = server::text_in(row, "node");
        node > at.last_node && node != at.first_node
        && server::number_in(row, "subscribers") != 0)
      rest.emplace(actors::list_key(at.filter, node), std::move(row));
  }
  part.rows.erase(part.rows.begin(), end);
  part.rows.insert(part.rows.begin(), rest.begin(), rest.end());
}

api_result list_topics(api_server& api, const api_request& request) {
  const auto& here = api.node().options().name;
  return sorted_page(request, [&](const std::string& after, std::size_t limit) {
    node_rows about;
    const auto at = topic_position::of(after);
    const bool has_moved = !after.empty() && at.first_node != here;
    auto part =
      has_moved
        ? read_topics(api, request, at.filter, limit + shard::most_nodes, about)
      : after.empty()
        ? read_topics(api, request, after, limit, about)
        : read_topics(api, request, actors::list_key(at.filter, at.last_node),
                      limit, about);
    if (!part)
      return part;
    if (has_moved)
      continue_filter(*part, at);
    for (auto& row : part->rows) {
      const bool is_rest =
        has_moved && topic_position::of(row.first).filter == at.filter;
      row.first = actors::list_key(row.first, is_rest ? at.first_node : here);
    }
    if (!part->next.empty())
      part->next = actors::list_key(part->next, here);
    return part;
  });
}

api_result show_topic(api_server& api, const api_request& request) {
  node_rows all;
  auto part = read_topics(api, request, {}, list_part_rows_max, all);
  if (!part)
    return to_api(part.error());
  for (auto& row : part->rows)
    all.rows.push_back(std::move(row.second));
  if (all.rows.empty())
    return to_api(
      absent_from(all, "no client has subscribed to "
                         + server::printable(request.parameter("topic"))),
      "TOPIC_NOT_FOUND");
  return naming_missing(json::value(std::move(all.rows)), all);
}

ops::subscribe_client subscription_in(const json::object& from,
                                      const api_request& request) {
  const auto option = [&](std::string_view name) {
    return static_cast<unsigned>(server::number_in(from, name));
  };
  return {.id = request.parameter("clientid"),
          .topic = server::text_in(from, "topic"),
          .qos = option("qos"),
          .nl = option("nl"),
          .rap = option("rap"),
          .rh = option("rh"),
          .tenant = request.who.tenant};
}

api_result subscribe(api_server& api, const api_request& request) {
  return to_api(
    api.run(request, subscription_in(request.body.as_object(), request)),
    "CLIENTID_NOT_FOUND");
}

api_result subscribe_all(api_server& api, const api_request& request) {
  json::array rows;
  for (const auto& one : request.body.as_array()) {
    auto said = api.run(request, subscription_in(one.as_object(), request));
    if (!said)
      return to_api(said.error(), "CLIENTID_NOT_FOUND");
    rows.push_back(std::move(*said));
  }
  return json::value(std::move(rows));
}

api_result end_subscription(api_server& api, const api_request& request,
                            const json::object& which) {
  return no_content(
    api.run(request, ops::unsubscribe_client{request.parameter("clientid"),
                                             server::text_in(which, "topic"),
                                             request.who.tenant}),
    "CLIENTID_NOT_FOUND");
}

api_result unsubscribe(api_server& api, const api_request& request) {
  return end_subscription(api, request, request.body.as_object());
}

api_result unsubscribe_all(api_server& api, const api_request& request) {
  for (const auto& one : request.body.as_array())
    if (auto said = end_subscription(api, request, one.as_object());
        said.status != 204)
      return said;
  return api_result::nothing();
}

constexpr api_field new_fields[] = {
  text("topic", "Topic filter").must(),
  integer("qos", "The maximum QoS; 0 by default").in(0, 2),
  integer("nl", "No Local").in(0, 1),
  integer("rap", "Retain As Published").in(0, 1),
  integer("rh", "Retain Handling").in(0, 2),
};
constexpr api_field old_fields[] = {
  text("topic", "The topic filter, as it was subscribed").must()};
constexpr api_field one_new = object(new_fields);
constexpr api_field many_new = object(new_fields).many().at_most(1'000);
constexpr api_field one_old = object(old_fields);
constexpr api_field many_old = object(old_fields).many().at_most(1'000);

constexpr api_outcome subscribed[] = {
  {200, "The new subscription", object(subscription_fields)},
  {400, "The topic filter is invalid, or the ACL does not allow it"},
  {404, "The client is not connected"}};
constexpr api_outcome all_subscribed[] = {
  {200, "The new subscriptions", object(subscription_fields).many()},
  {404, "The client is not connected"}};
constexpr api_outcome ended[] = {{204, "The subscription has ended"},
                                 {400, "The client has no such subscription"},
                                 {404, "The client is not connected"}};

constexpr api_outcome page[] = {
  {200, "Subscriptions", page_of(subscription_fields)}};
constexpr api_outcome of_client[] = {
  {200, "The client's subscriptions", object(subscription_fields).many()},
  {404, "There is no such client"}};
constexpr api_outcome topic_page[] = {
  {200, "Topic filters", page_of(topic_fields)}};
constexpr api_outcome topic[] = {
  {200, "One row for each node with subscribers", object(topic_fields).many()},
  {404, "No client has subscribed to this filter"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/clients/{clientid}/subscriptions",
   .summary = "List the subscriptions of a client",
   .access = api_access::read,
   .answer = &list_of_client,
   .outcomes = of_client,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/clients/{clientid}/subscribe",
   .summary = "Subscribe on behalf of a connected client",
   .access = api_access::change,
   .answer = &subscribe,
   .outcomes = subscribed,
   .body = &one_new,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/clients/{clientid}/subscribe/bulk",
   .summary = "Subscribe a connected client to several topic filters",
   .access = api_access::change,
   .answer = &subscribe_all,
   .outcomes = all_subscribed,
   .body = &many_new,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/clients/{clientid}/unsubscribe",
   .summary = "End a subscription of a client",
   .access = api_access::change,
   .answer = &unsubscribe,
   .outcomes = ended,
   .body = &one_old,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/clients/{clientid}/unsubscribe/bulk",
   .summary = "End several subscriptions of a client",
   .access = api_access::change,
   .answer = &unsubscribe_all,
   .outcomes = ended,
   .body = &many_old,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/subscriptions",
   .summary = "List subscriptions",
   .access = api_access::read,
   .answer = &list_subscriptions,
   .parameters = subscription_parameters,
   .outcomes = page,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/topics",
   .summary = "List topic filters that have subscribers",
   .access = api_access::read,
   .answer = &list_topics,
   .parameters = topic_parameters,
   .outcomes = topic_page,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/topics/{topic}",
   .summary = "Show a topic filter",
   .access = api_access::read,
   .answer = &show_topic,
   .outcomes = topic,
   .tenants = api_tenancy::by_owner,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
};

} // namespace subscriptions_routes
} // namespace

std::span<const api_call> subscription_calls() {
  return subscriptions_routes::calls;
}

} // namespace troupe::admin
