#include "admin/api/v4/routes.hpp"

#include "admin/api/api_path.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

step list_routes(const v4_request&) {
  json::array rows;
  for (const auto& each : all_routes())
    rows.push_back(
      json::object{{"method", to_string(each.method)}, {"path", each.path}});
  return with_data(std::move(rows));
}

constexpr route get_route(std::string_view path, std::string_view v5_path,
                          step (*translate)(const v4_request&)) {
  return {api_method::get, path, v5_path, translate};
}

constexpr std::string_view v5_client = "/clients/{clientid}";
constexpr std::string_view v5_subscribe = "/clients/{clientid}/subscribe";
constexpr std::string_view v5_unsubscribe = "/clients/{clientid}/unsubscribe";
constexpr std::string_view v5_subscriptions =
  "/clients/{clientid}/subscriptions";
constexpr std::string_view v5_users = "/authentication/{id}/users";
constexpr std::string_view v5_user = "/authentication/{id}/users/{user_id}";
constexpr std::string_view v5_acl =
  "/authorization/sources/built_in_database/rows";

constexpr route route_table[] = {
  {api_method::post, "/mqtt/publish", "/publish", &publish},
  {api_method::post, "/mqtt/publish_batch", "/publish/bulk", &publish_batch,
   true},
  {api_method::post, "/mqtt/subscribe", v5_subscribe, &subscribe},
  {api_method::post, "/mqtt/subscribe_batch", v5_subscribe, &subscribe_batch,
   true},
  {api_method::post, "/mqtt/unsubscribe", v5_unsubscribe, &unsubscribe},
  {api_method::post, "/mqtt/unsubscribe_batch", v5_unsubscribe,
   &unsubscribe_batch, true},
  get_route("/clients", "/clients", &list_clients),
  get_route("/clients/{clientid}", v5_client, &find_client),
  get_route("/clients/username/{username}", "/clients", &find_clients_of_user),
  {api_method::del, "/clients/{clientid}", v5_client, &kick_client},
  get_route("/subscriptions", "/subscriptions", &list_subscriptions),
  get_route("/subscriptions/{clientid}", v5_subscriptions, &find_subscriptions),
  get_route("/routes", "/topics", &list_topics),
  get_route("/routes/{topic}", "/topics/{topic}", &find_topic),
  get_route("/banned", "/banned", &list_bans),
  {api_method::post, "/banned", "/banned", &add_ban},
  {api_method::del, "/banned/{as}/{who}", "/banned/{as}/{who}", &delete_ban},
  get_route("/auth_username", v5_users, &list_logins),
  get_route("/auth_username/{username}", v5_user, &find_login),
  {api_method::post, "/auth_username", v5_users, &add_logins, false, true},
  {api_method::put, "/auth_username/{username}", v5_user, &change_login},
  {api_method::del, "/auth_username/{username}", v5_user, &delete_login},
  get_route("/acl/username", v5_acl, &list_acl_rows),
  get_route("/acl/username/{username}", v5_acl, &find_acl_rows),
  {api_method::del, "/acl/username/{username}/topic/{topic}", v5_acl,
   &delete_acl_rows},
  get_route("/auth_clientid", v5_users, &list_logins),
  get_route("/auth_clientid/{clientid}", v5_user, &find_login),
  {api_method::post, "/auth_clientid", v5_users, &add_logins, false, true},
  {api_method::put, "/auth_clientid/{clientid}", v5_user, &change_login},
  {api_method::del, "/auth_clientid/{clientid}", v5_user, &delete_login},
  get_route("/acl/clientid", v5_acl, &list_acl_rows),
  get_route("/acl/clientid/{clientid}", v5_acl, &find_acl_rows),
  {api_method::del, "/acl/clientid/{clientid}/topic/{topic}", v5_acl,
   &delete_acl_rows},
  get_route("/acl/$all", v5_acl, &list_acl_rows),
  {api_method::del, "/acl/$all/topic/{topic}", v5_acl, &delete_acl_rows},
  {api_method::post, "/acl", v5_acl, &add_acl_rows, false, true},
  get_route("/nodes", "/nodes", &show_nodes),
  get_route("/nodes/{node}", "/nodes/{node}", &show_nodes),
  get_route("/brokers", "/nodes", &show_brokers),
  get_route("/brokers/{node}", "/nodes/{node}", &show_brokers),
  get_route("/stats", "/stats", &show_stats),
  get_route("/metrics", "/metrics", &show_metrics),
  get_route("/nodes/{node}/stats", "/nodes/{node}/stats", &show_stats),
  get_route("/nodes/{node}/metrics", "/nodes/{node}/metrics", &show_metrics),
  get_route("/nodes/{node}/clients", "/clients", &list_clients),
  get_route("/nodes/{node}/clients/{clientid}", v5_client, &find_client),
  get_route("/nodes/{node}/clients/username/{username}", "/clients",
            &find_clients_of_user),
  get_route("/nodes/{node}/subscriptions", "/subscriptions",
            &list_subscriptions),
  get_route("/nodes/{node}/subscriptions/{clientid}", v5_subscriptions,
            &find_subscriptions),
  get_route("/emqx_prometheus", "/prometheus/stats", &show_prometheus),
  get_route("/monitor/current_metrics", "/monitor_current", &show_rates),
  get_route("/resources", "/connectors", &list_resources),
  get_route("/rules", "/rules", &list_rules),
  get_route("/", "/whoami", &list_routes),
};

