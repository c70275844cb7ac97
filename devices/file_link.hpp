#pragma once
// The signed URLs of firmware files.

#include <cstddef>
#include <cstdint>
#include <optional>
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

/// What the URL of a download claims. Only `is_signed` shows that it is true.
struct file_url_claim {
  std::string name{};
  std::string device{};
  std::int64_t expires_at_s = 0;
  std::string signature{};
};

/// @param target  the path and the query of a request. A proxy may have left a
///                prefix before the path, and may have added parameters.
/// @returns nullopt unless it has the form that `signed_url` gives it.
std::optional<file_url_claim> parse_signed_url(std::string_view target);
bool is_signed(const file_url_claim& claim, const file_link& file);

/// Completes an error message about a name that `is_file_name` refuses.
inline constexpr std::string_view file_name_help =
  "a file's name has up to 128 bytes of letters in any script, digits, '.', "
  "'_' or '-', and "
  "does not begin with '.'";
/// A valid name needs no escaping in a JSON string.
bool is_file_name(std::string_view name);
/// The value of the header `Content-Disposition` for a file (RFC 6266).
std::string attachment_named(std::string_view name);

} // namespace troupe::devices
