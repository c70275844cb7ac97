#pragma once
// The device registry as an authenticator.

#include "auth/authenticator.hpp"
#include "base/result.hpp"
#include "devices/catalog.hpp"
#include "devices/device.hpp"

#include <memory>
#include <string_view>

namespace troupe::actors {

struct client_shared;

/// Returns the authenticator that `login` asks before all others. It reads the
/// device's row from its shard, and answers on that shard's reactor, or on a
/// hashing thread for an imported hash. It ignores unknown names unless it
/// enrolls them. The shard, and not `version_of`, ends outdated logins.
std::shared_ptr<auth::authenticator>
make_device_authenticator(client_shared& node);

/// Returns the credential of a secret as devices of this kind store it. A
/// password hash is checked and stays as it is.
base::result<devices::credential>
make_secret_credential(const devices::device_kind& kind,
                       std::string_view secret, std::int64_t now_ms);

} // namespace troupe::actors
