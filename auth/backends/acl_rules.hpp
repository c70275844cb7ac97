#pragma once
// ACL rules in the forms that EMQX reads from tables, services and tokens.

#include "auth/acl.hpp"
#include "base/result.hpp"

#include <boost/json/fwd.hpp>

#include <cstddef>
#include <memory>

namespace troupe::auth::backends {

/// The most topics in all ACL rules of one client.
inline constexpr std::size_t acl_topics_max = 10'000;

/// Reads a list of rules, such as a source's rows. Each is an object with
/// `permission`, `action`, and `topic` or `topics`, and may have `qos`,
/// `retain`, `ipaddr`, `listener`, `clientid_re` and `username_re`. Values may
/// be text, as databases return them, and null means any.
/// @returns an ACL that is never null. An error names the rule and its field.
base::result<std::shared_ptr<const acl>>
acl_from_rules(const boost::json::array& rules);

/// Reads the `acl` of a login: a list of rules, or `{"pub", "sub", "all"}`.
/// `acl::no_match` is `ignore` for the list, and `deny` for the object.
/// @returns an ACL that is never null.
base::result<std::shared_ptr<const acl>>
acl_from_login(const boost::json::value& given);

} // namespace troupe::auth::backends
