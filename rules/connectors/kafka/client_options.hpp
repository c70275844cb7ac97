#pragma once
// How producers and consumers reach a Kafka cluster, and log in there.

#include "net/drivers/endpoint.hpp"
#include "net/drivers/login_gate.hpp"
#include "net/drivers/tls.hpp"
#include "rules/connectors/connector.hpp"

#include <map>

namespace troupe::rules::connectors {

class kerberos_login;

/// The settings that all types of Kafka connectors have.
inline constexpr auto kafka_client_settings = joined(
  std::to_array<setting>({
    {"bootstrap_hosts",
     setting::kind::text,
     "Some of Kafka's brokers, such as host:9092,host:9092",
     {},
     true},
    {"authentication.mechanism",
     setting::kind::text,
     "The SASL mechanism for a password. The default is plain.",
     {},
     false,
     "plain|scram_sha_256|scram_sha_512"},
    {"authentication.username", setting::kind::text, "The SASL user name."},
    {"authentication.password", setting::kind::secret,
     "The password of that user."},
    {"authentication.kerberos_principal", setting::kind::text,
     "The principal that logs in with Kerberos, such as troupe@EXAMPLE.ORG."},
    {"authentication.kerberos_keytab_file", setting::kind::text,
     "The file with the keys of that principal."},
    timeout_setting("connect_timeout", "How long a health check may take.",
                    R"("5s")"),
  }),
  tls_settings,
  // `authentication` may also be the word `none`.
  ignored("authentication", "metadata_request_timeout",
          "min_metadata_refresh_interval", "socket_opts",
          "health_check_topic"));

/// Settings by librdkafka's names.
using kafka_properties = std::map<std::string, std::string>;

struct kafka_client_options {
  /// @param checked  by `kafka_client_settings`.
  /// @throws bad_setting
  explicit kafka_client_options(const boost::json::object& checked);

  /// `attempt` for work that logs in: it respects the wait after a refused
  /// login, and keeps the password out of the reason.
  outcome attempt_login(const std::function<void()>& work) const;

  kafka_properties properties; ///< address, credentials and TLS
  std::vector<endpoint> bootstrap;
  tls_options tls;
  std::string password;
  std::shared_ptr<const kerberos_login> kerberos; ///< null without Kerberos
  std::chrono::milliseconds connect_timeout;
  login_gate gate;
};

} // namespace troupe::rules::connectors
