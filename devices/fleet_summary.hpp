#pragma once
// Finds the branches and outlets of a fleet that need attention.

#include "devices/catalog.hpp"
#include "devices/device.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace troupe::devices {

struct counted_group {
  std::string id{}; ///< empty: the devices without a group
  std::string name{};
  device_counts counts{};
  std::size_t dark_outlets = 0; ///< at or below the group
};

/// An outlet is a group with devices and without groups below it. It is dark if
/// at least two devices are offline, none is online, and not all are disabled.
struct fleet_summary {
  device_counts counts{};
  /// The highest level of the tree at which the devices divide, with the counts
  /// of the groups below. Those with the most missing devices come first.
  std::vector<counted_group> branches{};
  /// Those with the most offline devices come first.
  std::vector<counted_group> dark_outlets{};
  /// The other groups that directly contain missing devices, the smallest
  /// first, with the counts of their own devices.
  std::vector<counted_group> with_missing{};
};

/// @param groups  all groups that the caller may see.
/// @param direct  the devices that are directly in each group, by ID.
/// @param with_ungrouped  whether the devices without a group count.
fleet_summary
summarize_fleet(std::span<const device_group> groups,
                const std::map<std::string, device_counts>& direct,
                bool with_ungrouped);

struct outage {
  /// Lost connections are noticed only after their Keep Alive.
  static constexpr std::int64_t window_ms = 300'000;

  std::int64_t since_ms = 0; ///< the last disconnection; 0: there is none
  std::size_t together = 0;  ///< the disconnections in the window before it
};

/// Looks at those of the devices that are in the group and offline.
outage outage_of(const std::string& group, std::span<const device> devices);

} // namespace troupe::devices
