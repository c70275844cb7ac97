// Erlang's External Term Format, as far as it can hold values.
#pragma once

#include "rules/sql/value.hpp"

#include <string>

namespace troupe::rules::sql {

/// Requires that `x` was weighed.
std::string encode_term(value x);

/// Tuples become arrays and atoms text. The result borrows from both arguments.
/// @throws evaluation_failure
value decode_term(std::string_view bytes, arena& memory);

} // namespace troupe::rules::sql
