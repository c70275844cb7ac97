#pragma once
// The values of device rows as bytes; see docs/formats/devices.md.

#include "devices/execution.hpp"
#include "devices/receipt.hpp"
#include "devices/shadow.hpp"
#include "devices/timeline.hpp"
#include "shard/record_error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::shard {

/// The key in the family `applied` of a key from devices/row_keys.hpp.
std::string device_row_key(std::uint16_t shard, std::string_view key);

struct file_part {
  std::string bytes{};
};

/// `Row` is `device`, `device_counts`, `device_totals`, `kind_policy`,
/// `shadow`, `execution`, `job_plan`, `job_progress`, `timeline_event`,
/// `receipt`, `waiting_receipts`, `roster_entry` or `file_part`.
template <class Row>
std::string encode_device_row(const Row& row);
/// @throws record_error
template <class Row>
Row decode_device_row(std::string_view value);
/// Of a `device`, only what names other rows: its kind, group, tenant and open
/// jobs. @throws record_error
devices::device decode_device_outline(std::string_view value);

/// Checks that `value` can be read as the kind of row that `key` names.
/// @throws record_error
void check_device_row(std::string_view key, std::string_view value);

} // namespace troupe::shard
