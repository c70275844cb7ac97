// The patterns of JSON Schema, which are those of ECMA 262 with the flag u.
#pragma once

#include "rules/sql/schemas/schema.hpp"

#include <re2/re2.h>

namespace troupe::rules::sql::json_schema {

struct compiled_pattern {
  std::shared_ptr<const RE2> regex; ///< is not `ok()` after a syntax error
  int size = 0; ///< the instructions that count towards a limit
};

/// What `pattern_syntax::re2` accepts, `ecma` accepts too, with the same size.
compiled_pattern compile_pattern(std::string_view source,
                                 pattern_syntax syntax);

} // namespace troupe::rules::sql::json_schema
