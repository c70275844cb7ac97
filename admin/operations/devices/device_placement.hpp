#pragma once
// Keeps devices out of kinds and groups that are being deleted.
//
// A device is a row of its shard, while its kind and group are cluster
// metadata, so no command checks both. A deletion therefore erases the record
// and then counts the devices, and a write stores the device and then looks for
// the records. At least one of the two sees the other, and takes its change
// back.

#include "base/result.hpp"
#include "devices/device.hpp"

#include <optional>
#include <string>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin::ops {

/// Whether both have the same kind and group.
bool has_same_placement(const devices::device_settings& a,
                        const devices::device_settings& b);

/// Takes back a committed write that has put a device into a kind or group that
/// no longer exists. Call `refresh_catalog` between the write and this. Blocks.
/// @param before  the settings that the write has replaced, if there were any.
/// @returns whether the write stands.
base::result<bool>
confirm_placement(actors::shared_state& node, const std::string& name,
                  const std::optional<devices::device_settings>& before,
                  const devices::device_settings& written);

} // namespace troupe::admin::ops
