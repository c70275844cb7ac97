#pragma once
// The OpenAPI document, made from the declarations.

#include "admin/api/api_call.hpp"

#include <boost/json/object.hpp>

#include <span>
#include <string_view>

namespace troupe::admin {

/// OpenAPI 3.0.3.
/// @param base  where the paths begin, such as `/api/v5`.
boost::json::object api_document(std::span<const api_subject> all,
                                 std::string_view base);

} // namespace troupe::admin
