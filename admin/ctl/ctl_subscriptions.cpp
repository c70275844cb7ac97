#include "admin/ctl/ctl_subscriptions.hpp"

#include "actors/operations/operations.hpp"
#include "admin/ctl/ctl_clients.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_nodes.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {

using subscriptions_found = actors::operations::subscriptions_found;
using whose = actors::operations::whose;

whose asked_for(const json::object& with) {
  return with.contains("live") ? whose::live : whose::all;
}

json::array rows_of(const subscriptions_found& all) {
  json::array rows;
  rows.reserve(all.rows.size());
  for (const auto& x : all.rows) {
    const auto& how = x.what.options;
    const auto& share = x.what.share_name;
    rows.push_back(json::object{
      {"clientid", x.client_id},
      {"topic", share.empty()
                  ? x.what.filter
                  : (share == "$exclusive" ? share : "$share/" + share) + '/'
                      + x.what.filter},
      {"qos", static_cast<int>(how.maximum_qos)},
      {"nl", how.no_local ? 1 : 0},
      {"rap", how.retain_as_published ? 1 : 0},
      {"rh", static_cast<int>(how.handling)},
      {"subscription_identifier", x.what.identifier == 0
                                    ? json::value(nullptr)
                                    : json::value(x.what.identifier)},
      {"connected", x.connected}});
  }
  return rows;
}

/// A filter without `$share/NAME/` before it.
std::string_view plain(std::string_view filter) {
  const auto parsed = protocol::parse_subscription_filter(filter);
  return parsed ? parsed.value().filter : filter;
}

} // namespace

json::array subscriptions_of(actors::node& of, const std::string& client_id) {
  return rows_of(
    actors::operations(of).subscriptions(client_id, {}, 1'000'000));
}

server::table print_subscription_rows(const json::array& from, bool of_nodes) {
  server::table rows({"client", "topic filter", "qos", "no local",
                      "retain as published", "retain handling", "identifier",
                      "connected", of_nodes ? "node" : ""});
  for (const auto& one : from) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "clientid"), server::text_in(x, "topic"),
              server::text_in(x, "qos"), server::text_in(x, "nl"),
              server::text_in(x, "rap"), server::text_in(x, "rh"),
              server::text_in(x, "subscription_identifier"),
              x.at("connected").as_bool() ? "yes" : "no",
              x.at("connected").as_bool() ? server::text_in(x, "node") : ""});
  }
  return rows;
}

ctl_answer subscriptions(actors::node& of, const json::object& with) {
  std::size_t limit = 0;
  if (auto wrong = read_limit(with, limit))
    return *wrong;
  const auto client = server::text_in(with, "client");
  const auto topic = server::text_in(with, "topic");
  const auto match = server::text_in(with, "match");
  if (!topic.empty() && !protocol::parse_subscription_filter(topic))
    return ctl_failure{server::exit_usage, '"' + server::printable(topic)
                                             + "\" is no topic filter"};
  if (!match.empty() && !protocol::is_valid_topic_name(match))
    return ctl_failure{server::exit_usage,
                       '"' + server::printable(match)
                         + "\" is no topic name: it may have no + "
                           "and no #, and is not empty"};
  actors::operations ask(of);
  if (!client.empty() && !ask.client(client) && !ask.offline(client))
    return ctl_failure{server::exit_failure,
                       "no client \"" + server::printable(client)
                         + "\" is connected, and no session of it is kept"};
  const auto all = ask.subscriptions(
    client,
    [&](std::string_view filter) {
      return (topic.empty() || filter == topic)
             && (match.empty() || protocol::matches(plain(filter), match));
    },
    limit, asked_for(with));
  return list_answer(rows_of(all), all.all, limit);
}

std::string print_subscriptions(const json::value& answer) {
  return print_list(
    print_subscription_rows(answer.at("data").as_array(), has_nodes(answer)),
    answer);
}

// ---- topics ----------------------------------------------------------------

ctl_answer topics(actors::node& of, const json::object& with) {
  std::size_t limit = 0;
  if (auto wrong = read_limit(with, limit))
    return *wrong;
  const auto all = actors::operations(of).filters(server::text_in(with, "like"),
                                                  limit, asked_for(with));
  json::array rows;
  for (const auto& x : all.rows)
    rows.push_back(json::object{{"topic", x.filter},
                                {"node", of.options().name},
                                {"subscribers", x.connected},
                                {"subscribers_offline", x.offline}});
  return list_answer(std::move(rows), all.all, limit);
}

std::string print_topics(const json::value& answer) {
  const bool of_nodes = has_nodes(answer);
  server::table rows(
    {"topic filter", "subscribers", "of them away", of_nodes ? "node" : ""});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& x = one.as_object();
    const auto away = server::number_in(x, "subscribers_offline");
    rows.add({server::text_in(x, "topic"),
              std::to_string(server::number_in(x, "subscribers") + away),
              std::to_string(away),
              of_nodes ? server::text_in(x, "node") : ""});
  }
  return print_list(rows, answer);
}

} // namespace troupe::admin
