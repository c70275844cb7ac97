// libjq computes with doubles, which round integers beyond 2^53.
#pragma once

#include "rules/sql/value.hpp"

namespace troupe::rules::sql::jq {

/// `outputs` with the exact integers of the input in place of their rounded
/// values, so that identifiers pass through a program unchanged.
/// @param input  the JSON text that the program has read.
/// @throws evaluation_failure  an output may stand for several of them.
value with_exact_integers(value outputs, std::string_view input, arena& memory);

} // namespace troupe::rules::sql::jq
