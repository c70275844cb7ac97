// What a shard keeps no more, or not at all: decided by its log, so that all
// replicas keep the same, whatever their configuration.

#include "shard/rules.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <algorithm>

namespace troupe::shard {

using protocol::drop_reason;

// ---- for messages that come ------------------------------------------------

/// In a cluster each entry has the limits of the node that it comes from, if it
/// needs any. Those of another one must not count: a replica that has started
/// since does not know them.
void shard_state_machine::forget_limits() {
  if (!holds(rule::limits_are_logged))
    return;
  static const limits_command none;
  options_.retain = none.retains;
  options_.retained_payload_max = none.retained_payload_max;
  options_.retained_max = none.retained_max;
  options_.delayed_max = none.delayed_max;
  options_.full_filters.clear();
}

void shard_state_machine::on(limits_command& x, time_point) {
  if (!holds(rule::limits_are_logged))
    return;
  options_.retain = x.retains;
  options_.retained_payload_max = x.retained_payload_max;
  options_.retained_max = x.retained_max;
  options_.delayed_max = x.delayed_max;
  options_.full_filters = std::move(x.full_filters);
}

shard_state_machine::room
shard_state_machine::room_for(const std::vector<command>& next) const {
  room made;
  for (const auto& x : next) {
    const auto* forwarded = std::get_if<forward_command>(&x);
    const auto& what = forwarded != nullptr ? forwarded->what->what : x;
    if (const auto* publish = std::get_if<publish_command>(&what)) {
      const auto& message = *publish->message;
      made.limited |= message.retain() || publish->delay_seconds != 0;
      made.stores |= publish->logged;
      if (publish->delay_seconds != 0) {
        ++made.delayed;
      } else if (message.retain() && !message.payload().empty()) {
        const auto key = retained_key(message.topic());
        const bool replaces =
          retained_.is_here(key) && retained_.peek(key) != nullptr;
        made.retained += replaces ? 0 : 1;
      }
    } else if (std::holds_alternative<time_command>(what)
               && applied_.delayed != 0) {
      made.limited = true; // some are due, and may have RETAIN
      made.retained +=
        std::min<std::uint64_t>(applied_.delayed, timer_window::batch);
    }
  }
  return made;
}

// ---- for stored messages ---------------------------------------------------

void shard_state_machine::on(give_up_command& x, time_point) {
  auto* row = filters_.find(row_key({x.share_name, x.filter}));
  const auto up_to = std::min(x.up_to, applied_.sequence);
  if (row == nullptr || up_to <= row->row.floor)
    return;
  filters_.change(row_key(row->name)).row.floor = up_to;
  std::uint64_t needed = up_to + 1; // the first that is
  if (row->shared())
    needed = give_up_of_group(*row, up_to);
  auto& all = row->sequences;
  const auto gone =
    std::remove_if(all.begin(), all.end(), [&](std::uint64_t sequence) {
      if (sequence > up_to
          || (row->shared() && row->group->open.contains(sequence)))
        return false;
      drop_reference(row->row.id, sequence);
      return true;
    });
  all.erase(gone, all.end());
  clean(*row, needed - 1);
  if (x.too_old != 0)
    effects_.dropped(drop_reason::expired, x.too_old);
  if (x.too_many != 0)
    effects_.dropped(drop_reason::queue_full, x.too_many);
}

/// But for what members have.
std::uint64_t shard_state_machine::give_up_of_group(filter_state& row,
                                                    std::uint64_t up_to) {
  auto& group = *row.group;
  std::set<std::uint64_t> with_members;
  for (const auto& [sequence, life] : group.leased)
    if (sequence <= up_to && !group.finished(sequence))
      with_members.insert(sequence);
  std::erase_if(group.open,
                [&](std::uint64_t sequence) { return sequence <= up_to; });
  group.open.merge(with_members);
  if (group.up_to < up_to) {
    group.up_to = up_to;
    group.done.erase(group.done.begin(), group.done.upper_bound(up_to));
  }
  group.forget_finished_failures();
  if (is_in_cluster(row) && group.handed < up_to) {
    group.handed = up_to;
    ++group.nodes->revision;
  }
  note(changed_groups_, row.row.id);
  return group.open.empty() ? up_to + 1 : *group.open.begin();
}

} // namespace troupe::shard
