#include "rules/sql/functions/base64.hpp"

#include "base/secrets.hpp"
#include "rules/sql/functions/call.hpp"

namespace troupe::rules::sql {

std::string to_base64(std::string_view bytes) {
  check_text_size(bytes.size());
  return base::to_base64(bytes, base::base64::padded);
}

std::string from_base64(std::string_view text) {
  auto bytes = base::from_base64(text, base::base64::lenient);
  if (!bytes)
    fail("the text is not Base64, or has another alphabet or padding");
  return std::move(*bytes);
}

} // namespace troupe::rules::sql
