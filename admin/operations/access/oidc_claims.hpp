#pragma once
// What the claims of an OpenID provider say about a login. No I/O happens here.

#include "auth/backends/jwt_key_set.hpp"
#include "base/result.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// The values of one login. All derive from a random ticket, which only the
/// browser that began the login keeps, so the nodes share no state.
struct oidc_binding {
  explicit oidc_binding(std::string_view ticket);

  std::string state;
  std::string nonce;
  std::string code_verifier; ///< of PKCE (RFC 7636)
  std::string code_challenge;
};

/// An issuer is public, but the log would mask its path, as that of any URL.
/// This names the scheme and the rest separately.
std::string issuer_for_log(std::string_view issuer);

struct id_token_demands {
  std::string_view issuer;
  std::string_view client_id;
  std::string_view nonce;
  std::int64_t now_ms = 0;
};

/// Validates an ID token by section 3.1.3.7 of OpenID Connect Core.
/// @returns its claims, which have a text in `sub`.
base::result<boost::json::object>
verified_claims(std::string_view id_token,
                const auth::backends::jwt_key_set& keys,
                const id_token_demands& demands);

/// The texts of a claim that is one text or a list; nullopt if it is missing.
/// @param path  A dot belongs to a name or leads into an object.
std::optional<std::vector<std::string>>
claim_texts(const boost::json::object& claims, std::string_view path);

/// Replaces each `${CLAIM}`; nullopt if one of the claims is missing or empty.
std::optional<std::string> fill_with_claims(std::string_view pattern,
                                            const boost::json::object& claims);

} // namespace troupe::admin
