#include "rules/sql/syntax_error.hpp"

#include "protocol/safe_text.hpp"

namespace troupe::rules::sql {

std::string with_place(std::string_view source, std::size_t offset,
                       std::string_view message) {
  constexpr std::size_t message_max = 400;
  std::size_t line = 1;
  std::size_t column = 1;
  for (const char byte : source.substr(0, offset)) {
    if (byte == '\n') {
      ++line;
      column = 1;
    } else if ((byte & 0xc0) != 0x80) {
      ++column;
    }
  }
  return "line " + std::to_string(line) + ", column " + std::to_string(column)
         + ": "
         + protocol::printable(protocol::shortened(message, message_max));
}

} // namespace troupe::rules::sql
