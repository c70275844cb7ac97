#include "shard/log/members.hpp"

#include <algorithm>

namespace troupe::shard {

void change_members(log_members& members, const member_change& x) {
  std::erase(members.voters, x.node);
  std::erase(members.learners, x.node);
  if (x.kind == member_change::what::remove)
    return;
  auto& to =
    x.kind == member_change::what::promote ? members.voters : members.learners;
  to.insert(std::lower_bound(to.begin(), to.end(), x.node), x.node);
}

} // namespace troupe::shard
