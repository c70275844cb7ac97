#pragma once
// The keys of a JWT authenticator, and the JWKS endpoint that has them.

#include "auth/backends/jwt_key.hpp"

#include <chrono>
#include <mutex>

namespace troupe::auth::backends {

/// Immutable and thread-safe.
class jwt_key_set {
public:
  /// A token without `kid` is tried with each key, so their number is limited.
  static constexpr std::size_t keys_max = 100;

  explicit jwt_key_set(std::vector<jwt_public_key> keys,
                       std::vector<jwt_shared_key> secrets = {})
    : keys_{std::move(keys)},
      secrets_{std::move(secrets)} {}
  /// Reads a JWKS document, and skips the keys that cannot verify tokens.
  static base::result<jwt_key_set> from_jwks(std::string_view document);

  /// Whether a key has this id. The empty id is always known.
  bool knows(std::string_view key_id) const;
  bool has_secrets() const noexcept { return !secrets_.empty(); }
  /// Tries the keys with the token's `kid` and those without an id. A token
  /// without `kid` is tried with all keys.
  bool verifies(const jwt_token& token) const;

private:
  std::vector<jwt_public_key> keys_;
  std::vector<jwt_shared_key> secrets_;
};

/// The current keys. Thread-safe, and callers pass the time.
class jwt_key_store {
public:
  using clock = std::chrono::steady_clock;

  void replace(jwt_key_set keys, clock::time_point expires_at);
  /// Null before the first keys, and after they have expired.
  std::shared_ptr<const jwt_key_set> current(clock::time_point now) const;

private:
  mutable std::mutex mutex_;
  std::shared_ptr<const jwt_key_set> keys_;
  clock::time_point expires_at_;
};

/// A back end that fills `store` from the setting `endpoint`. Its health check
/// fetches the keys. A query with a `kid` fetches them if that is unknown, and
/// one without values always does, but they do so at most every 10 seconds.
/// @throws net::drivers::bad_setting
std::shared_ptr<const backend>
make_jwks_backend(const boost::json::object& settings,
                  std::shared_ptr<jwt_key_store> store);

} // namespace troupe::auth::backends
