#pragma once
// An HMAC whose key is prepared once.

#include <memory>
#include <string>
#include <string_view>

struct evp_mac_ctx_st;

namespace troupe::auth::backends {

/// Immutable and thread-safe.
class keyed_hash {
public:
  /// @param digest  OpenSSL's name, such as `SHA256`.
  /// @param key     must not be empty.
  /// @throws std::runtime_error  OpenSSL lacks the algorithm.
  keyed_hash(std::string digest, std::string_view key);

  /// @throws std::runtime_error
  std::string of(std::string_view text) const;

private:
  std::shared_ptr<evp_mac_ctx_st> prepared_;
};

} // namespace troupe::auth::backends
