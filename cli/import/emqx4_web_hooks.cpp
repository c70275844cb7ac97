#include "cli/import/emqx4_web_hooks.hpp"

#include "base/result.hpp"
#include "cli/import/emqx4_backends.hpp"
#include "cli/import/emqx_backends.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/json/parse.hpp>

namespace troupe::cli {

namespace {

/// A missing column would be the text `undefined`, where EMQX 4 has null.
std::string column_or_null(const std::string& column, const char* alias) {
  return "coalesce(" + column + ", json_decode('null')) AS " + alias;
}

/// @param prefix  of the columns that name the publisher
std::string message_fields(const std::string& prefix,
                           const std::string& encoding) {
  return prefix + "clientid AS from_client_id, "
         + column_or_null(prefix + "username", "from_username")
         + ", topic, qos, flags.retain AS retain, "
         + (encoding == "plain" ? "payload"
                                : encoding + "_encode(payload) AS payload")
         + ", publish_received_at AS ts";
}

/// @param hook    such as `client_connected`
/// @param filter  empty for all topics
base::result<std::string> hook_sql(const std::string& hook,
                                   const std::string& filter,
                                   const std::string& encoding) {
  const auto refused = [](std::string why) {
    return base::error{base::error_kind::invalid, std::move(why)};
  };
  const auto select = "SELECT '" + hook + "' AS action, node, ";
  const auto client = "clientid, " + column_or_null("username", "username");
  const auto event = " FROM \"$events/"
                     + boost::algorithm::replace_first_copy(hook, "_", "/")
                     + '"';
  const auto matches =
    "topic =~ '" + boost::algorithm::replace_all_copy(filter, "'", "''") + '\'';
  const auto login =
    select + client + ", peerhost AS ipaddress, keepalive, proto_ver";
  const auto and_matches = filter.empty() ? "" : " AND " + matches;
  if (hook == "client_connect")
    return login + R"( FROM "$events/client/connack")";
  if (hook == "client_connack")
    return login + ", reason_code AS conn_ack" + event;
  if (hook == "client_connected")
    return login + ", connected_at" + event;
  if (hook == "client_subscribe")
    return select + client + ", topic, opts" + event
           + " WHERE reason_code <> 'not_authorized'" + and_matches;
  if (hook == "session_subscribed")
    return select + client + ", topic, map_put('is_new', is_new, opts) AS opts"
           + R"( FROM "$events/client/subscribe" WHERE reason_code = 'success')"
           + and_matches;
  if (hook == "client_unsubscribe")
    return select + client + ", topic, opts" + event
           + (filter.empty() ? "" : " WHERE " + matches);
  if (hook == "session_terminated") // EMQX 4 has other hooks for these reasons.
    return select + client + ", reason" + event
           + " WHERE reason NOT IN ('discarded', 'takenover')";
  if (hook == "client_disconnected")
    return select + client
           + ", CASE reason WHEN 'takenover' THEN 'takeovered' ELSE reason END "
             "AS reason, connected_at, disconnected_at"
           + event;
  if (hook == "session_unsubscribed")
    return select + client + ", topic" + event
           + (filter.empty() ? "" : " WHERE " + matches);
  if (hook != "message_publish" && hook != "message_delivered"
      && hook != "message_acked")
    return refused("EMQX 4 has no such web hook");
  if (encoding != "plain" && encoding != "base64" && encoding != "base62")
    return refused("the payload can only be sent as plain, base64 or base62");
  if (filter.starts_with("$SYS/"))
    return refused("EMQX 4 does not call it for $SYS either");
  if (hook != "message_publish")
    return select + client + ", " + message_fields("from_", encoding) + event
           + " WHERE " + (filter.empty() ? "NOT (topic =~ '$SYS/#')" : matches);
  if (filter.find('"') != std::string::npos || filter.starts_with("$events/")
      || filter.starts_with("$bridges/"))
    return refused("its topic has another meaning in a rule");
  return select + message_fields("", encoding) + " FROM \""
         + (filter.empty() ? "#" : filter) + '"';
}

/// @param entry  such as `client.connected.1 = {"action": "on_…"}`
base::result<std::string> sql_of_hook(const emqx4_conf::entry& entry,
                                      const std::string& encoding) {
  auto hook = entry.name.substr(0, entry.name.rfind('.'));
  std::replace(hook.begin(), hook.end(), '.', '_');
  boost::json::error_code error;
  const auto parsed = boost::json::parse(entry.value->text, error);
  const auto* fields = parsed.if_object();
  if (fields == nullptr
      || net::drivers::text_of(*fields, "action") != "on_" + hook
      || (fields->contains("topic")
          && net::drivers::text_of(*fields, "topic").empty()))
    return base::error{base::error_kind::invalid,
                       R"(its value must be {"action": "on_)" + hook
                         + R"("}, optionally with a "topic")"};
  return hook_sql(hook, net::drivers::text_of(*fields, "topic"), encoding);
}

hocon_value hook_connector(emqx4_conf& conf, const hocon_value& url) {
  auto connector = object_from(url);
  connector.merge("url", url);
  put_emqx4_headers(conf.take_rest("web.hook.headers."), connector);
  put_at(connector, {"headers", "content-type"},
         text_from(url, "application/json"));
  if (url.text.starts_with("https://"))
    take_emqx4_tls(conf, "web.hook.", connector);
  return connector;
}

} // namespace

void convert_emqx4_web_hooks(import_draft& into, emqx4_conf& conf,
                             hocon_value& root) {
  // The second names are those of releases before 4.3.
  const auto* url = conf.take_any({"web.hook.url", "web.hook.api.url"});
  const auto encoding =
    text_or(conf.take_any({"web.hook.body.encoding_of_payload_field",
                           "web.hook.encode_payload"}),
            "plain");
  bool has_rule = false;
  for (const auto& entry : conf.take_rest("web.hook.rule.")) {
    const auto sql = sql_of_hook(entry, encoding);
    if (!sql || url == nullptr) {
      into.leave_out(
        place_of(*entry.value),
        "the web hook " + entry.name + " is left out: "
          + (sql ? "web.hook.url is missing" : sql.error().message));
      continue;
    }
    auto rule = object_from(*entry.value);
    rule.merge("sql", text_from(rule, *sql));
    rule.merge("actions", list_from(rule, {text_from(rule, "http:web_hook")}));
    has_rule = true;
    put_at(
      root,
      {"rule_engine", "rules",
       "web_hook_" + boost::algorithm::replace_all_copy(entry.name, ".", "_")},
      std::move(rule));
  }
  if (url != nullptr && !conf.has_file_with("web.hook."))
    into.leave_out(place_of(*url),
                   "only the web hooks in variables are known; add "
                   "etc/plugins/emqx_web_hook.conf to the command");
  if (url != nullptr && has_rule) {
    auto connector = hook_connector(conf, *url);
    note_tls_verification(into, connector);
    put_at(root, {"connectors", "http", "web_hook"}, std::move(connector));
    auto action = object_from(*url);
    action.merge("connector", text_from(*url, "web_hook"));
    put_at(action, {"parameters", "method"}, text_from(*url, "post"));
    put_at(action, {"parameters", "body"}, text_from(*url, "${.}"));
    put_at(root, {"actions", "http", "web_hook"}, std::move(action));
    into.leave_out(place_of(*url),
                   "the web hooks are rules here, which run from the first "
                   "start. Unlike EMQX 4, they repeat a request until the "
                   "service accepts it");
  }
  conf.take_rest("web.hook.");
}

} // namespace troupe::cli
