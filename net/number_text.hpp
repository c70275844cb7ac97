#pragma once
// Numbers that peers, servers and settings give as text.

#include <charconv>
#include <string_view>

namespace troupe::net {

/// Whether all of `text` is a decimal number that `into` can hold. If it is
/// not, `into` may have changed.
template <class Number>
bool read_number(std::string_view text, Number& into) noexcept {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), into);
  return error == std::errc{} && end == text.end();
}

} // namespace troupe::net
