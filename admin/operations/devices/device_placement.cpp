#include "admin/operations/devices/device_placement.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/shards/shared_state.hpp"

namespace troupe::admin::ops {

namespace {

bool placement_exists(const actors::device_catalog& catalog,
                      const devices::device_settings& settings) {
  return catalog.find_compiled_kind(settings.kind) != nullptr
         && (settings.group.empty()
             || catalog.find_group(settings.group).has_value());
}

/// Restores the earlier settings, or deletes a device that had none.
devices::change
reversal_of_write(const devices::device& row,
                  const std::optional<devices::device_settings>& before) {
  if (before) {
    devices::put_devices put;
    put.items.push_back({row.name, row.id, row.version, *before});
    return devices::change{std::move(put)};
  }
  devices::delete_devices deletion;
  deletion.items.push_back({row.name, row.id, row.version});
  return devices::change{std::move(deletion)};
}

} // namespace

bool has_same_placement(const devices::device_settings& a,
                        const devices::device_settings& b) {
  return a.kind == b.kind && a.group == b.group;
}

base::result<bool>
confirm_placement(actors::shared_state& node, const std::string& name,
                  const std::optional<devices::device_settings>& before,
                  const devices::device_settings& written) {
  if ((before && has_same_placement(*before, written))
      || placement_exists(node.devices->catalog, written))
    return true;
  const actors::device_store store{node};
  const auto found = store.find(name);
  if (!found)
    return found.error();
  // A change that another caller has made since must not be lost.
  if (!*found || (*found)->settings != written)
    return true;
  const auto reversed =
    store.apply(store.shard_of(name), reversal_of_write(**found, before));
  if (!reversed)
    return reversed.error();
  return reversed->outcomes.at(0) != devices::outcome::done;
}

} // namespace troupe::admin::ops
