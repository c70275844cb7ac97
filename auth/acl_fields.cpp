#include "auth/acl_fields.hpp"

#include "base/ascii.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace troupe::auth {

bool may_be_condition(std::string_view name) {
  static constexpr auto of_request = std::to_array<std::string_view>(
    {"permission", "action", "topic", "topics", "qos", "retain"});
  // EMQX ignores `username` and `clientid` too: a query selects rows by them.
  static constexpr auto of_row = std::to_array<std::string_view>(
    {"id",        "ruleid",      "userid",     "username", "clientid",
     "priority",  "position",    "seq",        "sort",     "name",
     "comment",   "description", "note",       "remark",   "created",
     "createdat", "createdby",   "createtime", "updated",  "updatedat",
     "updatedby", "updatetime"});
  if (std::ranges::contains(of_request, name))
    return false;
  auto folded = base::lower_case(name);
  std::erase(folded, '_');
  return !std::ranges::contains(of_row, folded);
}

} // namespace troupe::auth
