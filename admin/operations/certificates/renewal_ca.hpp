#pragma once
// The CA that signs the requests of devices: an HTTP service, or a file.

#include "base/result.hpp"
#include "devices/device.hpp"

#include <chrono>
#include <memory>
#include <stop_token>
#include <string>

namespace troupe::config {
struct device_renewal;
} // namespace troupe::config

namespace troupe::net {
class signing_request;
struct peer_certificate;
} // namespace troupe::net

namespace troupe::admin {

/// Borrowed for one call.
struct signing_order {
  const net::signing_request& csr;
  const devices::device& device;
  const net::peer_certificate& current;
};

/// Immutable and thread-safe.
class renewal_ca {
public:
  explicit renewal_ca(std::chrono::milliseconds limit) : timeout_(limit) {}
  virtual ~renewal_ca() = default;

  /// Returns PEM text, which the caller has to check. It blocks. The error is
  /// `unavailable` or, for a refusal, `internal`. Its message may name hosts,
  /// so it is only for operators.
  virtual base::result<std::string> sign(const signing_order& order,
                                         const std::stop_token& stop) const = 0;
  std::chrono::milliseconds timeout() const noexcept { return timeout_; }

private:
  std::chrono::milliseconds timeout_;
};

/// Reads the files that the settings name. @returns null if renewals are off.
/// @throws std::runtime_error  naming the wrong setting.
std::shared_ptr<const renewal_ca>
renewal_ca_of(const config::device_renewal& settings);

} // namespace troupe::admin
