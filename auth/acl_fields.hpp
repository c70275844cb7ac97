#pragma once
// Which members of an ACL rule in EMQX's JSON form restrict the rule.

#include <string_view>

namespace troupe::auth {

/// Whether the member says to which clients a rule applies, or might. That is
/// assumed of every name except those that describe the request, and those that
/// tables use to find, order and annotate their rows. Case and `_` do not
/// matter in the latter.
bool may_be_condition(std::string_view name);

} // namespace troupe::auth
