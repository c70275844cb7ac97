#pragma once
// The signed URLs of firmware files.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

inline constexpr std::size_t file_part_bytes = std::size_t{256} << 10;
inline constexpr std::size_t file_bytes_max = std::size_t{256} << 20;

/// What a shard needs to sign a file's URL.
struct file_link {
  std::string name{}; ///< as in `${file:NAME}`
  std::string id{};   ///< an identifier that no other upload has
  std::string key{};  ///< the secret of its signatures

  friend bool operator==(const file_link&, const file_link&) = default;
};

/// The result needs no escaping in a JSON string. Replicas must agree on it.
/// @param base_url  without a slash at its end.
std::string signed_url(std::string_view base_url, const file_link& file,
                       std::string_view device, std::int64_t expires_at_s);

} // namespace troupe::devices