constexpr std::string_view use_users =
  "use /api/v5/authentication/password_based:built_in_database/users";
constexpr std::string_view use_limits =
  "limit rates in the settings of a listener, with /api/v5/listeners";
constexpr std::string_view use_configuration =
  "Troupe has no plugins or modules, and /api/v5/configs shows its settings";

/// The advice for the other routes of EMQX 4, by the segment that names them.
constexpr std::pair<std::string_view, std::string_view> replacements[] = {
  {"acl-cache", "use /api/v5/authorization/cache"},
  {"acl_cache", "use /api/v5/clients/{clientid}/authorization/cache"},
  {"actions", "use /api/v5/actions"},
  {"alarms", "use /api/v5/alarms"},
  {"apps", "use /api/v5/api_key"},
  {"auth", "use /api/v5/login"},
  {"change_pwd", "use /api/v5/users/{username}/change_pwd"},
  {"data", "use /api/v5/backups"},
  {"keepalive", "set mqtt.server_keepalive in the configuration"},
  {"listeners", "use /api/v5/listeners"},
  {"modules", use_configuration},
  {"plugins", use_configuration},
  {"quota", use_limits},
  {"ratelimit", use_limits},
  {"resource_status", "use /api/v5/connectors"},
  {"resource_types", "use /api/v5/connector_types"},
  {"resources", "use /api/v5/connectors"},
  {"rule_events", "use /api/v5/rule_events"},
  {"rules", "use /api/v5/rules"},
  {"sasl", use_users},
  {"slow_subscriptions", "use /api/v5/troubles"},
  {"topic-metrics", "troupe ctl top shows the busiest topics"},
  {"trace", "use /api/v5/trace"},
  {"users", "use /api/v5/users"},
};

/// EMQX 4 ignores repeated slashes, so programs get away with `/api/v4//nodes`.
std::vector<std::string_view> filled_segments(std::string_view path) {
  auto segments = segments_of(path);
  std::erase(segments, std::string_view{});
  return segments;
}

api_result malformed(std::string message) {
  return result_of({result_code::bad_parameter, std::move(message), 400});
}

api_result badly_encoded(std::string_view part) {
  return malformed(server::printable(server::shortened(part, 64))
                   + " is not correctly percent-encoded: it has to be UTF-8 "
                     "without NUL, with each special byte written as % and "
                     "two hexadecimal digits");
}

