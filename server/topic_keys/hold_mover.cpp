#include "server/topic_keys/hold_mover.hpp"

#include "devices/row_keys.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <utility>

namespace troupe::server {

void hold_mover::run() {
  using shard::row_family;
  for (scanned_ = 0; scanned_ < shards_.count(); ++scanned_) {
    filters_.clear();
    cursor_ = 0;
    for (const auto family :
         {row_family::filter, row_family::backlog, row_family::holder})
      shards_.scan(family, scanned_, *this);
  }
  for (std::uint16_t number = 0; number < shards_.count(); ++number)
    apply_commands(number);
}

void hold_mover::load_filter(shard::filter_name&& name,
                             const shard::filter_row& row) {
  if (name.filter.starts_with('$')) // It may be the copy in a device's shard.
    return;
  const auto before =
    shard::only_shard_of(name.filter, shards_.count(), shards_.topic_keys());
  const auto after = shard::only_shard_of(name.filter, shards_.count(), keys_);
  // A filter that was in all shards is in its new one already.
  const bool is_copied =
    before != after && (before ? before : after) == scanned_;
  const bool leaves = after.value_or(scanned_) != scanned_;
  if (is_copied || leaves)
    filters_[row.id] = {std::move(name), is_copied, leaves, row.floor};
}

void hold_mover::load_page(std::uint32_t filter, std::uint64_t last,
                           shard::page_row&& /*page*/) {
  if (const auto at = filters_.find(filter); at != filters_.end())
    at->second.last = last; // The pages ascend.
}

void hold_mover::load_holder_cursor(const std::string& holder,
                                    std::uint64_t sequence) {
  cursor_holder_ = holder;
  cursor_ = sequence;
}

void hold_mover::load_holder(const std::string& holder, std::uint32_t filter,
                             const shard::holder_row& row) {
  const auto at = filters_.find(filter);
  if (at == filters_.end())
    return;
  const auto& name = at->second.name;
  shard::hold_command command;
  command.client_id = holder;
  command.subscription = {name.share_name, name.filter, row.options,
                          row.identifier};
  if (at->second.is_copied) {
    ++moved_;
    shard::for_each_shard_of(name.filter, shards_.count(), keys_,
                             [&](std::uint16_t number) {
                               if (number != scanned_)
                                 add_command(number, command);
                             });
  }
  if (at->second.leaves && !keep_backlog(holder, at->second, row)) {
    command.holds = false;
    add_command(scanned_, command);
  }
}

bool hold_mover::keep_backlog(const std::string& holder,
                              const moving_filter& filter,
                              const shard::holder_row& row) {
  if (filter.name.shared() || shard::is_sink_holder(holder))
    return false;
  const auto cursor = holder == cursor_holder_ ? cursor_ : 0;
  if (filter.last > std::max({row.start, cursor, filter.floor})) {
    auto& last = shard::sequence_of(former_[holder], scanned_);
    last = std::max(last, filter.last);
    return true;
  }
  // The receipt of a message in flight would be discarded with the hold.
  const auto receipts = shard::device_row_key(
    scanned_, devices::row_key(devices::row_kind::waiting_receipts, holder));
  if (!shards_.read(shard::row_family::applied, scanned_, receipts, *this))
    return false;
  shard::sequence_of(former_[holder], scanned_);
  return true;
}

void hold_mover::add_command(std::uint16_t number,
                             const shard::hold_command& command) {
  // Each batch loads its shard, and keeps the rows that it changes in memory.
  constexpr std::size_t commands_max = 250'000;
  commands_[number].emplace_back(shard::hold_command{command});
  if (++command_count_ < commands_max)
    return;
  const auto longest = std::max_element(
    commands_.begin(), commands_.end(),
    [](const auto& a, const auto& b) { return a.size() < b.size(); });
  apply_commands(static_cast<std::uint16_t>(longest - commands_.begin()));
}

void hold_mover::apply_commands(std::uint16_t number) {
  command_count_ -= commands_[number].size();
  shards_.apply(number, std::exchange(commands_[number], {}));
}

} // namespace troupe::server
