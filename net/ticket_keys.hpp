#pragma once
// The keys that seal session tickets.

#include "base/secrets.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace troupe::net {

/// Random keys, which exist only in memory. A key seals new tickets for one
/// ticket lifetime, and opens them for another. Thread-safe (RFC 5077, section
/// 4).
class ticket_keys {
public:
  using clock_time = std::chrono::steady_clock::time_point;
  struct secret {
    base::digest scope{}; ///< of a listener's name and of whom it trusts
    std::array<std::uint8_t, 16> name{};
    std::array<std::uint8_t, 32> encrypt{}; ///< AES-256-CBC
    std::array<std::uint8_t, 32> sign{};    ///< HMAC-SHA-256
  };
  struct key : secret {
    clock_time expires_at;
  };

  /// The keys of all listeners of the broker, which outlive a reload.
  static const std::shared_ptr<ticket_keys>& of_process();

  /// Returns the key for a new ticket, and makes one if none fits.
  /// @throws tls_error without random bytes
  key current(const base::digest& scope, std::chrono::seconds lifetime,
              clock_time now);
  std::optional<key> find(const base::digest& scope, const std::uint8_t* name,
                          clock_time now);
  std::vector<key> all(clock_time now);
  /// Takes the keys of another node. A known key keeps its expiry.
  void add(const std::vector<key>& keys);
  /// No earlier ticket is accepted any more.
  void clear();

private:
  void expire(clock_time now);

  std::mutex mutex_;
  std::vector<key> keys_; ///< guarded by mutex_
};

} // namespace troupe::net
