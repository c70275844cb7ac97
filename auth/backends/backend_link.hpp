#pragma once
// A running back end, as a link of the authentication or authorization chain.

#include "auth/authenticator.hpp"
#include "auth/authorizer.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace troupe::auth::backends {

/// The node's settings that apply to each back end.
struct link_options {
  std::chrono::milliseconds cache_ttl{60'000}; ///< 0 turns the cache off
  std::size_t max_count = 1'000'000;           ///< cached answers; 0: none
  /// A request that has been queued for so long fails, since its client has
  /// been refused by then.
  std::chrono::milliseconds queue_timeout{10'000};
  /// How long after its expiry an answer still serves a connected client while
  /// the back end fails.
  std::chrono::milliseconds stale_max{600'000};
  /// How long a connected client with an expired answer waits for a new one.
  std::chrono::milliseconds refresh_wait{250};
  /// Limits `cache_ttl` for the answers other than `allow`.
  std::chrono::milliseconds refusal_ttl = std::chrono::milliseconds::max();
  /// If false, only the connection that has asked reuses an answer.
  bool stores_answers = true;
};

struct link_status {
  enum class state : std::uint8_t { connecting, connected, disconnected };
  state now = state::connecting; ///< `connecting` until the first attempt ends
  /// Why the last request or health check failed, without secrets. It is empty
  /// after a success, and is set for a connected back end that answers badly.
  std::string error{};
  bool has_keys = false; ///< from a JWKS, which serve while it is disconnected
};

/// `total` is the sum of the four counters that follow it.
struct link_stats {
  std::uint64_t total = 0;
  std::uint64_t allowed = 0;
  std::uint64_t denied = 0;
  std::uint64_t ignored = 0;
  std::uint64_t failed = 0;     ///< includes `queue_full`
  std::uint64_t queue_full = 0; ///< refused because of `queue_max`
  std::uint64_t cache_hits = 0;
  std::uint64_t stale_hits = 0; ///< expired answers given to connected clients
  std::uint64_t requests = 0;   ///< sent to the back end
  std::uint64_t request_errors = 0;
  std::size_t queued = 0; ///< a gauge
  std::size_t cached = 0; ///< a gauge
};

/// Thread-safe, and no call blocks. After its destruction, the workers answer
/// the requests that are under way and end. Its authenticator or authorizer may
/// be kept, and reports failures from then on.
class backend_link {
public:
  virtual ~backend_link() = default;

  /// Null for an ACL source. Its name is the id of the definition.
  virtual std::shared_ptr<authenticator> as_authenticator() const = 0;
  /// Null for an authenticator. Its name is the id of the definition, and is
  /// valid for as long as the process runs.
  virtual std::shared_ptr<authorizer> as_authorizer() const = 0;

  virtual link_status status() const = 0;
  virtual link_stats stats() const = 0;
  /// Forgets all answers, including those that are on their way.
  virtual void reset_cache() = 0;
};

} // namespace troupe::auth::backends
