// The type `kafka_producer`: its settings, and a producer for each connection.
#include "net/drivers/endpoint.hpp"
#include "net/drivers/login_gate.hpp"
#include "net/drivers/tls.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/kafka/producer.hpp"

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto connector_settings = joined(
  std::to_array<setting>({
    {"bootstrap_hosts",
     kind::text,
     "Some of Kafka's brokers, such as host:9092,host:9092",
     {},
     true},
    {"authentication.mechanism",
     kind::text,
     "The SASL mechanism. The default is plain.",
     {},
     false,
     "plain|scram_sha_256|scram_sha_512"},
    {"authentication.username", kind::text,
     "The SASL user name. Without it, SASL is not used."},
    {"authentication.password", kind::secret, "The password of that user."},
    {"allow_auto_topic_creation", kind::boolean,
     "Whether Kafka is asked to create missing topics.", "false"},
    {.name = "max_message_bytes",
     .type = kind::integer,
     .help = "Larger messages are dead letters.",
     .otherwise = "1000000",
     .least = 1'000},
    timeout_setting("connect_timeout", "How long a health check may take.",
                    R"("5s")"),
    timeout_setting(
      "request_timeout",
      "After this time without acknowledgement a batch is sent again.",
      R"("30s")", 1'000),
  }),
  tls_settings,
  // `authentication` may also be the word `none`.
  ignored("authentication", "metadata_request_timeout",
          "min_metadata_refresh_interval", "socket_opts",
          "health_check_topic"));

/// librdkafka forgets no topic, and templates can name any number of them.
constexpr std::size_t topics_max = 10'000;

std::string bootstrap_servers(const std::string& hosts) {
  std::string list;
  for (const auto host : split(hosts, ','))
    list += (list.empty() ? "" : ",")
            + parse_endpoint(host, 9092, "bootstrap_hosts").text();
  return list;
}

void add_tls(producer::properties& to, const tls_options& tls) {
  if (!tls.server_name.empty())
    throw bad_setting{
      "ssl.server_name_indication: must be auto; each broker of Kafka "
      "is verified by the name that it advertises"};
  to["security.protocol"] = tls.enable ? "ssl" : "plaintext";
  to["enable.ssl.certificate.verification"] = tls.verify ? "true" : "false";
  to["ssl.endpoint.identification.algorithm"] = tls.verify ? "https" : "none";
  if (!tls.cacertfile.empty())
    to["ssl.ca.location"] = tls.cacertfile;
  if (!tls.certfile.empty()) {
    to["ssl.certificate.location"] = tls.certfile;
    to["ssl.key.location"] = tls.keyfile;
  }
}

void add_sasl(producer::properties& to, const json::object& checked,
              const std::string& password) {
  const auto username = text_of(checked, "authentication.username");
  const auto mechanism = text_of(checked, "authentication.mechanism");
  if (username.empty() != password.empty())
    throw bad_setting{
      "authentication: give both username and password, or neither"};
  if (username.empty())
    return;
  to["security.protocol"].insert(0, "sasl_");
  to["sasl.username"] = username;
  to["sasl.password"] = password;
  to["sasl.mechanisms"] = mechanism == "scram_sha_256"   ? "SCRAM-SHA-256"
                          : mechanism == "scram_sha_512" ? "SCRAM-SHA-512"
                                                         : "PLAIN";
}

struct kafka_options {
  explicit kafka_options(const json::object& checked)
    : password{secret_of(checked, "authentication.password")},
      size_max{
        static_cast<std::size_t>(integer_of(checked, "max_message_bytes"))},
      connect_timeout{duration_of(checked, "connect_timeout")},
      request_timeout{duration_of(checked, "request_timeout")},
      gate{"kafka", text_of(checked, "bootstrap_hosts"),
           text_of(checked, "authentication.username"), password} {
    properties["bootstrap.servers"] =
      bootstrap_servers(text_of(checked, "bootstrap_hosts"));
    properties["message.max.bytes"] = std::to_string(size_max);
    properties["allow.auto.create.topics"] =
      boolean_of(checked, "allow_auto_topic_creation") ? "true" : "false";
    add_tls(properties, tls_options_of(checked));
    add_sasl(properties, checked, password);
  }

  producer::properties properties;
  std::string password;
  std::size_t size_max;
  std::chrono::milliseconds connect_timeout;
  std::chrono::milliseconds request_timeout;
  login_gate gate;
};

class kafka_connection final : public connection {
public:
  explicit kafka_connection(const kafka_options& options) : options_{options} {}

  outcome check(std::stop_token stop) override {
    return with_producer([&] {
      producer_->check({options_.connect_timeout, stop});
    });
  }

  outcome check(const action& of, std::stop_token stop) override {
    return with_producer([&] {
      producer_->check(static_cast<const kafka_action&>(of),
                       {options_.connect_timeout, stop});
    });
  }

  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    return with_producer([&] {
      producer_->send(static_cast<const kafka_action&>(of), sink, what,
                      {options_.request_timeout, stop});
    });
  }

private:
  outcome with_producer(const std::function<void()>& work) {
    const auto start_and_work = [&] {
      if (!producer_ || producer_->topic_count() > topics_max)
        producer_.emplace(options_.properties);
      work();
    };
    auto result = attempt([&] { options_.gate.watch(start_and_work); },
                          {&options_.password, 1});
    if (result.what != outcome::kind::done && producer_) {
      producer_->describe_progress(result);
      producer_.reset();
    }
    return result;
  }

  const kafka_options& options_;
  std::optional<producer> producer_;
};

class kafka_connector final : public connector {
public:
  explicit kafka_connector(const json::object& checked) : options_{checked} {}

  std::unique_ptr<connection> open() const override {
    return std::make_unique<kafka_connection>(options_);
  }

  std::unique_ptr<action> make_action(const json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<kafka_action>(parameters, options_.size_max);
  }

private:
  kafka_options options_;
};

} // namespace

connector_type kafka_producer_type() {
  return {"kafka_producer",           "Kafka", connector_settings,
          kafka_action::parameters(), {},      2'000,
          construct<kafka_connector>};
}

} // namespace troupe::rules::connectors
