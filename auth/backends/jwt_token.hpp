#pragma once
// JSON Web Tokens in the compact form of RFC 7515, and the rules for their
// claims.

#include "auth/backends/backend.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::auth::backends {

inline constexpr std::size_t token_bytes_max = 32'768;

/// The base64url encoding without padding, which it tolerates.
std::optional<std::string> from_base64url(std::string_view text);
std::string to_base64url(std::string_view bytes);

/// Checks `nbf` and `exp`, if present. @returns the fault, or an empty text.
std::string_view time_fault(const boost::json::object& claims,
                            std::int64_t now_ms);

/// A token whose signature is not verified yet. It borrows the token's text.
struct jwt_token {
  std::string algorithm{};
  std::string key_id{};           ///< empty without `kid`
  std::string_view signed_text{}; ///< header and payload
  std::string_view payload{};     ///< still encoded
  std::string signature{};

  /// Reads only the header, so that unsigned claims cost nothing.
  /// @returns nothing if the text is not a token, or if its header is too large
  ///          or demands an extension.
  static std::optional<jwt_token> parse(std::string_view text);
  /// Empty if the payload is not a JSON object.
  boost::json::object claims() const;
};

/// Decides about a token with a valid signature. Immutable and thread-safe.
class claims_policy {
public:
  /// @throws net::drivers::bad_setting
  explicit claims_policy(const boost::json::object& settings);

  /// @param now_ms  milliseconds since 1970.
  authentication_answer decide(const jwt_token& token,
                               const client_values& client,
                               std::int64_t now_ms) const;
  /// Whether `audience` or `verify_claims` demands a value of `aud`.
  bool checks_audience() const;

private:
  void expect(std::string_view name, const boost::json::value& value);
  /// @returns the name of the first claim that differs, or null.
  const std::string* first_mismatch(const boost::json::object& claims,
                                    const client_values& client) const;

  std::vector<std::pair<std::string, request_template>> expected_;
  std::string name_claim_; ///< empty: none
  std::string acl_claim_;
  bool disconnect_after_expire_;
  bool is_user_name_; ///< the token is sent as the user name
  bool is_emqx4_;     ///< only the ACL claim describes the account
};

} // namespace troupe::auth::backends
