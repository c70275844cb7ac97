#pragma once
// The fields that a back end may return with an allowed login.

#include "auth/authenticator.hpp"

#include <boost/json/fwd.hpp>

#include <string_view>

namespace troupe::auth::backends {

/// The meaning of `is_superuser`: true for `true`, `"true"` and numbers from 1,
/// also as text.
bool means_true(const boost::json::value& given);

/// Sets a client attribute. `tns` also sets the tenant.
void set_attribute(account& who, std::string_view name, std::string_view value);

/// Reads `is_superuser`, `client_attrs` and the ACL from an HTTP answer or the
/// claims of a token.
/// @returns the cause for denying the login, or an empty text.
std::string_view read_login_fields(const boost::json::object& fields,
                                   std::string_view acl_name, account& who);

} // namespace troupe::auth::backends
