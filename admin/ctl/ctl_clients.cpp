#include "admin/ctl/ctl_clients.hpp"

#include "admin/ctl/ctl_lists.hpp"
#include "admin/ctl/ctl_nodes.hpp"
#include "admin/ctl/ctl_subscriptions.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

std::string print_clients(const json::value& answer) {
  server::table rows({"client", "user", "peer", "listener", "version",
                      "connected", "subscriptions", "in flight", "queued",
                      "received", "sent", has_nodes(answer) ? "node" : ""});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& x = one.as_object();
    const auto address = server::text_in(x, "ip_address");
    const bool has_more = x.contains("mqueue_len_is_least")
                          && x.at("mqueue_len_is_least").as_bool();
    rows.add({server::text_in(x, "clientid"), server::text_in(x, "username"),
              address.empty() ? "" : address + ':' + server::text_in(x, "port"),
              server::text_in(x, "listener"), server::text_in(x, "protocol"),
              server::print_duration(server::number_in(x, "connected_for")),
              server::text_in(x, "subscriptions_cnt"),
              server::text_in(x, "inflight_cnt"),
              server::text_in(x, "mqueue_len") + (has_more ? "+" : ""),
              server::text_in(x, "recv_msg"), server::text_in(x, "send_msg"),
              server::text_in(x, "node")});
  }
  return print_list(rows, answer);
}

std::string print_client(const json::value& answer) {
  const auto& x = answer.as_object();
  server::table rows({"client", server::text_in(x, "clientid")});
  for (const auto& one : x) {
    const std::string key{one.key()};
    if (key == "clientid" || key == "subscriptions"
        || key == "mqueue_len_is_least" || one.value().is_null())
      continue;
    auto text = server::text_in(x, key);
    if (key == "mqueue_len" && x.contains("mqueue_len_is_least")
        && x.at("mqueue_len_is_least").as_bool())
      text = "at least " + text;
    if (key == "expires_in" || key == "connected_for")
      text = server::print_duration(server::number_in(x, key));
    rows.add({key, std::move(text)});
  }
  auto text = rows.text();
  if (const auto& its = x.at("subscriptions"); !its.as_array().empty())
    text += '\n' + print_subscription_rows(its.as_array()).text();
  return text;
}

std::string print_disconnected(const json::value& answer) {
  const auto& x = answer.as_object();
  const auto name =
    "client \"" + server::printable(server::text_in(x, "clientid")) + '"';
  const bool discarded = x.contains("discarded") && x.at("discarded").as_bool();
  if (!x.at("kicked").as_bool())
    return "the session of " + name + " was ended\n";
  return name + " was disconnected"
         + (discarded ? ", and its session ended\n" : "\n");
}

std::string print_subscribed(const json::value& answer) {
  const auto& x = answer.as_object();
  return "client \"" + server::printable(server::text_in(x, "clientid"))
         + (x.contains("ended") ? "\" is unsubscribed from \""
                                : "\" is subscribed to \"")
         + server::printable(server::text_in(x, "topic")) + "\"\n";
}

} // namespace troupe::admin
