// Subscriptions, and the topic filters they are for.

#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace subscriptions_routes {

constexpr std::string_view most_rows = "1000000"; ///< that a node may answer

constexpr api_field subscription_fields[] = {
  text("clientid", "Who subscribed").must(),
  text("topic", "Topic filter, $share/… included").must(),
  integer("qos", "At most").must(),
  integer("nl", "No Local"),
  integer("rap", "Retain As Published"),
  integer("rh", "Retain Handling"),
  integer("subscription_identifier", "Of MQTT 5").or_null(),
  boolean("connected", "Whether the client is"),
  text("node", "Where it is"),
  boolean("durable", "Whether messages are kept while it is away"),
};
constexpr api_field topic_fields[] = {
  text("topic", "Topic filter").must(),
  text("node", "Where there are subscribers"),
  integer("subscribers", "That are connected"),
  integer("subscribers_offline", "That are away"),
};

constexpr api_field subscription_parameters[] = {
  page_parameter,
  limit_parameter,
  text("clientid", "Only subscriptions of this client"),
  text("topic", "Only with exactly this filter"),
  text("match_topic", "Only those that get messages of this topic"),
  text("share_group", "Only of this shared group"),
  integer("qos", "Only with this QoS").in(0, 2),
  text("node", "Only of clients on this node"),
  boolean("durable", "Only those whose messages are kept, or not"),
};
constexpr api_field topic_parameters[] = {
  page_parameter, limit_parameter, text("topic", "Only exactly this filter"),
  text("node", "Only filters with subscribers there")};

/// Of subscriptions whose client is away a node is not known.
void complete(json::array& rows) {
  for (auto& row : rows) {
    auto& x = row.as_object();
    const bool here = x.contains("connected") && x.at("connected").as_bool();
    x["durable"] = !here;
  }
}

api_result list_subscriptions(api_server& api, const api_request& request) {
  json::object with{{"limit", most_rows}};
  for (const auto& [name, key] :
       {std::pair{"clientid", "client"}, std::pair{"topic", "topic"},
        std::pair{"match_topic", "match"}})
    if (request.has(name))
      with[key] = request.parameter(name);
  auto all = ask_all(api, request, "subscriptions", std::move(with));
  if (all.failure && all.failure->code == server::exit_failure)
    all.failure.reset(); // no such client: it has none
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
    api.ask(request, "clients show", {{"id", request.parameter("clientid")}});
  if (std::holds_alternative<ctl_failure>(said))
    return from_ctl(std::move(said), "CLIENTID_NOT_FOUND");
  auto& client = std::get<json::value>(said).as_object();
  auto rows = std::move(client.at("subscriptions").as_array());
  const auto node = server::text_in(client, "node");
  for (auto& row : rows)
    if (!node.empty())
      row.as_object()["node"] = node;
  complete(rows);
  return json::value(std::move(rows));
}

node_rows all_topics(api_server& api, const api_request& request,
                     const std::string& filter) {
  json::object with{{"limit", most_rows}};
  if (!filter.empty())
    with["like"] = filter;
  auto all = ask_all(api, request, "topics", std::move(with));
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
    return from_ctl(std::move(*all.failure));
  if (all.rows.empty())
    return api_result::failure(
      404, "TOPIC_NOT_FOUND",
      "nobody has subscribed to "
        + server::printable(request.parameter("topic")));
  return json::value(std::move(all.rows));
}

json::object subscription_in(const json::object& from, const std::string& id) {
  json::object with{{"id", id}};
  for (const auto name : {"topic", "qos", "nl", "rap", "rh"})
    if (from.contains(name))
      with[name] = server::text_in(from, name);
  return with;
}

api_result subscribe(api_server& api, const api_request& request) {
  return from_ctl(api.ask(request, "clients subscribe",
                          subscription_in(request.body.as_object(),
                                          request.parameter("clientid"))),
                  "CLIENTID_NOT_FOUND");
}

