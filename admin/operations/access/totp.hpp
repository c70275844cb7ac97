#pragma once
// Time-based one-time passwords (RFC 6238), with the parameters that every
// authenticator app supports: HMAC-SHA-1, six digits and 30 seconds.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin::totp {

inline constexpr std::size_t secret_bytes = 20;
inline constexpr std::int64_t step_ms = 30'000;

/// @param step  the number of time steps since 1970
std::string code_at(std::string_view secret, std::int64_t step);

/// Tolerates a clock that is wrong by one step.
/// @param used_step  that of the last accepted code; 0 if there was none
/// @returns the step of the code, if it is right and later than `used_step`.
std::optional<std::int64_t> verify(std::string_view secret,
                                   std::string_view code, std::int64_t now_ms,
                                   std::int64_t used_step);

/// The form in which users type a secret: RFC 4648, without padding.
std::string to_base32(std::string_view secret);
/// The `otpauth:` URI that authenticator apps read from a QR code.
std::string enrolment_uri(std::string_view user_name, std::string_view secret);

} // namespace troupe::admin::totp
