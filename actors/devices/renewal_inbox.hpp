#pragma once
// Passes signing requests from the reactors to the layer that knows the CA.

#include "base/result.hpp"
#include "devices/changes.hpp"
#include "net/transport.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace troupe::net {
class tls_context;
} // namespace troupe::net

namespace troupe::actors {

struct renewal_request {
  std::string device{};
  std::string tenant{};
  std::uint64_t login_version = 0;
  std::string address{};
  net::peer_certificate certificate{}; ///< of the connection; may be empty
  /// Null unless the listener itself has verified the certificate.
  std::shared_ptr<const net::tls_context> listener{};
  std::string payload{};
  /// Any thread may call it while the node runs.
  std::function<void(devices::reply)> answer{};
};

/// Thread-safe.
class renewal_inbox {
public:
  /// It must not block. After a success, it has to answer the request.
  using handler = std::function<base::result<void>(const renewal_request&)>;

  /// When this returns, the earlier handler is not running.
  void set_handler(handler next) {
    const std::lock_guard lock(mutex_);
    handler_ = std::move(next);
  }

  base::result<void> submit(const renewal_request& request) {
    const std::lock_guard lock(mutex_);
    if (!handler_)
      return base::error{base::error_kind::unavailable,
                         "the broker is starting or stopping; try again later"};
    return handler_(request);
  }

private:
  std::mutex mutex_; ///< guards `handler_`
  handler handler_;
};

} // namespace troupe::actors
