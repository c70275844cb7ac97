#pragma once
// Digests, Base64, hex digits and random bytes; all of it thread-safe.

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::base {

/// A value, or the mistake in the text and its remedy, as a sentence for the
/// author of that text.
template <class T>
using parsed = std::expected<T, std::string>;

/// The output of SHA-256.
using digest = std::array<std::uint8_t, 32>;

inline std::string_view view(const digest& x) noexcept {
  return {reinterpret_cast<const char*>(x.data()), x.size()};
}

/// From the operating system's source. @throws std::runtime_error if that
/// fails: nothing secret can be made then.
std::string random_bytes(std::size_t count);

/// In a time that depends on the sizes only. Unlike sizes are unequal.
bool equal_in_constant_time(std::string_view a, std::string_view b) noexcept;

/// Overwrites a secret, also where the compiler would leave that out.
void wipe(std::string& secret) noexcept;

digest sha256(std::string_view text);
/// @returns 64 bytes.
std::string sha512(std::string_view text);
digest hmac_sha256(std::string_view key, std::string_view text);

/// MD5 and SHA-1 are only for passwords that other systems have stored.
enum class hmac_hash : std::uint8_t {
  sha256,
  sha512,
  sm3,
  md5,
  sha1,
  sha224,
  sha384
};
/// In bytes.
std::size_t digest_size(hmac_hash with);
/// @throws std::runtime_error  OpenSSL is configured without the algorithm.
std::string digest_of(hmac_hash with, std::string_view text);
/// @throws std::runtime_error  OpenSSL is configured without the algorithm.
std::string hmac_of(hmac_hash with, std::string_view key,
                    std::string_view text);
/// PBKDF2 of RFC 8018 with HMAC. Takes about 0.5 us for each iteration.
std::string pbkdf2(hmac_hash with, std::string_view password,
                   std::string_view salt, std::uint32_t iterations,
                   std::size_t size);

enum class base64 : std::uint8_t {
  padded,   ///< RFC 4648 section 4, with its `=`
  unpadded, ///< the same without `=`, as in PHC strings
  adapted,  ///< without `=` and with `.` for `+`, as passlib writes PBKDF2
  lenient,  ///< `padded`, but surplus bits are ignored, as in EMQX
};
std::string to_base64(std::string_view bytes, base64 form);
/// Takes exactly the texts that `to_base64` makes; with `adapted` also `+`.
/// @returns none for anything else, and for surplus bits unless `lenient`.
std::optional<std::string> from_base64(std::string_view text, base64 form);

enum class hex_case : std::uint8_t { lower, upper };
std::string to_hex(std::string_view bytes, hex_case letters = hex_case::lower);
/// Appends exactly `digits` digits, which `number` must fit into.
void append_hex(std::string& to, std::uint64_t number, std::size_t digits,
                hex_case letters = hex_case::lower);
std::optional<std::string> from_hex(std::string_view text);

/// Digits alone, without sign or space. @returns none beyond 32 bits.
std::optional<std::uint32_t> to_number(std::string_view text) noexcept;

} // namespace troupe::base
