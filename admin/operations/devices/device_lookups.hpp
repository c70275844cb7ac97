#pragma once
// Finds the kinds, groups and devices that a request names. All calls block.

#include "base/result.hpp"
#include "devices/catalog.hpp"
#include "devices/device.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin::ops {

/// Waits until this node has the changes of the metadata that other nodes have
/// acknowledged. Without a majority, the node goes on with what it has.
void refresh_catalog(actors::shared_state& node);

// An empty `tenant` sees everything. A missing kind or group is `invalid`, as
// befits a field of a request.
base::result<devices::device_kind> require_kind(actors::shared_state& node,
                                                std::string_view name);
base::result<devices::device_group> require_group(actors::shared_state& node,
                                                  std::string_view id_or_path,
                                                  std::string_view tenant);
/// Accepts an empty name. Call it after `refresh_catalog`.
base::result<void> require_tenant(actors::shared_state& node,
                                  const std::string& name);
/// A missing device is `not_found`.
base::result<devices::device> require_device(actors::shared_state& node,
                                             std::string_view name,
                                             std::string_view tenant);

/// Has to succeed before a device with this name is written. For the cluster's
/// first dotted name, it reads all durable subscriptions.
base::result<void> prepare_device_name(actors::shared_state& node,
                                       std::string_view name);

/// A group of the head office grants its devices all tenants' topics, so with
/// `auth.explicit_head_office` a missing namespace must not create such a root.
/// @param next  what `group_tree::next_for_path` has returned for a request
///              that does not name `@head-office`.
base::result<void> check_implicit_root(const actors::shared_state& node,
                                       const devices::device_group& next);

base::error no_such_device(std::string_view name);
/// Turns `invalid` into `not_found`, for the object that a request is about.
base::error as_missing(base::error error);

/// Fails with `conflict` if a version is given and is not the current one.
base::result<void> check_version(std::optional<std::uint64_t> given,
                                 std::uint64_t current);

} // namespace troupe::admin::ops
