#pragma once
// The few ACL rules of one client or user, in hardly more bytes than their
// topic filters. They decide as an `acl` of the same rules does.

#include "auth/acl.hpp"

namespace troupe::auth {

/// A longer list is searched faster by an `acl`.
inline constexpr std::size_t packed_rules_max = 16;

/// @param rules  as `rules_of_json` makes them: each has one filter, and no
///               condition but its action, QoS and RETAIN flag.
std::string pack_rules(const std::vector<acl_rule>& rules);

struct packed_finding {
  decision what = decision::ignore;
  /// From 1. Consecutive rules with the same `where` have one number.
  std::size_t number = 0;
};
packed_finding decide_packed(std::string_view rules, const identity& who,
                             const request& what);

} // namespace troupe::auth
