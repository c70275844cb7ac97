#pragma once
// Compares what a client shows at its login with a device's credentials.

#include "devices/catalog.hpp"
#include "devices/device.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// The parts of a login in Aliyun's form. They borrow from the CONNECT's names.
struct signed_login {
  std::string_view client_id{}; ///< the part before the first `|`
  std::string_view device{};
  std::string_view kind{};
  std::string_view method = "hmacmd5";
  std::optional<std::string_view> timestamp{};
};

/// Reads the Client Identifier `ID|securemode=3,signmethod=M,timestamp=T|` and
/// the user name `NAME&KIND`. @returns nullopt if either has another form.
std::optional<signed_login> parse_signed_login(std::string_view client_id,
                                               std::string_view user_name);

struct login_proof {
  std::optional<std::string_view> password{};
  // Of a trusted certificate; empty if they are not known.
  std::string_view common_name{};
  std::string_view fingerprint{};
  /// If it is set, the password is a signature.
  std::optional<signed_login> signature{};
};

struct slow_hash {
  std::string text{};
  std::uint64_t login_version = 0; ///< of a login that fits it
};

struct proof_result {
  /// `certificate`, `secret` or `signature`; empty if no credential fits.
  std::string_view accepted_by{};
  /// The imported hashes that may still fit the password. They are too slow for
  /// a reactor.
  std::vector<slow_hash> slow_hashes{};
  std::uint64_t login_version = 0; ///< if a credential fits
};

/// Pending credentials come first. It does not consider whether the device is
/// enabled.
proof_result check_proof(const device& known, const device_kind& kind,
                         const login_proof& proof);

/// Whether a subject in the form of RFC 2253 has `OU=unit`.
bool has_organizational_unit(std::string_view subject, std::string_view unit);

} // namespace troupe::devices
