#include "base/utf8.hpp"

#include <simdjson.h>

namespace troupe::base {

bool is_utf8(std::string_view text) noexcept {
  return text.empty() || simdjson::validate_utf8(text);
}

} // namespace troupe::base
