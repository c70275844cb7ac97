#pragma once
// Checks what comes against what was declared.

#include "admin/api/api_path.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// Fills `into.parameters` from the places of the path and the query.
/// An unknown parameter is refused unless the route is lenient. Even then, one
/// that names a tenant, or the node or dry run of a change, is refused.
/// @param query  without `?`
/// @returns what is wrong and what was expected, or nothing.
std::string read_parameters(const api_router::found& of, std::string_view query,
                            api_request& into);

/// Fills `into.body`, with the conversions of `convert_to_declared`.
/// @returns as above
std::string read_body(const api_call& of, std::string_view text,
                      api_request& into);

/// @returns as above, with the place of the value, e.g. `[3].properties`
std::string check(const boost::json::value& x, const api_field& as);

} // namespace troupe::admin
