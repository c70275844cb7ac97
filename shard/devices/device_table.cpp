#include "shard/devices/device_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::shard {

namespace {

using devices::row_kind;

std::string key_of_device(std::string_view name) {
  return devices::row_key(row_kind::device, name);
}

bool is_online(const devices::device* device) {
  return device != nullptr
         && device->presence.status == devices::presence_status::online;
}

/// The keys of a device's index rows; empty where it has none.
/// @param has_moved  false leaves out those of its group and kind.
std::array<std::string, 4> index_keys(const devices::device* device,
                                      bool has_moved) {
  if (device == nullptr)
    return {};
  const auto& name = device->name;
  return {has_moved ? devices::row_key(row_kind::group_index,
                                       device->settings.group, name)
                    : std::string{},
          has_moved ? devices::row_key(row_kind::kind_index,
                                       device->settings.kind, name)
                    : std::string{},
          is_online(device)
            ? devices::row_key(row_kind::online_index,
                               devices::key_part(device->presence.node), name)
            : std::string{},
          devices::expiry_index_key(*device)};
}

void apply_difference(devices::device_counts& counts,
                      const devices::device_counts& added,
                      const devices::device_counts& removed) {
  counts += added;
  counts.total -= removed.total;
  counts.online -= removed.online;
  counts.offline -= removed.offline;
  counts.missing -= removed.missing;
  counts.disabled -= removed.disabled;
}

} // namespace

void device_table::want(std::string_view name, row_wants& to) {
  rows_.want(key_of_device(name), to);
}

std::optional<devices::device>
device_table::want_and_peek(std::string_view name, row_wants& to) {
  const auto key = key_of_device(name);
  const auto* value = rows_.want(key, to) ? rows_.value_of(key) : nullptr;
  if (value == nullptr)
    return std::nullopt;
  return decode_device_outline(*value);
}

void device_table::want_counts(const devices::device_settings& settings,
                               row_wants& to) {
  for (const auto& key : devices::count_keys(settings))
    rows_.want(key, to);
}

std::optional<devices::device> device_table::find(std::string_view name) const {
  return rows_.find<devices::device>(key_of_device(name));
}

void device_table::save(const devices::device& changed) {
  rows_.put(key_of_device(changed.name), changed);
}

void device_table::replace(const devices::device* before,
                           const devices::device* after) {
  const auto& name = (after != nullptr ? after : before)->name;
  if (after != nullptr)
    save(*after);
  else
    rows_.erase(key_of_device(name));

  const bool has_moved = before == nullptr || after == nullptr
                         || before->settings.kind != after->settings.kind
                         || before->settings.group != after->settings.group
                         || before->settings.tenant != after->settings.tenant;
  const auto old_keys = index_keys(before, has_moved);
  const auto new_keys = index_keys(after, has_moved);
  for (std::size_t i = 0; i < old_keys.size(); ++i)
    update_index(old_keys[i], new_keys[i]);

  if (!has_moved) {
    adjust_counts(after->settings, devices::counts_of(*after),
                  devices::counts_of(*before));
  } else {
    if (after != nullptr)
      adjust_counts(after->settings, devices::counts_of(*after), {});
    if (before != nullptr)
      adjust_counts(before->settings, {}, devices::counts_of(*before));
  }
  count_on_node(after, true);
  count_on_node(before, false);

  rows_.move_timer(timer_kind::missing, name,
                   before != nullptr ? before->presence.armed_at_ms() : 0,
                   after != nullptr ? after->presence.armed_at_ms() : 0);
}

void device_table::update_index(const std::string& from,
                                const std::string& to) {
  if (from == to)
    return;
  if (!from.empty())
    rows_.erase_unread(from);
  if (!to.empty())
    rows_.overwrite(to);
}

void device_table::adjust_counts(const devices::device_settings& settings,
                                 const devices::device_counts& added,
                                 const devices::device_counts& removed) {
  if (added == removed)
    return;
  apply_difference(rows_.change_totals().counts, added, removed);
  for (auto& key : devices::count_keys(settings))
    apply_difference(count_changes_[std::move(key)], added, removed);
}

void device_table::save_counts() {
  for (const auto& [key, change] : std::exchange(count_changes_, {})) {
    auto counts = rows_.find<devices::device_counts>(key).value_or(
      devices::device_counts{});
    counts += change;
    if (counts.total == 0)
      rows_.erase(key);
    else
      rows_.put(key, counts);
  }
}

void device_table::count_on_node(const devices::device* device, bool adds) {
  if (!is_online(device))
    return;
  const auto& node = device->presence.node;
  auto& all = rows_.change_totals().nodes;
  const auto at = std::find_if(
    all.begin(), all.end(), [&](const auto& one) { return one.node == node; });
  if (at == all.end()) {
    if (adds)
      all.push_back({node, 1});
  } else if (adds) {
    ++at->online;
  } else if (--at->online == 0) {
    all.erase(at);
  }
}

} // namespace troupe::shard
