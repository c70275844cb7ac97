#include "cli/import/emqx4_resources.hpp"

#include "base/ascii.hpp"
#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx_values.hpp"
#include "net/drivers/settings.hpp"

namespace troupe::cli {

namespace {

/// Settings that no method reads tune EMQX's own pools and buffers.
class resource_reader {
public:
  resource_reader(const std::string& resource_type, const hocon_value& given)
    : resource_type_(resource_type),
      given_(given),
      bridge_{{}, object_from(given), {}} {}

  std::optional<emqx4_bridge> run(const std::string& action) {
    if (action == "data_to_webserver")
      read_http();
    else if (action == "data_to_mqtt_broker" && resource_type_ == "bridge_mqtt")
      read_mqtt();
    else if (action == "data_to_kafka")
      read_kafka();
    else if (action == "data_to_mysql")
      read_sql("mysql");
    else if (action == "data_to_pgsql" || action == "data_to_timescaledb")
      read_sql("pgsql");
    else if (action == "data_to_redis")
      read_redis();
    else if (action == "data_to_rabbit")
      read_rabbitmq();
    else if (action == "data_to_rocket")
      read_rocketmq();
    else if (action == "data_to_tdengine")
      read_tdengine();
    else if (action == "data_to_influxdb"
             && resource_type_.starts_with("backend_influxdb_http"))
      read_influxdb();
    else
      return std::nullopt;
    if (is_on(given_.find("ssl")) || is_on(given_.find("https_enabled"))
        || text("url").starts_with("https://"))
      read_tls();
    return std::move(bridge_);
  }

private:
  std::string text(std::string_view key,
                   std::string_view otherwise = {}) const {
    const auto found = text_or(given_.find(key), "");
    return found.empty() ? std::string{otherwise} : found;
  }

  /// @param path  with dots
  void put(std::string_view path, const std::string& value) {
    const auto parts = net::drivers::split(path, '.');
    put_at(bridge_.settings,
           std::vector<std::string>(parts.begin(), parts.end()),
           text_from(given_, value));
  }

  /// @param keys  separated by spaces
  void copy(std::string_view keys) {
    for (const auto key : net::drivers::split(keys, ' '))
      put(key, text(key));
  }

  /// The key is `none`, or the name of a column.
  std::string key_template() const {
    const auto key = text("key", "none");
    if (key == "none")
      return {};
    return key.find("${") == std::string::npos ? "${" + key + '}' : key;
  }

  /// An uploaded file is an object with its name and content.
  void read_tls() {
    put("ssl.enable", "true");
    if (const auto* verify = given_.find("verify"))
      put("ssl.verify", is_off(verify) || verify->text == "verify_none"
                          ? "verify_none"
                          : "verify_peer");
    if (const auto name = text("server_name_indication", "auto");
        name != "auto" && name != "disable")
      put("ssl.server_name_indication", name);
    for (const std::string key :
         {"cafile", "cacertfile", "certfile", "keyfile"})
      if (const auto path = text_or(given_.find(key, "filename"), text(key));
          !path.empty())
        put("ssl." + (key == "cafile" ? "cacertfile" : key), path);
  }

  void read_http() {
    bridge_.type = "http";
    const auto url = text("url");
    put("url", url.find("://") == std::string::npos ? "http://" + url : url);
    copy("path");
    put("method", base::lower_case(text("method", "post")));
    put("body", text("body", text("payload_tmpl", "${.}")));
    put("headers.content-type", text("content_type", "application/json"));
    if (const auto* headers = given_.find("headers"))
      for (const auto& header : headers->members)
        put_at(bridge_.settings, {"headers", base::lower_case(header.key)},
               header.value);
  }

  void read_mqtt() {
    bridge_.type = "mqtt";
    copy("username password bridge_mode keepalive");
    put("server", text("address"));
    put("clientid_prefix", text("clientid"));
    put("proto_ver", std::string{'v', text("proto_ver", "mqttv4").back()});
    put("topic", text("mountpoint") + text("forward_topic", "${topic}"));
    put("payload", text("payload_tmpl", "${.}"));
    put("qos", text("qos").size() == 1 ? text("qos") : "${qos}");
    put("retain", "${flags.retain}");
    if (is_off(given_.find("append")))
      bridge_.advice =
        "the client ID gets a suffix here, which the other broker must accept";
  }

