#include "rules/connectors/kafka/client_options.hpp"

#include "net/drivers/endpoint.hpp"
#include "rules/connectors/kafka/kerberos_login.hpp"

namespace troupe::rules::connectors {
namespace {

std::string bootstrap_servers(const std::vector<endpoint>& brokers) {
  std::string list;
  for (const auto& broker : brokers)
    list += (list.empty() ? "" : ",") + broker.text();
  return list;
}

void add_tls(kafka_properties& to, const tls_options& tls) {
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

void add_password(kafka_properties& to, const boost::json::object& checked,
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

std::shared_ptr<const kerberos_login>
add_kerberos(kafka_properties& to, const boost::json::object& checked) {
  const auto principal = text_of(checked, "authentication.kerberos_principal");
  const auto keytab = text_of(checked, "authentication.kerberos_keytab_file");
  if (principal.empty() != keytab.empty())
    throw bad_setting{"authentication: give both kerberos_principal and "
                      "kerberos_keytab_file, or neither"};
  if (principal.empty())
    return nullptr;
  if (to.contains("sasl.mechanisms"))
    throw bad_setting{"authentication: give either username and password, or "
                      "kerberos_principal and kerberos_keytab_file"};
  to["security.protocol"].insert(0, "sasl_");
  to["sasl.mechanisms"] = "GSSAPI";
  to["sasl.kerberos.principal"] = principal;
  // Otherwise librdkafka would pass the principal to a shell, to run kinit.
  to["sasl.kerberos.min.time.before.relogin"] = "0";
  return std::make_shared<kerberos_login>(principal, keytab);
}

} // namespace

kafka_client_options::kafka_client_options(const boost::json::object& checked)
  : password{secret_of(checked, "authentication.password")},
    connect_timeout{duration_of(checked, "connect_timeout")},
    gate{"kafka", text_of(checked, "bootstrap_hosts"),
         text_of(checked, "authentication.username")
           + text_of(checked, "authentication.kerberos_principal"),
         password + text_of(checked, "authentication.kerberos_keytab_file")} {
  const auto hosts = text_of(checked, "bootstrap_hosts");
  for (const auto host : split(hosts, ','))
    bootstrap.push_back(parse_endpoint(host, 9092, "bootstrap_hosts"));
  if (bootstrap.empty())
    throw bad_setting{"bootstrap_hosts: must name a broker"};
  tls = tls_options_of(checked);
  properties = {{"bootstrap.servers", bootstrap_servers(bootstrap)},
                {"client.id", "troupe"},
                {"socket.nagle.disable", "true"},
                {"socket.keepalive.enable", "true"},
                {"reconnect.backoff.max.ms", "1000"}};
  add_tls(properties, tls);
  add_password(properties, checked, password);
  kerberos = add_kerberos(properties, checked);
}

outcome
kafka_client_options::attempt_login(const std::function<void()>& work) const {
  return attempt([&] { gate.watch(work); }, {&password, 1});
}

} // namespace troupe::rules::connectors
