#pragma once
// The header `Range` of RFC 9110, section 14.

#include <cstdint>
#include <string_view>

namespace troupe::admin {

struct byte_range {
  enum class kind : std::uint8_t {
    whole,         ///< status 200
    partial,       ///< status 206
    unsatisfiable, ///< status 416
  };
  kind what = kind::whole;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;

  friend bool operator==(const byte_range&, const byte_range&) = default;
};

/// The result lies within the file. As the RFC allows, a header that is
/// malformed or has several ranges selects the whole file.
byte_range parse_byte_range(std::string_view header, std::uint64_t file_size);

} // namespace troupe::admin