  void read_kafka() {
    bridge_.type = "kafka_producer";
    copy("topic compression kafka_headers");
    put("bootstrap_hosts", text("servers"));
    put("message.key", key_template());
    put("message.value", text("payload_tmpl", "${.}"));
    if (text("strategy").ends_with("key_dispatch"))
      put("partition_strategy", "key_dispatch");
    put("kafka_header_value_encode_mode",
        base::lower_case(text("kafka_header_value_encode_mode")));
    std::vector<hocon_value> headers;
    for (const auto* old : enabled_entries(given_.find("kafka_ext_headers"))) {
      auto& header = headers.emplace_back(object_from(given_));
      for (const auto& member : old->members)
        header.merge("kafka_ext_header_" + member.key, member.value);
    }
    bridge_.settings.merge("kafka_ext_headers",
                           list_from(given_, std::move(headers)));
    const auto mechanism =
      base::lower_case(text("authentication_mechanism", "plain"));
    if (mechanism == "kerberos") {
      put("authentication.kerberos_principal", text("kerberos_principal"));
      put("authentication.kerberos_keytab_file", text("kerberos_keytab_path"));
    } else if (mechanism != "none" && !text("username").empty()) {
      put("authentication.mechanism", mechanism);
      put("authentication.username", text("username"));
      put("authentication.password", text("password"));
    }
  }

  void read_sql(const char* type) {
    bridge_.type = type;
    copy("server database password sql");
    put("username", text("username", text("user")));
  }

  void read_redis() {
    bridge_.type = "redis";
    copy("server servers sentinel database password");
    put("redis_type", resource_type_.substr(resource_type_.rfind('_') + 1));
    const auto command = text("cmd");
    std::vector<hocon_value> words;
    for (const auto word : net::drivers::split(command, ' '))
      if (!word.empty())
        words.push_back(text_from(given_, std::string{word}));
    bridge_.settings.merge("command_template",
                           list_from(given_, std::move(words)));
  }

  void read_rabbitmq() {
    bridge_.type = "rabbitmq";
    copy("username password virtual_host exchange routing_key");
    const auto address = text("server");
    const auto colon = address.rfind(':');
    put("server", address.substr(0, colon));
    if (colon != std::string::npos)
      put("port", address.substr(colon + 1));
    put("payload_template", text("payload_tmpl", "${.}"));
    bridge_.advice = "this broker does not declare the exchange, so make sure "
                     "that it is durable";
  }

  void read_rocketmq() {
    bridge_.type = "rocketmq";
    copy(
      "servers namespace access_key secret_key security_token topic strategy");
    put("template", text("payload_tmpl", "${.}"));
    if (text("strategy") == "key_dispatch")
      put("key", key_template());
  }

  void read_tdengine() {
    bridge_.type = "tdengine";
    copy("username password sql");
    put("server", text("host") + ':' + text("port", "6041"));
    put("database", text("db_name", text("dbname")));
  }

  std::string line_protocol_pairs(std::string_view key) const {
    std::string pairs;
    if (const auto* all = given_.find(key))
      for (const auto& one : all->members)
        pairs += (pairs.empty() ? "" : ",") + one.key + '=' + one.value.text;
    return pairs;
  }

  void read_influxdb() {
    bridge_.type = "influxdb";
    copy("org bucket token database username password precision");
    put("influxdb_type", resource_type_.ends_with("_v2") ? "influxdb_api_v2"
                                                         : "influxdb_api_v1");
    put("server", text("host") + ':' + text("port", "8086"));
    const auto tags = line_protocol_pairs("tags");
    const auto timestamp = text("timestamp");
    put("write_syntax", text("measurement") + (tags.empty() ? "" : ",") + tags
                          + ' ' + line_protocol_pairs("fields")
                          + (timestamp.empty() ? "" : " ") + timestamp);
    if (text("int_suffix", "float") != "float")
      bridge_.advice = "int_suffix is left out; add i or u to the integer "
                       "fields in write_syntax";
  }

  const std::string& resource_type_;
  const hocon_value& given_;
  emqx4_bridge bridge_;
};

} // namespace

std::optional<emqx4_bridge>
bridge_of_emqx4_action(const std::string& action,
                       const std::string& resource_type,
                       const hocon_value& given) {
  return resource_reader{resource_type, given}.run(action);
}

} // namespace troupe::cli
