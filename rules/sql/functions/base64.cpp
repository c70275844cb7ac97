#include "rules/sql/functions/base64.hpp"

#include "rules/sql/functions/call.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <cctype>

namespace troupe::rules::sql {

std::string to_base64(std::string_view bytes) {
  check_text_size(bytes.size());
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  text.resize(
    EVP_EncodeBlock(writable_bytes_of(text), bytes_of(bytes), bytes.size()));
  return text;
}

std::string from_base64(std::string_view text) {
  // OpenSSL takes = and - in more places, and decodes padding as zeros.
  const int padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  const auto is_digit = [](unsigned char x) {
    return std::isalnum(x) != 0 || x == '+' || x == '/';
  };
  std::string bytes(text.size(), '\0');
  const int size =
    EVP_DecodeBlock(writable_bytes_of(bytes), bytes_of(text), text.size());
  if (size < padding
      || !std::all_of(text.begin(), text.end() - padding, is_digit))
    fail("the text is not Base64, or has another alphabet or padding");
  bytes.resize(size - padding);
  return bytes;
}

} // namespace troupe::rules::sql
