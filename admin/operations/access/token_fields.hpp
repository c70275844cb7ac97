#pragma once
// The parts of a login token, which dots separate.

#include <charconv>
#include <cstdint>
#include <ranges>
#include <string_view>

namespace troupe::admin {

/// The signature follows them, and only `login_tokens` checks it.
enum class token_field : std::uint8_t {
  name, ///< of the user, in hex
  version,
  ends_ms,
  salt,
  revision, ///< of the newest record that a node needs to accept the token
};

/// Empty if the token lacks the field.
inline std::string_view text_in_token(std::string_view token,
                                      token_field field) {
  auto rest =
    token | std::views::split('.') | std::views::drop(static_cast<int>(field));
  return rest.empty() ? std::string_view{} : std::string_view{rest.front()};
}

/// 0 unless the whole field is a number.
inline std::uint64_t number_in_token(std::string_view token,
                                     token_field field) {
  const auto text = text_in_token(token, field);
  const auto* const end = text.data() + text.size();
  std::uint64_t number = 0;
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): `end` bounds it.
  return std::from_chars(text.data(), end, number).ptr == end ? number : 0;
}

} // namespace troupe::admin
