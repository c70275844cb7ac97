#pragma once
// The messages of AWS IoT's CreateCertificateFromCsr, and who may send them.

#include "base/result.hpp"
#include "devices/changes.hpp"
#include "net/transport.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

/// The topics of the answers begin with it too.
inline constexpr std::string_view renewal_topic =
  "$aws/certificates/create-from-csr/json";
inline constexpr std::size_t renewal_bytes_max = 16'384;
/// Begins the ID of a credential that a renewal has added. It is stored.
inline constexpr std::string_view renewed_id_prefix = "renewed-";

/// Returns the `certificateSigningRequest` of a payload.
base::result<std::string> read_renewal_payload(std::string_view payload);

/// Only a certificate that is the device's own is renewed. A secret alone would
/// let whoever registers a name obtain the CA's signature for it.
/// @param shown  the certificate of the connection; empty if there is none.
base::result<void> check_renewal_right(const device& subject,
                                       std::uint64_t login_version,
                                       const net::peer_certificate& shown);
/// Whether a renewed certificate needs a credential of its own.
bool pins_certificate(const device_settings& settings);

/// The `statusCode` for the error. `internal` stands for a CA that has refused
/// the request, or has given a wrong answer.
std::uint16_t renewal_status(const base::error& failure) noexcept;
reply renewal_rejected(const base::error& failure);
reply renewal_accepted(std::string_view fingerprint, std::string_view pem);

} // namespace troupe::devices
