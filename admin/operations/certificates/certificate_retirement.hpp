#pragma once
// Keeps the certificate of a deleted device or user from logging in as a client
// of the head office.

#include "base/result.hpp"
#include "devices/device.hpp"

#include <string>
#include <vector>

namespace troupe::server {
class broker;
} // namespace troupe::server

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin::ops {

/// Every node keeps the retired names in memory, so only those are retired that
/// a certificate can have.
class certificate_retirement {
public:
  /// Reads the settings, so it runs on the control thread.
  static certificate_retirement of(server::broker& broker);

  // These block. Call them before the deletion.
  base::result<void> of_devices(const std::vector<devices::device>& all) const;
  base::result<void> of_users(const std::vector<std::string>& names) const;

private:
  certificate_retirement(actors::shared_state& node, bool admits_unlisted)
    : node_(&node),
      admits_unlisted_(admits_unlisted) {}

  actors::shared_state* node_;
  bool admits_unlisted_; ///< A certificate logs in without a user of its name.
};

} // namespace troupe::admin::ops
