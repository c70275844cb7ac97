#include "rules/connectors/kafka/wire/sasl.hpp"

#include "base/secrets.hpp"
#include "rules/connectors/kafka/kerberos_login.hpp"

#include <charconv>

namespace troupe::rules::connectors::kafka {
namespace {

constexpr api sasl_handshake{17, 1, "SaslHandshake"};
constexpr api bare_sasl_handshake{17, 0, "SaslHandshake"}; // before Kafka 1.0
constexpr api sasl_authenticate{36, 0, "SaslAuthenticate"};
constexpr int scram_iterations_min = 4'096;
constexpr int scram_iterations_max = 1'000'000;

std::string scram_field(std::string_view message, std::string_view prefix) {
  for (const auto field : split(message, ','))
    if (field.starts_with(prefix))
      return std::string{field.substr(prefix.size())};
  throw malformed("SCRAM message");
}

std::string salted_password(base::hmac_hash hash, const std::string& password,
                            const std::string& challenge) {
  const auto salt =
    base::from_base64(scram_field(challenge, "s="), base::base64::padded);
  const auto digits = scram_field(challenge, "i=");
  int iterations = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), iterations);
  if (!salt || iterations < scram_iterations_min
      || iterations > scram_iterations_max)
    throw malformed("SCRAM challenge");
  return base::pbkdf2(hash, password, *salt,
                      static_cast<std::uint32_t>(iterations),
                      base::digest_size(hash));
}

/// RFC 5802, without channel binding.
void log_in_with_scram(base::hmac_hash hash, const std::string& username,
                       const std::string& password,
                       const sasl_step& exchange) try {
  const auto nonce =
    base::to_base64(base::random_bytes(24), base::base64::padded);
  std::string first = "n=";
  for (const char c : username)
    first += c == ',' ? "=2C" : c == '=' ? "=3D" : std::string(1, c);
  first += ",r=" + nonce;
  const auto challenge = exchange("n,," + first);
  if (!scram_field(challenge, "r=").starts_with(nonce))
    throw malformed("SCRAM nonce");
  const auto last = "c=biws,r=" + scram_field(challenge, "r=");
  const auto transcript = first + ',' + challenge + ',' + last;
  const auto salted = salted_password(hash, password, challenge);
  const auto client_key = base::hmac_of(hash, salted, "Client Key");
  const auto stored_key = base::digest_of(hash, client_key);
  auto proof = base::hmac_of(hash, stored_key, transcript);
  for (std::size_t i = 0; i < proof.size(); ++i)
    proof[i] = static_cast<char>(proof[i] ^ client_key[i]);
  const auto verdict =
    exchange(last + ",p=" + base::to_base64(proof, base::base64::padded));
  if (base::from_base64(scram_field(verdict, "v="), base::base64::padded)
      != base::hmac_of(hash, base::hmac_of(hash, salted, "Server Key"),
                       transcript))
    throw misconfigured("the server cannot prove that it knows the password; "
                        "check bootstrap_hosts");
} catch (const failure&) {
  throw;
} catch (const std::runtime_error&) {
  throw unavailable("OpenSSL cannot compute the SCRAM proof");
}

std::string exchange_bare_token(channel& broker, const std::string& token,
                                const patience& limit) {
  broker.send_frame(token, limit);
  try {
    return broker.receive_frame(limit);
  } catch (const failure& failed) {
    if (limit.over())
      throw;
    // Such a broker refuses a login by closing the connection.
    throw refused_login{std::string{"SASL authentication error: "}
                        + failed.what()};
  }
}

void choose_mechanism(channel& broker, const api& handshake,
                      const std::string& mechanism, const patience& limit) {
  auto response = broker.call(handshake, encoder{}.text(mechanism), limit);
  if (response.int16() == 0)
    return;
  std::string offered;
  for (auto left = response.count(); left > 0; --left)
    offered += (offered.empty() ? "" : ",") + response.text();
  throw misconfigured(
    mechanism + ": Unsupported SASL mechanism: broker's supported mechanisms: "
    + (offered.empty() ? "none" : offered));
}

} // namespace

void log_in(channel& broker, const std::string& host,
            const kafka_client_options& options, const patience& limit) {
  if (!options.properties.contains("sasl.mechanisms"))
    return;
  const auto& mechanism = options.properties.at("sasl.mechanisms");
  const bool is_bare = !broker.supports(sasl_handshake);
  const sasl_step exchange = [&](const std::string& token) {
    if (is_bare)
      return exchange_bare_token(broker, token, limit);
    auto response =
      broker.call(sasl_authenticate, encoder{}.sized(token), limit);
    const auto error = response.int16();
    const auto reason = response.text();
    if (error != 0)
      throw refused_login{"SASL authentication error: " + reason};
    return response.sized();
  };
  options.gate.pass(limit, [&] {
    choose_mechanism(broker, is_bare ? bare_sasl_handshake : sasl_handshake,
                     mechanism, limit);
    if (options.kerberos) {
      const auto last = options.kerberos->log_in(host, exchange, limit);
      if (is_bare)
        broker.send_frame(last, limit);
      else
        exchange(last);
      return;
    }
    const auto& username = options.properties.at("sasl.username");
    if (mechanism == "PLAIN")
      exchange('\0' + username + '\0' + options.password);
    else
      log_in_with_scram(mechanism.ends_with("256") ? base::hmac_hash::sha256
                                                   : base::hmac_hash::sha512,
                        username, options.password, exchange);
  });
}

} // namespace troupe::rules::connectors::kafka
