#include "admin/operations/certificates/renewal_ca.hpp"

#include "admin/operations/certificates/renewal_request_form.hpp"
#include "config/sections.hpp"
#include "net/certificate_authority.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/http_client.hpp"
#include "net/pem_files.hpp"
#include "net/signing_request.hpp"

#include <boost/json.hpp>
#include <openssl/x509v3.h>

#include <array>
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
               boost::json::object connection)
    : renewal_ca(settings.timeout),
      validity_(settings.validity),
      connection_(std::move(connection)),
      options_(net::drivers::http_options_of(
        connection_, net::drivers::parse_url(settings.url, "url"))),
      form_(settings.headers.texts, settings.body, settings.certificate_path) {
    options_.connect_timeout = options_.request_timeout = settings.timeout;
    const auto& address = options_.base;
    if (options_.tls.enable && !address.https)
      throw std::runtime_error{"url: must begin with https://, because the "
                               "settings of ssl ask for TLS"};
    target_ = address.path.empty() ? "/" : address.path;
    if (!address.query.empty())
      target_ += '?' + address.query;
    if (with_unit_hash(target_, {}).find("${") != std::string::npos)
      throw std::runtime_error{"url: its only placeholder is ${unit_hash}"};
    form_.headers(net::drivers::secret_of(connection_, "token")); // checks it
    auto patterns = target_ + ' ' + settings.body;
    for (const auto& header : settings.headers.texts)
      patterns += ' ' + header.substr(header.find(':') + 1);
    options_.secrets = net::drivers::long_constants_in(patterns);
  }

  base::result<std::string> sign(const signing_order& order,
                                 const std::stop_token& stop) const override {
    const auto values = values_of(order);
    auto secrets = options_.secrets; // The CA may repeat the request.
    auto& token = secrets.emplace_back();
    net::drivers::http_response response;
    std::string pem;
    const auto asked = net::drivers::attempt(
      [&] {
        // An agent of the CA may replace the token's file at any time.
        token = net::drivers::secret_of(connection_, "token");
        response = net::drivers::http_client{options_}.ask(
          {.target = with_unit_hash(target_, values),
           .headers = form_.headers(token),
           .body = form_.body(values)},
          stop);
        response.demand_success();
        pem = form_.certificate_in(response.body);
      },
      secrets);
    if (asked.what == net::drivers::outcome::kind::done)
      return pem;
    const auto status = response.status;
    const bool is_absent = status == 0 || status == 429 || status >= 500;
    return base::error{is_absent ? base::error_kind::unavailable
                                 : base::error_kind::internal,
                       asked.reason};
  }

private:
  renewal_values values_of(const signing_order& order) const {
    const auto& device = order.device;
    return {.csr = order.csr.pem(),
            .common_name = device.name,
            .subject = order.current.subject.empty() ? "CN=" + device.name
                                                     : order.current.subject,
            .organization = order.csr.organization(),
            .organizational_unit = order.csr.organizational_unit(),
            .current_certificate = order.current.encoded,
            .kind = device.settings.kind,
            .tenant = device.settings.tenant,
            .validity_seconds =
              std::to_string(validity_ / std::chrono::seconds{1})};
  }

  std::chrono::milliseconds validity_;
  boost::json::object connection_;
  net::drivers::http_options options_;
  renewal_request_form form_;
  std::string target_;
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
  tls["cacertfile"] = settings.cacertfile;
  tls["certfile"] = settings.certfile;
  tls["keyfile"] = settings.keyfile;
  return std::make_shared<const ca_over_http>(settings, std::move(connection));
} catch (const std::exception& wrong) {
  throw std::runtime_error{std::string{"[devices.renewal] "} + wrong.what()};
}

} // namespace troupe::admin
