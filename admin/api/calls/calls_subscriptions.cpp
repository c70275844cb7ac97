// Subscriptions, and the topic filters they are for.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/calls/client_lookup.hpp"
#include "admin/api/tenant_topics.hpp"
#include "admin/operations/clients.hpp"
#include "admin/operations/subscriptions.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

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
  boolean("durable", "Whether messages are stored while the client is offline"),
};
constexpr api_field topic_fields[] = {
  text("topic", "Topic filter").must(),
  text("node", "A node with subscribers"),
  integer("subscribers", "The number of connected subscribers"),
  integer("subscribers_offline", "The number of offline subscribers"),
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
};
constexpr api_field topic_parameters[] = {
  page_parameter, limit_parameter,
  text("topic", "Only this exact topic filter"),
  text("node", "Only topic filters with subscribers on this node")};

/// Of subscriptions whose client is away a node is not known.
void complete(json::array& rows) {
  for (auto& row : rows) {
    auto& x = row.as_object();
    const bool here = x.contains("connected") && x.at("connected").as_bool();
    x["durable"] = !here;
  }
}

api_result list_subscriptions(api_server& api, const api_request& request) {
  auto all = ask_all(
    api, request,
    ops::list_subscriptions{
      .client = request.parameter("clientid"),
      .topic = mounted_filter(request.who, request.parameter("topic")),
      .match = mounted_topic(request.who, request.parameter("match_topic")),
      .limit = list_rows_max,
      .tenant = request.who.tenant});
  if (all.failure && all.failure->kind == base::error_kind::not_found)
    all.failure.reset(); // no such client: it has none
  unmount_filters(request.who, all.rows);
  complete(all.rows);
  const auto drop = [&](auto&& wrong) {
    all.rows.erase(std::remove_if(all.rows.begin(), all.rows.end(),
                                  [&](const json::value& x) {
                                    return wrong(x.as_object());
                                  }),
                   all.rows.end());
  };
  for (const auto name : {"qos", "node", "durable"})
    if (request.has(name))
      drop([&](const json::object& x) {
        return server::text_in(x, name) != request.parameter(name);
      });
  if (request.has("share_group"))
    drop([&, group = "$share/" + request.parameter("share_group")
                     + '/'](const json::object& x) {
      return !server::text_in(x, "topic").starts_with(group);
    });
  return page_of_all(std::move(all), request);
}

api_result list_of_client(api_server& api, const api_request& request) {
  auto said =
    api.run(request, client_lookup(api.node(), request.parameter("clientid"),
                                   request.who.tenant));
  if (!said)
    return to_api(said.error(), "CLIENTID_NOT_FOUND");
  auto& client = said->as_object();
  auto rows = std::move(client.at("subscriptions").as_array());
  unmount_filters(request.who, rows);
  const auto node = server::text_in(client, "node");
  for (auto& row : rows)
    if (!node.empty())
      row.as_object()["node"] = node;
  complete(rows);
  return json::value(std::move(rows));
}

node_rows all_topics(api_server& api, const api_request& request,
                     const std::string& filter) {
  auto all =
    ask_all(api, request,
            ops::list_topics{.like = mounted_filter(request.who, filter),
                             .limit = list_rows_max,
                             .tenant = request.who.tenant});
  unmount_filters(request.who, all.rows);
  if (!filter.empty())
    all.rows.erase(
      std::remove_if(all.rows.begin(), all.rows.end(),
                     [&](const json::value& x) {
                       return server::text_in(x.as_object(), "topic") != filter;
                     }),
      all.rows.end());
  return all;
}

api_result list_topics(api_server& api, const api_request& request) {
  auto all = all_topics(api, request, request.parameter("topic"));
  if (const auto& node = request.parameter("node"); !node.empty())
    all.rows.erase(
      std::remove_if(all.rows.begin(), all.rows.end(),
                     [&](const json::value& x) {
                       return server::text_in(x.as_object(), "node") != node;
                     }),
      all.rows.end());
  return page_of_all(std::move(all), request);
}

api_result show_topic(api_server& api, const api_request& request) {
  auto all = all_topics(api, request, request.parameter("topic"));
  if (all.failure)
    return to_api(*all.failure);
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
