#include "auth/backends/jwt_token.hpp"

#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/login_fields.hpp"
#include "base/secrets.hpp"
#include "protocol/topic.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>

#include <algorithm>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr std::size_t token_header_max = 8'192; // room for a certificate chain
constexpr std::size_t key_id_max = 1'024;
/// The start of the year 10000.
constexpr double token_seconds_max = 253'402'300'800.0;
/// How far the issuer's clock may be ahead.
constexpr double nbf_leeway_seconds = 60;

/// One decoded part of a token. Small ones are parsed without allocations.
class token_part {
public:
  explicit token_part(std::string_view encoded)
    : memory_{buffer_, sizeof buffer_},
      value_(parse_in(encoded, memory_)) {}

  /// Null if the part is not a JSON object.
  const json::object* fields() const noexcept { return value_.if_object(); }

private:
  static json::value parse_in(std::string_view encoded,
                              json::monotonic_resource& memory) {
    const auto text = from_base64url(encoded);
    if (!text)
      return {};
    json::error_code error; // The result is null after an error.
    return json::parse(*text, error, &memory);
  }

  unsigned char buffer_[1'024];
  json::monotonic_resource memory_;
  json::value value_;
};

/// A time in seconds. Some issuers write milliseconds, which as seconds would
/// be beyond the year 9999.
std::optional<double> seconds_in(const json::value& claim) {
  const auto number = as_number(claim);
  if (!number || *number >= token_seconds_max * 1'000)
    return std::nullopt;
  return *number < token_seconds_max ? *number : *number / 1'000;
}

/// @returns the cause for denying the login, or an empty text.
std::string_view read_validity(const json::object& claims, std::int64_t now_ms,
                               account& who) {
  const auto now = static_cast<double>(now_ms) / 1'000;
  if (const auto* given = member_of(claims, "nbf")) {
    const auto seconds = seconds_in(*given);
    if (!seconds)
      return "the token's nbf is not a time";
    if (now + nbf_leeway_seconds < *seconds)
      return "the token is not valid yet";
  }
  if (const auto* given = member_of(claims, "exp")) {
    const auto seconds = seconds_in(*given);
    if (!seconds)
      return "the token's exp is not a time";
    if (now >= *seconds)
      return "the token has expired";
    who.expires_at_ms = static_cast<std::int64_t>(*seconds * 1'000);
  }
  return {};
}

/// EMQX 4 also checks `iat`. It allows for no clock skew, reads all times as
/// seconds, and refuses null.
bool has_times_of_emqx4(const json::object& claims, std::int64_t now_ms) {
  for (const std::string_view name : {"iat", "nbf", "exp"}) {
    const auto* given = claims.if_contains(name);
    if (given == nullptr)
      continue;
    const auto seconds = as_number(*given);
    if (!seconds
        || (name != "exp" && *seconds * 1'000 > static_cast<double>(now_ms)))
      return false;
  }
  return true;
}

/// Replaces a token as the user name. The token is a secret, and a session must
/// keep its owner when the token is renewed.
std::string user_name_in(const json::object& claims) {
  for (const auto* claim : {"username", "sub"})
    if (auto name = drivers::text_of(claims, claim);
        !name.empty() && protocol::is_valid_utf8(name))
      return name;
  return "jwt";
}

} // namespace

std::optional<std::string> from_base64url(std::string_view text) {
  std::string standard{text.substr(0, text.find_last_not_of('=') + 1)};
  for (auto& c : standard) {
    if (c == '+' || c == '/')
      return std::nullopt;
    if (c == '-')
      c = '+';
    else if (c == '_')
      c = '/';
  }
  return base::from_base64(standard, base::base64::unpadded);
}

std::string to_base64url(std::string_view bytes) {
  auto text = base::to_base64(bytes, base::base64::unpadded);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::string_view time_fault(const json::object& claims, std::int64_t now_ms) {
  account unused;
  return read_validity(claims, now_ms, unused);
}

json::object jwt_token::claims() const {
  const token_part part{payload};
  // A plain copy would share the memory of the part.
  return part.fields() != nullptr
           ? json::object(*part.fields(), json::storage_ptr{})
           : json::object{};
}

std::optional<jwt_token> jwt_token::parse(std::string_view text) {
  const auto first = text.find('.');
  if (first > token_header_max)
    return std::nullopt;
  const auto second = text.find('.', first + 1);
  if (second == std::string_view::npos)
    return std::nullopt;
  const token_part header{text.substr(0, first)};
  const auto* fields = header.fields();
  auto decoded = from_base64url(text.substr(second + 1));
  if (fields == nullptr || fields->contains("crit") || !decoded)
    return std::nullopt;
  jwt_token token{.algorithm = drivers::text_of(*fields, "alg"),
                  .signed_text = text.substr(0, second),
                  .payload = text.substr(first + 1, second - first - 1),
                  .signature = std::move(*decoded)};
  if (const auto* id = member_of(*fields, "kid"))
    token.key_id = as_plain_text(*id);
  if (token.key_id.size() > key_id_max)
    return std::nullopt;
  return token;
}

claims_policy::claims_policy(const json::object& settings)
  : acl_claim_{drivers::text_of(settings, "acl_claim_name")},
    disconnect_after_expire_{
      drivers::boolean_of(settings, "disconnect_after_expire")},
    is_user_name_{drivers::text_of(settings, "from") == "username"},
    is_emqx4_{is_emqx4(settings)} {
  if (const auto name = drivers::text_of(settings, "name_claim");
      name != any_claim)
    name_claim_ = name;
  if (const auto audience = drivers::text_of(settings, "audience");
      !audience.empty() && audience != any_claim)
    expect("aud", json::string_view{audience});
  const auto* given = member_of(settings, "verify_claims");
  if (given == nullptr)
    return;
  if (given->is_object()) {
    for (const auto& member : given->get_object())
      expect(member.key(), member.value());
    return;
  }
  constexpr auto wrong_form =
    R"(verify_claims: must be an object such as {"sub": "${username}"}, or a )"
    "list of objects with name and value";
  if (!given->is_array())
    throw drivers::bad_setting{wrong_form};
  for (const auto& item : given->get_array()) {
    const auto* pair = item.if_object();
    const auto* value = pair != nullptr ? member_of(*pair, "value") : nullptr;
    if (value == nullptr)
      throw drivers::bad_setting{wrong_form};
    expect(drivers::text_of(*pair, "name"), *value);
  }
}

bool claims_policy::checks_audience() const {
  return std::any_of(expected_.begin(), expected_.end(),
                     [](const auto& entry) { return entry.first == "aud"; });
}

void claims_policy::expect(std::string_view name, const json::value& value) {
  if (name.empty() || value.is_structured() || value.is_null())
    throw drivers::bad_setting{
      "verify_claims: each claim needs a name, and text as its value"};
  expected_.emplace_back(name, request_template{as_plain_text(value),
                                                template_scope::login,
                                                "verify_claims"});
}

const std::string*
claims_policy::first_mismatch(const json::object& claims,
                              const client_values& client) const {
  for (const auto& entry : expected_) {
    const auto wanted = entry.second.render(client);
    const auto is_wanted = [&](const json::value& claim) {
      return (is_emqx4_ ? claim.is_string() : !claim.is_structured())
             && as_plain_text(claim) == wanted;
    };
    const auto* claim = member_of(claims, entry.first);
    if (claim == nullptr)
      return &entry.first;
    const auto* list =
      entry.first == "aud" && !is_emqx4_ ? claim->if_array() : nullptr;
    if (list != nullptr ? std::none_of(list->begin(), list->end(), is_wanted)
                        : !is_wanted(*claim))
      return &entry.first;
  }
  return nullptr;
}

authentication_answer claims_policy::decide(const jwt_token& token,
                                            const client_values& client,
                                            std::int64_t now_ms) const {
  const token_part payload{token.payload};
  const auto* claims = payload.fields();
  if (claims == nullptr)
    return authentication_answer::denied(
      "the token's claims are not a JSON object");
  account who;
  if (const auto cause = read_validity(*claims, now_ms, who); !cause.empty())
    return authentication_answer::denied(cause);
  if (is_emqx4_ && !has_times_of_emqx4(*claims, now_ms))
    return authentication_answer::denied(
      "the token's iat or nbf is in the future, or a time is no number");
  if (const auto* name = first_mismatch(*claims, client))
    return authentication_answer::denied(
      "a claim of the token differs from audience or verify_claims", *name);
  if (!is_emqx4_) {
    if (const auto cause = read_login_fields(*claims, acl_claim_, who);
        !cause.empty())
      return authentication_answer::denied(cause);
  } else if (const auto* rules = member_of(*claims, acl_claim_)) {
    who.login_acl = emqx4_token_acl(*rules);
    if (!who.login_acl)
      return authentication_answer::denied("the ACL of the login is malformed");
  }
  who.disconnect_after_expire = disconnect_after_expire_;
  // In EMQX 4 the token stays the name, so it gets no rights of the user that
  // it names. The slash also keeps the name out of the topics of allow rules.
  if (name_claim_.empty()) {
    if (is_user_name_)
      who.user_name = (is_emqx4_ ? "jwt/" : "") + user_name_in(*claims);
    return authentication_answer::allowed(std::move(who), "token");
  }
  const auto* name = member_of(*claims, name_claim_);
  if (name != nullptr && (name->is_string() || name->is_int64()))
    who.user_name = as_plain_text(*name);
  if (who.user_name.empty())
    return authentication_answer::denied("the token lacks its name_claim",
                                         name_claim_);
  // Attributes and lockouts have used the name in the CONNECT, so it must fit.
  if (const auto sent = client.who.user_name.value_or("");
      !is_user_name_ && !sent.empty() && sent != who.user_name)
    return authentication_answer::denied(
      "the User Name differs from the token's name_claim", name_claim_);
  return authentication_answer::allowed(std::move(who), "token");
}

} // namespace troupe::auth::backends
