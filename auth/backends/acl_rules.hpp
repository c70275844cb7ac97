#pragma once
// ACL rules in the forms that EMQX reads from tables, services and tokens.

#include "auth/acl.hpp"
#include "base/result.hpp"

#include <boost/json/fwd.hpp>

#include <cstddef>
#include <memory>
#include <string>

namespace troupe::auth::backends {

/// The most topics in all ACL rules of one client.
inline constexpr std::size_t acl_topics_max = 10'000;

struct rule_list {
  std::shared_ptr<const acl> rules; ///< never null
  /// Names the first rule that is malformed or has an unknown condition, and
  /// its field. Empty if there is none.
  std::string flaw{};
  bool has_malformed_rule = false;
};

/// Reads a list of rules, such as a source's rows. Each is an object with
/// `permission`, `action`, and `topic` or `topics`, and may have `qos`,
/// `retain`, `ipaddr`, `listener`, `listener_re`, `zone`, `zone_re`,
/// `clientid_re` and `username_re`. Values may be text, as databases return
/// them, and null means any.
///
/// An allow rule that is malformed or has an unknown condition is left out. A
/// deny rule loses its unknown conditions. Any other malformed rule fails the
/// requests that reach it and that it could have meant.
/// @returns an error only for too many topics.
base::result<rule_list> acl_from_rules(const boost::json::array& rules);

/// Reads the `acl` of a login: a list of rules, or `{"pub", "sub", "all"}`. A
/// malformed rule is an error, and an object with other members allows nothing.
/// `acl::no_match` is `ignore` for the list, and `deny` for the object.
/// @returns an ACL that is never null.
base::result<std::shared_ptr<const acl>>
acl_from_login(const boost::json::value& given);

} // namespace troupe::auth::backends
