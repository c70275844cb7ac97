// The HTTP authenticator and the HTTP ACL source.
#include "auth/backends/backend_types.hpp"
#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/http_answer.hpp"
#include "auth/backends/http_request_template.hpp"
#include "auth/backends/login_fields.hpp"
#include "auth/tenant_name.hpp"
#include "base/wall_time.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/oauth2.hpp"
#include "net/drivers/stream.hpp"

#include <array>
#include <optional>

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
  dialect_settings, drivers::tls_settings, drivers::oauth2_settings,
  drivers::ignored("enable_pipelining", "max_inactive", "max_retries",
                   "pool_type", "request", "retry_interval"));

constexpr auto http_login_settings = drivers::joined(
  http_source_settings,
  std::to_array<drivers::setting>({
    {"disconnect_after_expire", drivers::setting::kind::boolean,
     "Whether a client is disconnected at the expire_at of its login.", "true"},
    {.name = "super_req.url",
     .help = "In the dialect emqx4, the URL that is asked after an allowed "
             "login. Status 200 makes the client a superuser.",
     .is_url = true},
    {"super_req.method", drivers::setting::kind::text,
     "The HTTP method of that request, if it is not post.", "", false,
     "post|get"},
    {"super_req.headers", drivers::setting::kind::map,
     "The headers of that request."},
    {"super_req.body", drivers::setting::kind::any,
     "The fields of that request."},
    {"mountpoint_attribute", drivers::setting::kind::text,
     "In the dialect emqx4, the client attribute that receives the mountpoint "
     "of an answer. Without it, such a login is denied."},
  }));

struct http_endpoint {
  http_endpoint(const json::object& settings, template_scope scope)
    : options{service_options(settings, "url")},
      requests{options.base, settings, scope} {}

  drivers::http_options options;
  http_request_template requests;
};

/// `super_req` shares the timeouts, TLS settings and token of the login.
std::optional<http_endpoint> superuser_endpoint(const json::object& settings) {
  const auto* given = member_of(settings, "super_req");
  if (given == nullptr)
    return std::nullopt;
  auto own = settings;
  for (const auto* name : {"url", "headers", "body"})
    own.erase(name);
  own["method"] = "post";
  for (const auto& member : given->as_object())
    own[member.key()] = member.value();
  try {
    if (drivers::boolean_of(settings, "oauth2.enable"))
      drivers::token_source::refuse_own_authorization(own, "headers");
    return http_endpoint{own, template_scope::login};
  } catch (const drivers::bad_setting& wrong) {
    throw drivers::bad_setting{std::string{"super_req."} + wrong.what()};
  }
}

struct http_service {
  http_service(const json::object& settings, purpose chain)
    : used_for{chain},
      main{settings, chain == purpose::authentication ? template_scope::login
                                                      : template_scope::topic},
      superuser{superuser_endpoint(settings)},
      tokens{drivers::token_source::of(settings)},
      disconnect_after_expire{
        drivers::boolean_of(settings, "disconnect_after_expire")},
      speaks_emqx4{is_emqx4(settings)},
      mountpoint_attribute{drivers::text_of(settings, "mountpoint_attribute")} {
    if (mountpoint_attribute == tenant_attribute
        || (!mountpoint_attribute.empty()
            && !client_attributes::is_name(mountpoint_attribute)))
      throw drivers::bad_setting{
        "mountpoint_attribute: must be the name of a client attribute other "
        "than tns, such as home"};
  }

  purpose used_for;
  http_endpoint main;
  std::optional<http_endpoint> superuser;
  std::shared_ptr<drivers::token_source> tokens; ///< null without OAuth2
  bool disconnect_after_expire;
  bool speaks_emqx4;
  std::string mountpoint_attribute;
};

class service_connection final : public backend_connection {
public:
  explicit service_connection(const http_service& service)
    : service_{service},
      client_{service.main.options} {}

  /// Only connects, because a request would look like a login to the service.
  void check(const std::stop_token& stop) override {
    const auto& options = service_.main.options;
    const drivers::stream opened{
      options.base.server, options.tls, {options.connect_timeout, stop}};
    if (service_.tokens)
      service_.tokens->token(stop);
  }

  /// Sends the request of a client without a name, so that no password is
  /// repeated. An overloaded or hanging service still accepts connections.
  void probe(const std::stop_token& stop) override {
    const identity nobody{};
    const request example{action::publish, "troupe/health"};
    ask_main(service_.main.requests.render({nobody, {}, &example}), stop);
  }

  reply ask(const query& rendered, const std::stop_token& stop) override {
    auto answer = ask_main(rendered.values, stop);
    answer.who.disconnect_after_expire = service_.disconnect_after_expire;
    if (service_.superuser && answer.what == decision::allow)
      ask_superuser(rendered.values, stop, answer);
    return answer;
  }

private:
  drivers::http_response send(drivers::http_client& client,
                              const drivers::http_request& request,
                              const std::stop_token& stop) const {
    return service_.tokens ? service_.tokens->ask(client, request, stop)
                           : client.ask(request, stop);
  }

  reply ask_main(const std::vector<std::string>& values,
                 const std::stop_token& stop) {
    const auto response =
      send(client_, service_.main.requests.request_of(values), stop);
    return service_.speaks_emqx4
             ? read_emqx4_answer(response, service_.used_for,
                                 service_.mountpoint_attribute)
             : read_http_answer(response, service_.used_for, base::wall_ms());
  }

  /// As in EMQX 4, the login stays allowed if this request fails.
  /// @param values  its second half belongs to this request.
  void ask_superuser(const std::vector<std::string>& values,
                     const std::stop_token& stop, reply& login) {
    const auto half = static_cast<std::ptrdiff_t>(values.size() / 2);
    const std::vector<std::string> own(values.begin() + half, values.end());
    try {
      if (!superuser_client_)
        superuser_client_.emplace(service_.superuser->options);
      login.who.superuser =
        send(*superuser_client_, service_.superuser->requests.request_of(own),
             stop)
          .status
        == 200;
    } catch (const drivers::failure& failed) {
      superuser_client_.reset();
      login.flaw = std::string{"super_req: "} + failed.what();
    }
  }

  const http_service& service_;
  drivers::http_client client_;
  std::optional<drivers::http_client> superuser_client_;
};

class http_backend final : public backend {
public:
  explicit http_backend(http_service service) : service_{std::move(service)} {}

  std::vector<std::string> render(const client_values& client) const override {
    auto values = service_.main.requests.render(client);
    if (service_.superuser)
      values.append_range(service_.superuser->requests.render(client));
    return values;
  }

  std::unique_ptr<backend_connection>
  connect(const std::stop_token&) const override {
    return std::make_unique<service_connection>(service_);
  }

  std::vector<std::string> secrets() const override {
    auto all = service_.main.options.secrets;
    if (service_.superuser)
      all.append_range(service_.superuser->options.secrets);
    return all;
  }

private:
  http_service service_;
};

template <purpose UsedFor>
std::unique_ptr<backend> make_http_backend(const json::object& settings) {
  return std::make_unique<http_backend>(http_service{settings, UsedFor});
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
