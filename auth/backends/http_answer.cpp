#include "auth/backends/http_answer.hpp"

#include "auth/backends/login_fields.hpp"
#include "auth/user_table.hpp"
#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

std::string form_decoded(std::string_view text) {
  std::string spaced{text};
  std::ranges::replace(spaced, '+', ' ');
  auto decoded = unescape_name(spaced);
  if (!decoded)
    throw drivers::rejected("the answer is not a valid form");
  return std::move(*decoded);
}

json::object form_fields(std::string_view body) {
  json::object fields;
  body = body.substr(0, body.find_last_not_of("\r\n") + 1);
  for (const auto field : drivers::split(body, '&')) {
    const auto equals = field.find('=');
    if (equals == std::string_view::npos)
      throw drivers::rejected("the answer is not a valid form");
    fields[form_decoded(field.substr(0, equals))] =
      form_decoded(field.substr(equals + 1));
  }
  return fields;
}

json::object answer_fields(const drivers::http_response& response) {
  if (response.truncated)
    throw drivers::rejected("the answer is larger than 1 MiB");
  const auto type = base::lower_case(response.content_type);
  if (type.starts_with("application/x-www-form-urlencoded"))
    return form_fields(response.body);
  if (!type.empty() && !type.starts_with("application/json"))
    throw drivers::rejected(
      "the Content-Type of the answer must be application/json or "
      "application/x-www-form-urlencoded");
  json::error_code error;
  auto parsed = json::parse(response.body, error);
  if (error || !parsed.is_object())
    throw drivers::rejected("the answer is not a JSON object");
  return std::move(parsed.get_object());
}

/// Such a body comes from the service itself, and not from a proxy.
bool has_denying_body(const drivers::http_response& response) try {
  const auto fields = answer_fields(response);
  const auto* result = member_of(fields, "result");
  return result != nullptr && *result == "deny";
} catch (const std::exception&) {
  return false;
}

/// @returns the cause for denying the login, or an empty text.
std::string_view read_expire_at(const json::object& fields, std::int64_t now_ms,
                                account& who) {
  const auto* given = member_of(fields, "expire_at");
  if (given == nullptr)
    return {};
  if (!given->is_int64() || given->get_int64() > now_ms / 2)
    return "expire_at is not a time in whole seconds";
  if (given->get_int64() <= now_ms / 1'000)
    return "expire_at is in the past";
  who.expires_at_ms = given->get_int64() * 1'000;
  return {};
}

} // namespace

reply read_http_answer(const drivers::http_response& response, purpose used_for,
                       std::int64_t now_ms) {
  const auto status = response.status;
  if (status == 204)
    return {decision::allow, "the service allowed the client"};
  if (status / 100 == 4 && status != 408 && status != 429) {
    reply ignored{decision::ignore, "the service answered with a 4xx status"};
    // A proxy also answers so while the service is redeployed. For a login, the
    // status often means a wrong password, which must count towards lockouts.
    if (used_for == purpose::authorization && has_denying_body(response))
      ignored.denies_last = true;
    else if (used_for == purpose::authorization)
      ignored.inconclusive = "the service answered with HTTP status "
                             + std::to_string(status)
                             + ", and no other source decided";
    return ignored;
  }
  if (status != 200) {
    const auto reason =
      "the service answered with HTTP status " + std::to_string(status)
      + (status / 100 == 3 ? ", and redirects are not followed" : "");
    // An overloaded service must not be asked again for each connected client.
    const bool is_outage =
      status == 408 || status == 429 || (status >= 502 && status <= 504);
    throw is_outage ? drivers::misconfigured(reason)
                    : drivers::rejected(reason);
  }

  const auto fields = answer_fields(response);
  const auto* given = member_of(fields, "result");
  const auto result = given != nullptr ? as_plain_text(*given) : "ignore";
  if (result == "ignore")
    return {decision::ignore, "the service ignored the client"};
  if (result == "deny")
    return {decision::deny, "the service denied the client"};
  if (result != "allow")
    throw drivers::rejected(
      "the result in the answer is none of allow, deny and ignore");

  reply allowed{decision::allow, "the service allowed the client"};
  if (used_for == purpose::authorization)
    return allowed;
  auto problem = read_expire_at(fields, now_ms, allowed.who);
  if (problem.empty())
    problem = read_login_fields(fields, "acl", allowed.who);
  if (!problem.empty())
    return {.what = decision::deny, .cause = problem, .wrong_password = false};
  return allowed;
}

reply read_emqx4_answer(const drivers::http_response& response,
                        purpose used_for,
                        std::string_view mountpoint_attribute) {
  const auto status = response.status;
  // These come from a proxy whose service is down, and must not be cached.
  if (status >= 502 && status <= 504)
    throw drivers::misconfigured("the service answered with HTTP status "
                                 + std::to_string(status));
  if (status != 200)
    return {.what = decision::deny,
            .cause = "the service answered with another status than 200",
            .wrong_password = status < 500};
  if (response.body == "ignore")
    return {decision::ignore, "the service ignored the client"};
  reply allowed{decision::allow, "the service allowed the client"};
  if (used_for == purpose::authorization)
    return allowed;
  if (response.truncated)
    throw drivers::rejected("the answer is larger than 1 MiB");
  json::error_code error; // Any other text allows, too.
  const auto parsed = json::parse(response.body, error);
  if (error && response.body.find("\"mountpoint\"") != std::string::npos)
    throw drivers::rejected(
      "the answer has a mountpoint, but is no valid JSON");
  const auto* given =
    parsed.is_object() ? member_of(parsed.get_object(), "mountpoint") : nullptr;
  const auto mountpoint =
    given != nullptr ? as_plain_text(*given) : std::string{};
  if (!mountpoint_attribute.empty()) {
    // An empty value would lift the mountpoint, so a long one must not get it.
    if (!client_attributes{}.set(mountpoint_attribute, mountpoint))
      return {.what = decision::deny,
              .cause = "the mountpoint of the answer is too long or no text",
              .wrong_password = false};
    set_attribute(allowed.who, mountpoint_attribute, mountpoint);
  } else if (!mountpoint.empty()) {
    return {.what = decision::deny,
            .cause = "the answer has a mountpoint; set mountpoint_attribute, "
                     "and use that attribute as the listener's mountpoint",
            .wrong_password = false};
  }
  return allowed;
}

} // namespace troupe::auth::backends
