#pragma once
// The keys that verify the signatures of tokens (RFC 7518 and RFC 8037).

#include "auth/backends/jwt_token.hpp"
#include "auth/backends/keyed_hash.hpp"
#include "base/result.hpp"

#include <array>
#include <memory>

struct evp_pkey_st;

namespace troupe::auth::backends {

/// A shared secret, for HS256, HS384 and HS512. Immutable and thread-safe.
class jwt_secret {
public:
  explicit jwt_secret(std::string_view secret);
  bool verifies(const jwt_token& token) const;

private:
  std::array<keyed_hash, 3> hashes_;
};

/// A shared secret in a JWKS: a key with `"kty": "oct"`. Immutable and
/// thread-safe.
class jwt_shared_key {
public:
  /// @returns nothing if it is malformed, shorter than 32 bytes (RFC 7518,
  ///          3.2), or not a secret for signatures.
  static std::optional<jwt_shared_key> from_jwk(const boost::json::object& jwk);

  /// The `kid`, or empty.
  const std::string& id() const noexcept { return id_; }
  bool verifies(const jwt_token& token) const;

private:
  explicit jwt_shared_key(std::string_view secret) : secret_{secret} {}

  jwt_secret secret_;
  std::string id_;
  std::string algorithm_; ///< the only one that the JWK allows, or empty
};

/// Whether a shared secret has this `alg`.
bool is_hmac_algorithm(std::string_view algorithm);

/// Whether some kind of public key has this `alg`.
bool is_public_key_algorithm(std::string_view algorithm);

/// An RSA, EC or EdDSA key. It verifies only the algorithms of its kind, so it
/// never serves as an HMAC secret. Immutable and thread-safe.
class jwt_public_key {
public:
  /// Reads a public key or a certificate.
  static base::result<jwt_public_key> from_pem(std::string_view pem);
  /// Reads a JSON Web Key (RFC 7517).
  /// @returns nothing if it is malformed, too weak, or not a public key for
  ///          signatures.
  static std::optional<jwt_public_key> from_jwk(const boost::json::object& jwk);

  /// The `kid`, or empty.
  const std::string& id() const noexcept { return id_; }
  bool verifies(const jwt_token& token) const;

private:
  explicit jwt_public_key(std::shared_ptr<evp_pkey_st> key);

  std::shared_ptr<evp_pkey_st> key_;
  std::string kind_; ///< `RSA`, `EdDSA` or a curve; empty if it is unusable
  std::string id_;
  std::string algorithm_; ///< the only one that a JWK allows, or empty
};

} // namespace troupe::auth::backends
