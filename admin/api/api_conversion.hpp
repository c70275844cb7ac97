#pragma once
// Makes a request body fit its declaration where EMQX would accept it.

#include "admin/api/api_call.hpp"

namespace troupe::admin {

/// Converts values of a neighbouring type, such as `"1"` for an integer, and
/// drops members that are null unless their field is nullable. A value that
/// cannot be converted exactly stays as it is, for `check` to refuse.
void convert_to_declared(boost::json::value& body, const api_field& declared);

} // namespace troupe::admin
