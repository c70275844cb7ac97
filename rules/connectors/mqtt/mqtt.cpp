// The type `mqtt`: another broker, both ways.
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/mqtt/mqtt_publisher.hpp"
#include "rules/connectors/mqtt/mqtt_source.hpp"

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto connector_settings = joined(
  std::to_array<setting>({
    {"server", kind::text, "Host and port (1883, with TLS 8883).", {}, true},
    {"proto_ver", kind::text, "MQTT 5.0, 3.1.1 or 3.1.", R"("v5")", false,
     "v5|v4|v3"},
    {"username", kind::text, "The user name at the other broker."},
    {"password", kind::secret, "The password of that user."},
    {"clientid_prefix", kind::text,
     "The prefix of each client identifier. Brokers with equal sources need "
     "different prefixes.",
     R"("troupe")"},
    {"origin", kind::text,
     "Marks what actions send, for no_local of sources. Without it a source "
     "recognizes what any action of this cluster has sent."},
    {"bridge_mode", kind::boolean,
     "Tell a broker of MQTT 3 that this is a bridge.", "false"},
    {.name = "max_inflight",
     .type = kind::integer,
     .help = "Messages of a connection that may be unacknowledged.",
     .otherwise = "500",
     .least = 1,
     .most = 10'000},
    {.name = "max_packet_size",
     .type = kind::integer,
     .help = "Larger packets become dead letters. With MQTT 5 the other broker "
             "may set a lower limit.",
     .otherwise = "268435455",
     .least = 16,
     .most = 268'435'455},
    {.name = "keepalive",
     .type = kind::duration,
     .help = "The Keep Alive of MQTT.",
     .otherwise = R"("60s")",
     .least = 1'000,
     .most = 65'535'000},
    timeout_setting("connect_timeout", "How long connecting may take.",
                    R"("15s")"),
    timeout_setting(
      "request_timeout",
      "After this time without an answer the connection is made again.",
      R"("30s")"),
  }),
  tls_settings,
  ignored("clean_start", "retry_interval", "reconnect_interval", "mode",
          "static_clientids"));

protocol::protocol_version version_named(std::string_view name) {
  using version = protocol::protocol_version;
  return name == "v3"   ? version::mqtt_3_1
         : name == "v4" ? version::mqtt_3_1_1
                        : version::mqtt_5_0;
}

class mqtt_connector final : public connector {
public:
  explicit mqtt_connector(const json::object& checked)
    : options_{mqtt_options_of(checked)} {
    if (options_.clientid_prefix.size() > 200)
      throw bad_setting{"clientid_prefix: must have at most 200 bytes"};
    if (!options_.is_5() && options_.username.empty()
        && !options_.password.empty())
      throw bad_setting{"username: is needed with a password before MQTT 5"};
    if (!options_.password.empty())
      options_.gate = login_gate{"mqtt", options_.server.text(),
                                 options_.username, options_.password};
  }

  std::unique_ptr<connection> open() const override {
    return open_mqtt_publisher(options_);
  }

  std::unique_ptr<action> make_action(const json::object& parameters,
                                      std::size_t) const override {
    return make_mqtt_action(options_, parameters);
  }

  std::unique_ptr<source> make_source(const json::object& parameters,
                                      std::string_view name) const override {
    return make_mqtt_source(options_, parameters, name);
  }

private:
  mqtt_options options_;
};

} // namespace

mqtt_options mqtt_options_of(const json::object& checked) {
  auto server = text_of(checked, "server");
  const auto tls = tls_options_of(checked, server.starts_with("mqtts://"));
  if (server.starts_with("mqtt://") || server.starts_with("mqtts://"))
    server.erase(0, server.find("//") + 2);
  return {.server = parse_endpoint(server, tls.enable ? 8883 : 1883, "server"),
          .tls = tls,
          .version = version_named(text_of(checked, "proto_ver")),
          .bridge_mode = boolean_of(checked, "bridge_mode"),
          .clientid_prefix = text_of(checked, "clientid_prefix"),
          .origin = text_of(checked, "origin"),
          .username = text_of(checked, "username"),
          .password = secret_of(checked, "password"),
          .keep_alive = std::chrono::ceil<std::chrono::seconds>(
            duration_of(checked, "keepalive")),
          .connect_timeout = duration_of(checked, "connect_timeout"),
          .request_timeout = duration_of(checked, "request_timeout"),
          .max_inflight =
            static_cast<std::uint16_t>(integer_of(checked, "max_inflight")),
          .max_packet_size =
            static_cast<std::size_t>(integer_of(checked, "max_packet_size"))};
}

connector_type mqtt_type() {
  return {"mqtt",
          "MQTT",
          connector_settings,
          mqtt_action_parameters(),
          mqtt_source_parameters(),
          500,
          construct<mqtt_connector>,
          1}; // Subscribers rely on the order across topics.
}

} // namespace troupe::rules::connectors
