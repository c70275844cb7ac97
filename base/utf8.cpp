#include "base/utf8.hpp"

#include <bit>
#include <cassert>
#include <simdjson.h>

namespace troupe::base {

bool is_utf8(std::string_view text) noexcept {
  return text.empty() || simdjson::validate_utf8(text);
}

std::size_t utf8_character_size(std::string_view text) noexcept {
  assert(!text.empty());
  const auto size = static_cast<std::size_t>(
    std::countl_one(static_cast<unsigned char>(text.front())));
  return size == 0 ? 1 : is_utf8(text.substr(0, size)) ? size : 0;
}

} // namespace troupe::base
