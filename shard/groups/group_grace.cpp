#include "shard/groups/group_grace.hpp"

#include "base/replayed_features.hpp"

#include <cassert>

namespace troupe::shard {

void group_grace::on_single_node(const group_member_command& x) {
  assert(x.life == node_life::alone);
  if (!context_.has(base::features::group_grace))
    return;
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (!x.joins && x.grace_s != 0) {
    groups_.begin_grace(row != nullptr ? *row
                                       : groups_.make({x.share_name, x.filter}),
                        x.grace_s);
    return;
  }
  if (row == nullptr || row->group->kept_until_ms == 0)
    return;
  if (!x.joins)
    return end(*row);
  row->group->grace_s = x.grace_s;
  groups_.keep(*row, never);
}

void group_grace::renew_all() {
  const auto before = groups_.kept(); // `keep` changes the set
  for (const auto& entry : before) {
    auto& row = filters_.at(entry.second);
    groups_.keep(row, context_.applied.now
                        + std::chrono::seconds{row.group->grace_s});
  }
}

void group_grace::cancel(const filter_name& name) {
  auto* row = filters_.find_group(name.share_name, name.filter);
  if (row != nullptr && row->group->kept_until_ms != 0
      && row->group->kept_until_ms != time_base::stored_never)
    end(*row);
}

void group_grace::expire(time_point now) {
  while (next_due() <= now)
    end(filters_.at(groups_.kept().begin()->second));
}

time_point group_grace::next_due() const {
  return groups_.kept().empty() ? never : groups_.kept().begin()->first;
}

void group_grace::end(filter_state& row) {
  groups_.keep(row, std::nullopt);
  if (row.is_unused())
    delivery_.remove(row, {});
}

} // namespace troupe::shard
