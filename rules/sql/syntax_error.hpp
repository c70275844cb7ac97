// How a mistake in a statement or a template is reported.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::rules::sql {

/// "line 1, column 8: " and `message`. Columns count characters, from 1.
/// @param offset  bytes from the start of `source`.
std::string with_place(std::string_view source, std::size_t offset,
                       std::string_view message);

/// `what()` has line, column, mistake and remedy, in UTF-8.
class syntax_error : public std::invalid_argument {
public:
  syntax_error(std::string_view source, std::size_t offset,
               std::string_view message)
    : std::invalid_argument{with_place(source, offset, message)} {}
};

} // namespace troupe::rules::sql
