#pragma once
// Zstandard for the rows that nodes send each other. Reactors do not call it.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::base {

inline constexpr std::size_t uncompressed_bytes_max = std::size_t{4} << 20;

/// Returns an empty string if `plain` exceeds the limit or would not shrink.
std::string compress(std::string_view plain);
/// Returns nullopt if the frame is malformed or its content exceeds the limit.
std::optional<std::string> decompress(std::string_view frame);

} // namespace troupe::base
