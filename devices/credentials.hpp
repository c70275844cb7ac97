#pragma once
// Creates and verifies credentials, and checks the settings of a device.

#include "base/result.hpp"
#include "devices/device.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

/// Returns 128 random bits as text.
std::string new_secret();
/// Returns a credential with a new ID. A `secret` that is a password hash in a
/// known format stays as it is.
/// @param readable  stores the secret itself, for a kind with `signed_login`.
base::result<credential> secret_credential(std::string_view secret,
                                           bool readable, std::int64_t now_ms);
/// Whether `stored` is what `secret_credential` may have made of `secret`. It
/// computes no slow hash, so that a repeated import is fast.
bool is_credential_of(const credential& stored, std::string_view secret);

/// Checks the name and all settings that need no lookup.
base::result<void> check_device(std::string_view name,
                                const device_settings& settings);

} // namespace troupe::devices
