#pragma once
// Replaces a credential without locking its device out (ADR 58).
//
// Certificates are one family of credentials, and all secrets are the other.
// Shards call these functions, so other results need a cluster version.

#include "devices/device.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::devices {

/// A device that has repeated its signing request may keep any of the answers.
inline constexpr std::size_t pending_certificates_max = 10;

bool is_same_family(const credential& a, const credential& b) noexcept;
/// The most credentials that can be left once the pending ones were used.
std::size_t settled_count(const std::vector<credential>& all);

/// Adds a credential, which is pending if there is one of its family. It
/// displaces a pending secret, or the oldest of too many pending certificates.
void rotate_credential(std::vector<credential>& all, credential next);

/// The version of a login with this credential. A pending one has its own,
/// which becomes the device's when the connection is reported.
std::uint64_t login_version_for(const device& subject, const credential& used);
/// Whether a connection with this version may stay.
bool is_valid_login(const device& subject, std::uint64_t login_version);
/// If the version is that of a pending credential, retires the earlier ones of
/// its family with their logins. @returns whether the device has changed.
bool settle_credential(device& subject, std::uint64_t login_version);

/// Whether a change disconnects the device. A further credential does not, and
/// neither does the removal of a pending one.
bool invalidates_logins(const device_settings& before,
                        const device_settings& after);

} // namespace troupe::devices
