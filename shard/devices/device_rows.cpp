#include "shard/devices/device_rows.hpp"

#include <cassert>
#include <utility>

namespace troupe::shard {

bool device_rows::want(const std::string& key, row_wants& to) {
  if (rows_.knows(key))
    return true;
  to.device_keys.push_back(key);
  return false;
}

const std::string* device_rows::value_of(const std::string& key) const {
  const auto* value = rows_.peek(key);
  // Otherwise, the result would depend on what this replica has in memory.
  assert(value != nullptr || !context_.options.has_disk || rows_.is_here(key));
  return value;
}

void device_rows::overwrite(const std::string& key, std::string&& value) {
  rows_.set_blindly(key, true);
  if (!value.empty())
    *rows_.find(key) = std::move(value);
}

devices::device_totals& device_rows::change_totals() noexcept {
  totals_changed_ = context_.options.has_disk;
  return totals_;
}

void device_rows::move_timer(timer_kind kind, const std::string& subject,
                             std::int64_t from_ms, std::int64_t to_ms) {
  if (from_ms == to_ms)
    return;
  const auto& times = context_.options.times;
  if (from_ms != 0)
    context_.timers.remove({times.from_stored(from_ms), kind, subject});
  if (to_ms != 0)
    context_.timers.add({times.from_stored(to_ms), kind, subject});
}

void device_rows::load_totals(std::string_view value) {
  totals_ = decode_device_row<devices::device_totals>(value);
}

void device_rows::supply(row_finds& found) {
  for (auto& [key, value] : found.device_values)
    rows_.supply(key, std::move(value));
}

void device_rows::take_changes(std::uint64_t index, row_writer& to) {
  rows_.take_changes(index, [&](const std::string& key, const auto& value) {
    to.device(key, value ? &*value : nullptr);
  });
  if (!std::exchange(totals_changed_, false))
    return;
  const auto value = encode_device_row(totals_);
  to.device(devices::row_key(devices::row_kind::totals), &value);
}

} // namespace troupe::shard