std::optional<api_result> read_json(const route& to, v4_request& request) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  const std::size_t skipped =
    request.body.starts_with(byte_order_mark) ? byte_order_mark.size() : 0;
  request.body.remove_prefix(skipped);
  if (request.body.empty() && !to.is_batch)
    return std::nullopt;
  boost::system::error_code error;
  json::parse_options options;
  options.max_depth = 128; // A payload may be a document of any shape.
  json::parser parser(json::storage_ptr{}, options);
  const auto read =
    parser.write(request.body.data(), request.body.size(), error);
  if (error)
    return malformed("the body is not valid JSON: " + error.message()
                     + " at byte " + std::to_string(skipped + read));
  auto parsed = parser.release();
  if ((to.is_batch || to.may_be_batch) && parsed.is_array())
    request.items = std::move(parsed.get_array());
  else if (!to.is_batch && parsed.is_object())
    request.fields = std::move(parsed.get_object());
  else
    return bad_parameter(to.is_batch ? "the body has to be an array of objects"
                                     : "the body has to be an object");
  return std::nullopt;
}

} // namespace

std::span<const route> all_routes() { return route_table; }

const route* find_route(std::string_view method, std::string_view path) {
  const auto asked = filled_segments(path);
  for (const auto& each : route_table) {
    if (to_string(each.method) != (method == "HEAD" ? "GET" : method))
      continue;
    const auto declared = segments_of(each.path);
    if (std::equal(asked.begin(), asked.end(), declared.begin(), declared.end(),
                   [](std::string_view given, std::string_view wanted) {
                     return wanted.starts_with('{') || given == wanted;
                   }))
      return &each;
  }
  return nullptr;
}

api_result no_such_route(std::string_view method, std::string_view path) {
  const auto segments = filled_segments(path);
  std::string_view subject = segments.empty() ? "" : segments[0];
  if (segments.size() > 2 && (subject == "nodes" || subject == "clients"))
    subject = segments[2];
  std::string_view advice = "GET /api/v4 lists the routes that it has, and "
                            "GET /api/v5/openapi.json those of the current API";
  for (const auto& replacement : replacements)
    if (replacement.first == subject)
      advice = replacement.second;
  const auto asked =
    std::string{method}.append(" ").append(base_path).append(path);
  return result_of({result_code::other,
                    "Troupe has no route "
                      + server::printable(server::shortened(asked, 200)) + "; "
                      + std::string{advice},
                    404});
}

std::variant<v4_request, api_result> read_request(const route& to,
                                                  std::string_view path,
                                                  std::string_view query,
                                                  std::string_view body) {
  v4_request request{.route = to.path};
  const auto asked = filled_segments(path);
  const auto declared = segments_of(to.path);
  for (std::size_t i = 0; i < declared.size(); ++i) {
    if (!declared[i].starts_with('{'))
      continue;
    const auto value = decode_url(asked.at(i), false);
    if (!value)
      return badly_encoded(asked[i]);
    request.path[declared[i].substr(1, declared[i].size() - 2)] = *value;
  }
  if (to.method == api_method::post || to.method == api_method::put) {
    request.body = body;
    if (auto refusal = read_json(to, request))
      return std::move(*refusal);
  }
  json::object parameters;
  while (!query.empty()) {
    const auto pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
    const auto raw_name = pair.substr(0, pair.find('='));
    const auto name = decode_url(raw_name, true);
    const auto value =
      decode_url(pair.substr(std::min(pair.size(), raw_name.size() + 1)), true);
    if (!name || !value)
      return badly_encoded(pair);
    parameters.emplace(*name, *value); // The first of a repeated one counts.
  }
  for (const auto& parameter : parameters)
    request.fields[parameter.key()] = parameter.value();
  return request;
}

} // namespace troupe::admin::v4
