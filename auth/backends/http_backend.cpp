// The HTTP authenticator and the HTTP ACL source.
#include "auth/backends/backend_types.hpp"
#include "auth/backends/http_answer.hpp"
#include "auth/backends/http_request_template.hpp"
#include "base/wall_time.hpp"
#include "net/drivers/stream.hpp"

#include <array>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr auto http_source_settings = drivers::joined(
  std::to_array<drivers::setting>({
    {"method", drivers::setting::kind::text, "The HTTP method.", R"("post")",
     false, "post|get"},
    {.name = "url",
     .help = "The URL of the service. Its path and query may have "
             "placeholders.",
     .required = true,
     .is_url = true},
    {"headers", drivers::setting::kind::map,
     "The request headers. Their values may have placeholders."},
    {"body", drivers::setting::kind::any,
     R"(The fields to send, such as {"username": "${username}"}. They are )"
     "JSON, a form if the header content-type says so, or the query of a GET."},
    drivers::timeout_setting("connect_timeout",
                             "The time limit for connecting.", R"("5s")"),
    drivers::timeout_setting("request_timeout", "The time limit for a request.",
                             R"("5s")"),
  }),
  drivers::tls_settings,
  drivers::ignored("enable_pipelining", "max_inactive", "max_retries",
                   "pool_type", "request", "retry_interval"));

constexpr auto http_login_settings = drivers::joined(
  http_source_settings,
  std::to_array<drivers::setting>({
    {"disconnect_after_expire", drivers::setting::kind::boolean,
     "Whether a client is disconnected at the expire_at of its login.", "true"},
  }));

struct http_service {
  purpose used_for;
  drivers::http_options options;
  http_request_template requests;
  bool disconnect_after_expire;
};

class service_connection final : public backend_connection {
public:
  explicit service_connection(const http_service& service)
    : service_{service},
      client_{service.options} {}

  /// Only connects, because a request would look like a login to the service.
  void check(const std::stop_token& stop) override {
    const auto& options = service_.options;
    const drivers::stream opened{
      options.base.server, options.tls, {options.connect_timeout, stop}};
  }

  /// Sends the request of a client without a name, so that no password is
  /// repeated. An overloaded or hanging service still accepts connections.
  void probe(const std::stop_token& stop) override {
    const identity nobody{};
    const request example{action::publish, "troupe/health"};
    ask({service_.requests.render({nobody, {}, &example})}, stop);
  }

  reply ask(const query& rendered, const std::stop_token& stop) override {
    const auto response =
      client_.ask(service_.requests.request_of(rendered.values), stop);
    auto answer =
      read_http_answer(response, service_.used_for, base::wall_ms());
    answer.who.disconnect_after_expire = service_.disconnect_after_expire;
    return answer;
  }

private:
  const http_service& service_;
  drivers::http_client client_;
};

class http_backend final : public backend {
public:
  explicit http_backend(http_service service) : service_{std::move(service)} {}

  std::vector<std::string> render(const client_values& client) const override {
    return service_.requests.render(client);
  }

  std::unique_ptr<backend_connection>
  connect(const std::stop_token&) const override {
    return std::make_unique<service_connection>(service_);
  }

  std::vector<std::string> secrets() const override {
    return service_.options.secrets;
  }

private:
  http_service service_;
};

template <purpose UsedFor>
std::unique_ptr<backend> make_http_backend(const json::object& settings) {
  auto options = service_options(settings, "url");
  http_request_template requests{options.base, settings,
                                 UsedFor == purpose::authentication
                                   ? template_scope::login
                                   : template_scope::topic};
  return std::make_unique<http_backend>(
    http_service{UsedFor, std::move(options), std::move(requests),
                 drivers::boolean_of(settings, "disconnect_after_expire")});
}

} // namespace

backend_type http_authenticator_type() {
  return {purpose::authentication, "password_based:http", "HTTP",
          http_login_settings, make_http_backend<purpose::authentication>};
}

backend_type http_source_type() {
  return {purpose::authorization, "http", "HTTP", http_source_settings,
          make_http_backend<purpose::authorization>};
}

} // namespace troupe::auth::backends
