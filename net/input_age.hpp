#pragma once
// How long a client's bytes have waited in the kernel.

#include <chrono>

namespace troupe::net {

/// The longest tick of the kernel's clock, and so the error of `input_age`.
inline constexpr std::chrono::milliseconds input_age_error{10};

/// How long ago the first packet of a connection arrived. Returns 0 for a
/// socket that is not TCP.
/// @param has_more  The caller has read further bytes behind that packet.
std::chrono::milliseconds input_age(int fd, bool has_more) noexcept;

} // namespace troupe::net
