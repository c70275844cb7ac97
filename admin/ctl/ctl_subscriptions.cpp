#include "admin/ctl/ctl_subscriptions.hpp"

#include "admin/ctl/ctl_clients.hpp"
#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_nodes.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace json = boost::json;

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

std::string print_subscriptions(const json::value& answer) {
  return print_list(
    print_subscription_rows(answer.at("data").as_array(), has_nodes(answer)),
    answer);
}

// ---- topics ----------------------------------------------------------------

std::string print_topics(const json::value& answer) {
  const bool of_nodes = has_nodes(answer);
  server::table rows(
    {"topic filter", "subscribers", "of them offline", of_nodes ? "node" : ""});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& x = one.as_object();
    const auto away = server::number_in(x, "subscribers_offline");
    const std::string about = x.contains("estimated") ? "~" : "";
    rows.add(
      {server::text_in(x, "topic"),
       about + std::to_string(server::number_in(x, "subscribers") + away),
       about + std::to_string(away),
       of_nodes ? server::text_in(x, "node") : ""});
  }
  return print_list(rows, answer);
}

} // namespace troupe::admin
