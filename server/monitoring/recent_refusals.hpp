#pragma once
// Clients whose logins or requests were refused of late.

#include <chrono>
#include <cstdint>
#include <list>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::server {

/// Bounded, since strangers choose the names: the client that was refused
/// longest ago makes room. Thread-safe.
class recent_refusals {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::size_t clients_max = 200;
  static constexpr std::size_t text_max = 256; ///< Longer texts are shortened.
  static constexpr std::chrono::minutes remembered{10};

  /// The last refusal of a Client Identifier.
  struct refusal {
    std::string client_id;
    std::string user_name;
    std::string peer;
    std::string why;
    time_point at;
    std::uint64_t times = 1;
    std::string by{};        ///< the authenticator or ACL source; may be empty
    std::uint8_t reason = 0; ///< the Reason Code of a CONNACK; 0: none
    // Of a request that the ACL has denied:
    bool is_publish = false;
    std::string topic{};
    std::string rule{};
  };

  void add(refusal x);
  /// The newest first.
  std::vector<refusal> latest(time_point now) const;

private:
  mutable std::mutex mutex_;
  std::list<refusal> all_; ///< the newest first
  std::unordered_map<std::string_view, std::list<refusal>::iterator> by_client_;
};

} // namespace troupe::server
