// The state of a shard as rows: what changed, and what is always in memory.

#include "shard/state/shard_state_machine.hpp"

#include <algorithm>

namespace troupe::shard {

std::size_t shard_state_machine::change_count() const noexcept {
  return records_.change_count() + sessions_.change_count()
         + owners_.change_count() + filters_.change_count()
         + holders_.change_count() + retained_.change_count()
         + context_.timers.change_count() + groups_.change_count()
         + outbox_.change_count() + inbound_.change_count()
         + streams_.change_count() + cleaner_.change_count()
         + devices_.rows().change_count() + audit_.streams().change_count();
}

std::size_t shard_state_machine::resident_count() const noexcept {
  return sessions_.resident_count() + filters_.resident_count()
         + holders_.resident_count() + retained_.resident_count()
         + streams_.resident_count() + backlog_.resident_count()
         + devices_.rows().resident().size();
}

void shard_state_machine::take_changes(std::uint64_t index, row_writer& to) {
  records_.take_changes(
    [&](const std::string& key, const auto* x) { to.record(key, x); });
  sessions_.take_changes(index, to);
  owners_.take_changes(index, to);
  filters_.take_changes(index, to);
  holders_.take_changes(index, to);
  retained_.take_changes(index, to);
  exclusive_.take_changes(index, to);
  context_.timers.take_changes(
    index, [&](const timer_key& key, const message_ptr* message) {
      to.timer(key, message != nullptr, message ? *message : message_ptr{});
    });
  groups_.take_changes(to);
  backlog_.take_changes(index, to);
  cleaner_.take_changes(index, to);
  streams_.take_changes(index, to);
  audit_.take_changes(index, to);
  outbox_.take_changes(to);
  inbound_.take_changes(to);
  devices_.rows().take_changes(index, to);
  context_.applied.index = index;
  to.applied(context_.applied);
  context_.written_sequence = context_.applied.sequence;
}

void shard_state_machine::stored(std::uint64_t index, time_point now) {
  context_.timers.stored(index);
  sessions_.evict(index);
  owners_.evict(index);
  retained_.evict(index);
  exclusive_.evict(index);
  streams_.evict(index);
  audit_.evict(index);
  devices_.evict(index);
  // A filter leaves memory after the cursors and messages that refer to it.
  holders_.evict(index);
  backlog_.evict(index);
  filters_.evict(index);
  cleaner_.stored(index, now);
}

void shard_state_machine::sweep(time_point now, bool whose,
                                tenant_counts tenants) {
  group_delivery_.sum_up_all();
  cleaner_.sweep(now, whose, std::move(tenants));
}

tenant_usages shard_state_machine::usage_of_tenants() const {
  auto all = context_.applied.tenant_usage;
  if (has_backlog()) // else there is no sweep, and the last one is outdated
    for (const auto& [name, bytes] : cleaner_.tenant_bytes())
      all[name].bytes += bytes;
  return all;
}

bool shard_state_machine::has_full_tenant() const noexcept {
  const auto& rooms = context_.limits.tenants;
  return std::any_of(rooms.begin(), rooms.end(),
                     [](const auto& entry) { return entry.second.fills_disk; });
}

void shard_state_machine::load_stream(stream_row&& x) {
  if (x.is_audit_chain())
    audit_.load(std::move(x));
  else
    streams_.load(std::move(x));
}

void shard_state_machine::load(const applied_row& x) {
  context_.applied = x;
  context_.written_sequence = x.sequence;
  outbox_.load_applied();
  backlog_.load_applied();
  if (x.retained != 0)
    context_.effects.retained_changed(static_cast<int>(x.retained));
}

} // namespace troupe::shard
