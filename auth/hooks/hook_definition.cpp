#include "auth/hooks/hook_definition.hpp"

#include "auth/client_attributes.hpp"
#include "net/drivers/url.hpp"

#include <boost/json/value.hpp>

#include <algorithm>

namespace troupe::auth::hooks {

namespace drivers = net::drivers;

namespace {

constexpr auto declared_hook_settings = drivers::joined(
  std::to_array<drivers::setting>({
    {"name", drivers::setting::kind::text, "The name of the hook server.", "",
     true},
    {"url", drivers::setting::kind::text,
     "The address of the hook server, such as http://127.0.0.1:9000.", "",
     true},
    {"enable", drivers::setting::kind::boolean, "Whether the server is called.",
     "true"},
    drivers::timeout_setting("request_timeout",
                             "How long connecting, and each call, may take.",
                             R"("5s")"),
    {"failed_action", drivers::setting::kind::text,
     "After a failure, deny refuses the request, and ignore goes on without "
     "the server.",
     R"("deny")", false, "deny|ignore"},
    {"position", drivers::setting::kind::text,
     "Its place among the authenticators and the ACL sources.", R"("last")",
     false, "first|before_acl_file|last"},
    {"check_wills", drivers::setting::kind::boolean,
     "Whether message.publish gets Wills.", "true"},
    // The next three have their defaults in `hook_settings`, because older
    // nodes refuse a stored definition with a name that they do not know.
    {"allow_lower_qos", drivers::setting::kind::boolean,
     "Whether the server may lower the QoS of a message. Default: false."},
    {"outage_timeout", drivers::setting::kind::duration,
     "How long messages wait for a server that is away. Default: 5m."},
    // It once had no effect, so no value is refused.
    {"pool_size", drivers::setting::kind::any,
     "The connections of each node, from 1 to 64. Default: 8."},
    {"inflight_max", drivers::setting::kind::integer,
     "The number of calls that each node has open at once.", "256", false, "",
     1, 10'000},
    {"queue_max", drivers::setting::kind::integer,
     "The most decisions, and the most notifications, that wait on each node.",
     "50000", false, "", 1, 10'000'000},
  }),
  drivers::tls_settings, drivers::ignored("auto_reconnect", "socket_options"),
  // An answer of the API has these, and may be sent back.
  drivers::ignored("status", "status_reason", "protocol", "hooks", "metrics",
                   "node_status", "node_metrics", "node_error"));

} // namespace

hook_address address_of(const boost::json::object& checked) {
  const auto url = drivers::parse_url(drivers::text_of(checked, "url"), "url");
  if (url.path.size() > 1 || !url.query.empty())
    throw drivers::bad_setting{"url: must end after the port"};
  if (!url.https && drivers::boolean_of(checked, "ssl.enable"))
    throw drivers::bad_setting{
      "url: must begin with https://, because the settings of ssl ask for TLS"};
  return {url.server, drivers::tls_options_of(checked, url.https)};
}

base::result<boost::json::object>
validate_hook_server(const boost::json::object& definition) try {
  auto checked = drivers::checked(definition, declared_hook_settings);
  if (!client_attributes::is_name(drivers::text_of(checked, "name")))
    throw drivers::bad_setting{
      "name: must have 1 to 64 letters, digits, _ and -"};
  address_of(checked);
  return checked;
} catch (const std::exception& wrong) {
  return base::error{base::error_kind::invalid, wrong.what()};
}

hook_settings::hook_settings(const boost::json::object& checked)
  : definition(checked),
    name(drivers::text_of(checked, "name")),
    url(drivers::text_of(checked, "url")),
    request_timeout(drivers::duration_of(checked, "request_timeout")),
    inflight_max(drivers::integer_of(checked, "inflight_max")),
    queue_max(drivers::integer_of(checked, "queue_max")),
    ignores_failures(drivers::text_of(checked, "failed_action") == "ignore"),
    checks_wills(drivers::boolean_of(checked, "check_wills")),
    may_lower_qos(drivers::boolean_of(checked, "allow_lower_qos")) {
  if (checked.contains("outage_timeout"))
    outage_timeout = drivers::duration_of(checked, "outage_timeout");
  if (const auto* size = checked.if_contains("pool_size");
      size != nullptr && size->is_int64())
    pool_size = std::clamp<std::int64_t>(size->get_int64(), 1, 64);
  const auto place = drivers::text_of(checked, "position");
  if (place == "first")
    position = hook_position::first;
  else if (place == "before_acl_file")
    position = hook_position::before_acl_file;
}

} // namespace troupe::auth::hooks
