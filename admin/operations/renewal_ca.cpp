#include "admin/operations/renewal_ca.hpp"

#include "config/sections.hpp"
#include "net/certificate_authority.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/http_client.hpp"
#include "net/pem_files.hpp"
#include "net/signing_request.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>
#include <openssl/x509v3.h>

#include <stdexcept>
#include <utility>

namespace troupe::admin {

namespace {

class ca_of_file final : public renewal_ca {
public:
  explicit ca_of_file(const config::device_renewal& settings)
    : renewal_ca(settings.timeout),
      validity_(settings.validity),
      own_(net::read_identity(settings.ca_certfile, settings.ca_keyfile, {})) {
    if (X509_check_ca(own_.certificate.get()) == 0)
      net::refuse(settings.ca_certfile, "is not the certificate of a CA");
  }

  base::result<std::string> sign(const signing_order& order,
                                 const std::stop_token&) const override try {
    // The clock of another node may be behind.
    constexpr std::chrono::minutes backdated{5};
    const auto now = std::chrono::system_clock::now();
    return net::issue_requested(own_, order.csr,
                                {now - backdated, now + validity_});
  } catch (const net::certificate_error& failure) {
    return base::error{base::error_kind::internal, failure.what()};
  }

private:
  std::chrono::milliseconds validity_;
  net::server_identity own_;
};

class ca_over_http final : public renewal_ca {
public:
  /// @param connection  the token and the TLS files, as a connector has them.
  ca_over_http(const config::device_renewal& settings,
               const boost::json::object& connection)
    : renewal_ca(settings.timeout),
      validity_(settings.validity),
      options_(net::drivers::http_options_of(
        connection, net::drivers::parse_url(settings.url, "url"))) {
    options_.connect_timeout = options_.request_timeout = settings.timeout;
    const auto& address = options_.base;
    blank_.target = address.path.empty() ? "/" : address.path;
    if (!address.query.empty())
      blank_.target += '?' + address.query;
    blank_.headers = "content-type: application/json\n";
    const auto token = net::drivers::secret_of(connection, "token");
    if (token.find_first_of(" \t\r\n") != std::string::npos)
      throw net::drivers::bad_setting{"token: must not contain white space"};
    if (!token.empty()) {
      blank_.headers += "authorization: Bearer " + token + '\n';
      options_.secrets.push_back(token);
    }
  }

  base::result<std::string> sign(const signing_order& order,
                                 const std::stop_token& stop) const override {
    auto request = blank_;
    request.body = body_for(order);
    net::drivers::http_response response;
    const auto asked = net::drivers::attempt(
      [&] {
        response = net::drivers::http_client{options_}.ask(request, stop);
        response.demand_success();
      },
      options_.secrets);
    if (asked.what != net::drivers::outcome::kind::done) {
      const auto status = response.status;
      const bool is_absent = status == 0 || status == 429 || status >= 500;
      return base::error{is_absent ? base::error_kind::unavailable
                                   : base::error_kind::internal,
                         asked.reason};
    }
    boost::system::error_code error;
    const auto parsed = boost::json::parse(response.body, error);
    if (const auto* fields = parsed.if_object())
      return server::text_in(*fields, "certificate");
    return std::move(response.body);
  }

private:
  std::string body_for(const signing_order& order) const {
    const auto& device = order.device;
    boost::json::object fields;
    fields["csr"] = order.csr.pem();
    fields["common_name"] = device.name;
    fields["subject"] = order.current.subject.empty() ? "CN=" + device.name
                                                      : order.current.subject;
    fields["current_certificate"] = order.current.encoded;
    fields["kind"] = device.settings.kind;
    fields["namespace"] = device.settings.tenant;
    fields["validity_seconds"] = validity_ / std::chrono::seconds{1};
    return boost::json::serialize(fields);
  }

  std::chrono::milliseconds validity_;
  net::drivers::http_options options_;
  net::drivers::http_request blank_; ///< without a body
};

} // namespace

std::shared_ptr<const renewal_ca>
renewal_ca_of(const config::device_renewal& settings) try {
  if (!settings.enable)
    return nullptr;
  if (settings.url.empty() == settings.ca_certfile.empty()
      || settings.ca_certfile.empty() != settings.ca_keyfile.empty())
    throw std::runtime_error{
      "needs exactly one CA: set either url, or ca_certfile and ca_keyfile"};
  if (settings.url.empty())
    return std::make_shared<const ca_of_file>(settings);
  boost::json::object connection;
  connection["token"] = settings.token;
  auto& tls = connection["ssl"].emplace_object();
  tls["verify"] = "verify_peer";
  tls["cacertfile"] = settings.cacertfile;
  tls["certfile"] = settings.certfile;
  tls["keyfile"] = settings.keyfile;
  return std::make_shared<const ca_over_http>(settings, connection);
} catch (const std::exception& wrong) {
  throw std::runtime_error{std::string{"[devices.renewal] "} + wrong.what()};
}

} // namespace troupe::admin
