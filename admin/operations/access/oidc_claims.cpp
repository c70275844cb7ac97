#include "admin/operations/access/oidc_claims.hpp"

#include "admin/operations/errors.hpp"
#include "auth/backends/jwt_key.hpp"
#include "auth/backends/jwt_token.hpp"
#include "auth/backends/login_fields.hpp"
#include "base/secrets.hpp"
#include "net/drivers/failure.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;
namespace backends = auth::backends;

namespace {

constexpr std::size_t oidc_subject_max = 255; // section 2 of the standard

std::string derived_from(std::string_view ticket, std::string_view purpose) {
  return backends::to_base64url(base::view(base::hmac_sha256(ticket, purpose)));
}

const json::value* find_claim(const json::object& claims,
                              std::string_view path) {
  if (const auto* whole = backends::member_of(claims, path))
    return whole;
  for (auto dot = path.find('.'); dot != path.npos;
       dot = path.find('.', dot + 1))
    if (const auto* outer = claims.if_contains(path.substr(0, dot));
        outer != nullptr && outer->is_object())
      if (const auto* inner =
            find_claim(outer->get_object(), path.substr(dot + 1)))
        return inner;
  return nullptr;
}

/// @returns what is wrong, or an empty text.
std::string fault_in_claims(const json::object& claims,
                            const id_token_demands& demands) {
  if (const auto issuer = server::text_in(claims, "iss");
      issuer != demands.issuer)
    return "its issuer is " + issuer_for_log(issuer);
  const auto audience =
    claim_texts(claims, "aud").value_or(std::vector<std::string>{});
  if (!std::ranges::contains(audience, demands.client_id))
    return "its aud lacks the clientid";
  if ((audience.size() > 1 || claims.contains("azp"))
      && server::text_in(claims, "azp") != demands.client_id)
    return "its azp is not the clientid";
  if (server::text_in(claims, "nonce") != demands.nonce)
    return "its nonce belongs to another login";
  if (backends::member_of(claims, "exp") == nullptr)
    return "it has no exp";
  if (const auto fault = backends::time_fault(claims, demands.now_ms);
      !fault.empty())
    return std::string{fault} + "; compare the clocks of node and provider";
  const auto subject = server::text_in(claims, "sub");
  if (subject.empty() || subject.size() > oidc_subject_max
      || !claims.at("sub").is_string())
    return "its sub is not a text of 1 to 255 bytes";
  return {};
}

} // namespace

oidc_binding::oidc_binding(std::string_view ticket)
  : state(derived_from(ticket, "state")),
    nonce(derived_from(ticket, "nonce")),
    code_verifier(derived_from(ticket, "verifier")),
    code_challenge(
      backends::to_base64url(base::view(base::sha256(code_verifier)))) {}

std::string issuer_for_log(std::string_view issuer) {
  const auto end = issuer.find("://");
  return end == issuer.npos ? ops::in_quotes(issuer)
                            : ops::in_quotes(issuer.substr(end + 3)) + " over "
                                + ops::in_quotes(issuer.substr(0, end));
}

base::result<json::object> verified_claims(std::string_view id_token,
                                           const backends::jwt_key_set& keys,
                                           const id_token_demands& demands) {
  const auto refused = [](const std::string& why) {
    return ops::invalid("the ID token is refused: " + why);
  };
  const auto token = backends::jwt_token::parse(id_token);
  if (!token)
    return refused("it is missing, encrypted or malformed");
  // The key set is public, so anybody could sign with a secret in it.
  if (!backends::is_public_key_algorithm(token->algorithm))
    return refused("its algorithm is " + net::drivers::cited(token->algorithm)
                   + "; let the provider sign with RS256 or ES256");
  if (!keys.verifies(*token))
    return refused("no key for signatures at jwks_uri has signed it");
  auto claims = token->claims();
  if (const auto fault = fault_in_claims(claims, demands); !fault.empty())
    return refused(fault);
  return claims;
}

std::optional<std::vector<std::string>> claim_texts(const json::object& claims,
                                                    std::string_view path) {
  const auto* claim = find_claim(claims, path);
  if (claim == nullptr)
    return std::nullopt;
  std::vector<std::string> texts;
  const auto add = [&texts](const json::value& item) {
    if (!item.is_structured())
      texts.push_back(backends::as_plain_text(item));
  };
  if (const auto* list = claim->if_array())
    std::ranges::for_each(*list, add);
  else
    add(*claim);
  return texts;
}

std::optional<std::string> fill_with_claims(std::string_view pattern,
                                            const json::object& claims) {
  std::string filled;
  for (;;) {
    const auto start = pattern.find("${");
    const auto end = pattern.find('}', start);
    if (end == pattern.npos)
      return filled.append(pattern);
    const auto texts =
      claim_texts(claims, pattern.substr(start + 2, end - start - 2));
    if (!texts || texts->empty() || texts->front().empty())
      return std::nullopt;
    filled.append(pattern.substr(0, start)).append(texts->front());
    pattern.remove_prefix(end + 1);
  }
}

} // namespace troupe::admin
