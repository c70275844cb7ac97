#pragma once
// The fields that a back end may return with an allowed login.

#include "auth/authenticator.hpp"

#include <boost/json/fwd.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace troupe::auth::backends {

/// A string as it is, and any other value as JSON.
std::string as_plain_text(const boost::json::value& given);

/// A finite number, which may be written as text.
std::optional<double> as_number(const boost::json::value& given);

/// The member `name`, or null if it is missing or null.
const boost::json::value* member_of(const boost::json::object& fields,
                                    std::string_view name);

/// The meaning of `is_superuser`: true for `true`, `"true"` and numbers from 1,
/// also as text.
bool means_true(const boost::json::value& given);

/// Sets a client attribute, to empty text if the value is invalid. `tns` also
/// sets the tenant, even then, so that the client cannot end up without one.
void set_attribute(account& who, std::string_view name, std::string_view value);

/// Takes a field that is meant to name the tenant. `name` is empty if the field
/// is null, and then does not replace the tenant that another field has named.
void set_tenant(account& who, std::string_view name);

/// Reads `is_superuser`, `tns`, `client_attrs`, `clientid_override` and the ACL
/// from an HTTP answer or the claims of a token.
/// @returns the cause for denying the login, or an empty text.
std::string_view read_login_fields(const boost::json::object& fields,
                                   std::string_view acl_name, account& who);

} // namespace troupe::auth::backends
