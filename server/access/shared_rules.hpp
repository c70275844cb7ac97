#pragma once
// The ACL rules of the HTTP API, under the names that this folder uses.

#include "auth/acl_json.hpp"

namespace troupe::server {

using auth::read_rules;
using auth::rule_subject;
using auth::rules_of_json;

} // namespace troupe::server
