#include "net/drivers/oauth2.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::net::drivers {
namespace {

namespace json = boost::json;

constexpr long status_unauthorized = 401;

struct issued_token {
  std::string text;
  std::chrono::seconds lifetime{};
};

/// `expires_in` is optional, and some services send it as a text.
std::chrono::seconds lifetime_in(const json::object& answer) {
  using namespace std::chrono_literals;
  const std::chrono::seconds given{duration_of(answer, "expires_in").count()};
  return given <= 0s ? 60s : std::min<std::chrono::seconds>(given, 24h);
}

/// RFC 6749, sections 5.1 and 5.2. Of the body, only an error's text is quoted.
issued_token token_in(const http_response& response) {
  const auto answer = parse_object(response.body);
  if (const auto status = response.status; status != 200) {
    const auto code = "HTTP " + std::to_string(status);
    throw failure{status == 408 || status == 429 || status >= 500
                    ? outcome::kind::unavailable
                    : outcome::kind::misconfigured,
                  code + ": " + text_of(answer, "error") + ": "
                    + text_of(answer, "error_description"),
                  code};
  }
  auto token = text_of(answer, "access_token");
  if (token.empty() || !std::ranges::all_of(token, [](char c) {
        return c > ' ' && c <= '~';
      }))
    throw misconfigured("its answer is not JSON with a valid access_token");
  if (const auto type = base::lower_case(text_of(answer, "token_type"));
      !type.empty() && type != "bearer" && type != "jwt")
    throw misconfigured("its token_type is not Bearer");
  return {std::move(token), lifetime_in(answer)};
}

http_options token_service_of(const json::object& given) {
  for (const std::string name :
       {"token_endpoint", "client_id", "client_secret"})
    if (text_of(given, name).empty())
      throw bad_setting{name + ": is missing"};
  auto options = http_options_of(
    given, parse_url(text_of(given, "token_endpoint"), "token_endpoint"));
  if (options.tls.enable && !options.base.https)
    throw bad_setting{"token_endpoint: must begin with https://, because the "
                      "settings of oauth2.ssl ask for TLS"};
  options.connect_timeout = options.request_timeout =
    given.contains("timeout") ? duration_of(given, "timeout")
                              : std::chrono::seconds{5};
  return options;
}

failure refused_token() {
  return misconfigured(
    "HTTP 401: the service refuses the OAuth2 token, also a new one; check "
    "oauth2.scope, and the client's rights at the token service");
}

http_response ask_with_token(http_client& client, http_request request,
                             const std::string& token,
                             const std::stop_token& stop) {
  request.headers += "Authorization: Bearer " + token + '\n';
  auto response = client.ask(request, stop);
  if (response.status / 100 != 2)
    boost::algorithm::replace_all(response.body, token, hidden);
  return response;
}

} // namespace

std::shared_ptr<token_source> token_source::of(const json::object& checked) {
  if (!checked.contains("oauth2"))
    return nullptr;
  if (find_setting(checked, "oauth2.enable") == nullptr)
    throw bad_setting{"oauth2.enable: is missing; set it to true or false"};
  if (!boolean_of(checked, "oauth2.enable"))
    return nullptr;
  refuse_own_authorization(checked, "headers");
  try {
    return std::make_shared<token_source>(checked.at("oauth2").as_object());
  } catch (const bad_setting& wrong) {
    throw bad_setting{std::string{"oauth2."} + wrong.what()};
  }
}

void token_source::refuse_own_authorization(const json::object& given,
                                            const std::string& where) {
  for (const auto& header : map_of(given, "headers"))
    if (base::lower_case(header.first) == "authorization")
      throw bad_setting{where
                        + ": must not have Authorization, because oauth2 puts "
                          "its token there"};
}

token_source::token_source(const json::object& given)
  : service_{token_service_of(given)} {
  const auto& address = service_.base;
  request_.target =
    percent_encoded((address.path.empty() ? "/" : address.path)
                      + (address.query.empty() ? "" : '?' + address.query),
                    "%/?:@!$&'()*+,;=");
  request_.headers = "Content-Type: application/x-www-form-urlencoded\n"
                     "Accept: application/json\n";
  request_.body = "grant_type=client_credentials";
  if (const auto scope = text_of(given, "scope"); !scope.empty())
    request_.body += "&scope=" + percent_encoded(scope);
  // RFC 6749, section 2.3.1, has both encoded for Basic authentication too.
  const auto id = percent_encoded(text_of(given, "client_id"));
  const auto secret = secret_of(given, "client_secret");
  const auto encoded = percent_encoded(secret);
  const auto basic = base::to_base64(id + ':' + encoded, base::base64::padded);
  if (text_of(given, "token_endpoint_auth_method") == "client_secret_basic")
    request_.headers += "Authorization: Basic " + basic + '\n';
  else
    request_.body += "&client_id=" + id + "&client_secret=" + encoded;
  service_.secrets = {basic, encoded, secret};
  for (const auto& credential : credentials_in(request_.target))
    service_.secrets.emplace_back(credential.second);
}

http_response token_source::ask(http_client& client,
                                const http_request& request,
                                const std::stop_token& stop) {
  const auto first = token(stop);
  auto response = ask_with_token(client, request, first, stop);
  if (response.status != status_unauthorized)
    return response;
  response = ask_with_token(client, request, take(first, stop), stop);
  const std::lock_guard lock{mutex_};
  if (response.status == status_unauthorized) {
    policy_.replacement_refused(token_policy::clock::now());
    throw refused_token();
  }
  policy_.replacement_accepted();
  return response;
}

std::string token_source::take(const std::string& refused,
                               const std::stop_token& stop) {
  using clock = token_policy::clock;
  std::unique_lock lock{mutex_};
  if (!refused.empty())
    policy_.refused(refused);
  const auto is_settled = [&] {
    return !is_fetching_
           || (!policy_.is_refused() && !policy_.token(clock::now()).empty());
  };
  if (!has_fetched_.wait(lock, stop, is_settled))
    throw unavailable("the wait for an OAuth2 token was stopped");
  if (!is_fetching_ && policy_.should_fetch(clock::now()))
    fetch(lock, stop);
  auto token = policy_.token(clock::now());
  if (token.empty() && last_fetch_.what != outcome::kind::done) {
    const std::string from = "the OAuth2 token service fails: ";
    throw missing_token{last_fetch_.what, from + last_fetch_.reason,
                        from + last_fetch_.for_log()};
  }
  if (token.empty() || (token == refused && policy_.is_refused()))
    throw refused_token();
  return token;
}

void token_source::fetch(std::unique_lock<std::mutex>& lock,
                         const std::stop_token& stop) {
  is_fetching_ = true;
  lock.unlock();
  const auto asked_at = token_policy::clock::now();
  issued_token issued;
  auto tried = attempt(
    [&] {
      issued = token_in(http_client{service_}.ask(request_, stop));
      if (token_policy::clock::now() >= asked_at + issued.lifetime)
        throw unavailable("its token has expired before it arrived");
    },
    service_.secrets);
  lock.lock();
  is_fetching_ = false;
  if (tried.what == outcome::kind::done)
    policy_.fetched(std::move(issued.text), asked_at, issued.lifetime);
  else if (!stop.stop_requested()) // Otherwise the next caller tries at once.
    policy_.fetch_failed(token_policy::clock::now());
  last_fetch_ = std::move(tried);
  has_fetched_.notify_all();
}

} // namespace troupe::net::drivers
