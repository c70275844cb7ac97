#pragma once
// Creates and verifies credentials, and checks the settings of a device.

#include "base/result.hpp"
#include "devices/catalog.hpp"
#include "devices/device.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::devices {

inline constexpr std::size_t secret_bytes_max = 1'024;
/// Leaves room for the other attributes of a client.
inline constexpr std::size_t attributes_max = 50;

/// Checks the names, the number and the size of a device's attributes.
base::result<void> check_attributes(const text_map& attributes);

/// Returns 128 random bits as text.
std::string new_secret();
/// Whether `secret` begins like a password hash in a known format.
bool is_password_hash(std::string_view secret) noexcept;
/// Returns a credential with a new ID. A `secret` that is a password hash in a
/// known format stays as it is.
/// @param readable  stores the secret itself, for a kind with `signed_login`.
base::result<credential>
secret_credential(std::string_view secret, bool readable, std::int64_t now_ms,
                  secret_hash hash = secret_hash::sha256);
/// @param fingerprint  SHA-256 in hex, with or without colons. If it is empty,
///                     every trusted certificate with the device's name fits.
base::result<credential> certificate_credential(std::string_view fingerprint,
                                                std::int64_t now_ms);

/// Compares a password with one salted SHA-256 or SM3.
/// @returns nullopt if `hash` has another format, which is slow to compute.
std::optional<bool> matches_fast_hash(std::string_view hash,
                                      std::string_view password);
/// Whether `stored` is what `secret_credential` may have made of `secret`. It
/// computes no slow hash, so that a repeated import is fast. It also accepts
/// the hash itself, so a login must not use it.
bool is_credential_of(const credential& stored, std::string_view secret);

/// Checks the name and all settings that need no lookup.
base::result<void> check_device(std::string_view name,
                                const device_settings& settings);

} // namespace troupe::devices