api_result subscribe_all(api_server& api, const api_request& request) {
  json::array rows;
  for (const auto& one : request.body.as_array()) {
    auto said =
      api.ask(request, "clients subscribe",
              subscription_in(one.as_object(), request.parameter("clientid")));
    if (std::holds_alternative<ctl_failure>(said))
      return from_ctl(std::move(said), "CLIENTID_NOT_FOUND");
    rows.push_back(std::move(std::get<json::value>(said)));
  }
  return json::value(std::move(rows));
}

api_result end_subscription(api_server& api, const api_request& request,
                            const json::object& which) {
  auto said = api.ask(
    request, "clients unsubscribe",
    {{"id", request.parameter("clientid")}, {"topic", which.at("topic")}});
  if (std::holds_alternative<json::value>(said))
    return api_result::nothing();
  return from_ctl(std::move(said), "CLIENTID_NOT_FOUND");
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
  integer("qos", "0 unless said otherwise").in(0, 2),
  integer("nl", "No Local").in(0, 1),
  integer("rap", "Retain As Published").in(0, 1),
  integer("rh", "Retain Handling").in(0, 2),
};
constexpr api_field old_fields[] = {text("topic", "As it subscribed").must()};
constexpr api_field one_new = object(new_fields);
constexpr api_field many_new = object(new_fields).many();
constexpr api_field one_old = object(old_fields);
constexpr api_field many_old = object(old_fields).many();

constexpr api_outcome subscribed[] = {
  {200, "The client has it", object(subscription_fields)},
  {400, "The filter is wrong, or not allowed"},
  {404, "The client is not connected"}};
constexpr api_outcome all_subscribed[] = {
  {200, "The client has them", object(subscription_fields).many()},
  {404, "The client is not connected"}};
constexpr api_outcome ended[] = {{204, "The client has it no more"},
                                 {400, "It did not have it"},
                                 {404, "The client is not connected"}};

constexpr api_outcome page[] = {
  {200, "Subscriptions", page_of(subscription_fields)}};
constexpr api_outcome of_client[] = {
  {200, "All of them", object(subscription_fields).many()},
  {404, "There is no such client"}};
constexpr api_outcome topic_page[] = {
  {200, "Topic filters", page_of(topic_fields)}};
constexpr api_outcome topic[] = {
  {200, "Where it has subscribers", object(topic_fields).many()},
  {404, "Nobody has subscribed to it"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/clients/{clientid}/subscriptions",
   .summary = "List the subscriptions of a client",
   .access = api_access::read,
   .answer = &list_of_client,
   .outcomes = of_client},
  {.method = api_method::post,
   .path = "/clients/{clientid}/subscribe",
   .summary = "Subscribe for a client that is connected",
   .access = api_access::change,
   .answer = &subscribe,
   .outcomes = subscribed,
   .body = &one_new},
  {.method = api_method::post,
   .path = "/clients/{clientid}/subscribe/bulk",
   .summary = "Likewise to several filters",
   .access = api_access::change,
   .answer = &subscribe_all,
   .outcomes = all_subscribed,
   .body = &many_new},
  {.method = api_method::post,
   .path = "/clients/{clientid}/unsubscribe",
   .summary = "End a subscription of a client",
   .access = api_access::change,
   .answer = &unsubscribe,
   .outcomes = ended,
   .body = &one_old},
  {.method = api_method::post,
   .path = "/clients/{clientid}/unsubscribe/bulk",
   .summary = "Likewise several",
   .access = api_access::change,
   .answer = &unsubscribe_all,
   .outcomes = ended,
   .body = &many_old},
  {.method = api_method::get,
   .path = "/subscriptions",
   .summary = "List subscriptions",
   .access = api_access::read,
   .answer = &list_subscriptions,
   .parameters = subscription_parameters,
   .outcomes = page},
  {.method = api_method::get,
   .path = "/topics",
   .summary = "List topic filters that have subscribers",
   .access = api_access::read,
   .answer = &list_topics,
   .parameters = topic_parameters,
   .outcomes = topic_page},
  {.method = api_method::get,
   .path = "/topics/{topic}",
   .summary = "Show a topic filter",
   .access = api_access::read,
   .answer = &show_topic,
   .outcomes = topic},
};

} // namespace subscriptions_routes
} // namespace

std::span<const api_call> subscription_calls() {
  return subscriptions_routes::calls;
}

} // namespace troupe::admin
