#include "devices/fleet_summary.hpp"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <unordered_map>

namespace troupe::devices {

namespace {

/// Walks down from the roots. Each group has one parent, so the walk cannot
/// enter a cycle that concurrent moves have left.
class fleet_walk {
public:
  fleet_walk(std::span<const device_group> groups,
             const std::map<std::string, device_counts>& direct)
    : direct_(direct) {
    for (const auto& group : groups)
      children_[group.parent].push_back(&group);
  }

  /// Returns the sums of the group, and sets `branches` to those below it.
  counted_group visit(const device_group& group, bool counts_own,
                      std::vector<counted_group>& branches) {
    counted_group sum{group.id, group.name};
    if (const auto own = direct_.find(group.id);
        counts_own && own != direct_.end())
      sum.counts = own->second;
    const auto children = children_.find(group.id);
    const bool is_outlet = children == children_.end() && !group.id.empty();
    if (is_outlet && is_dark(sum.counts)) {
      sum.dark_outlets = 1;
      summary.dark_outlets.push_back(sum);
    } else if (sum.counts.missing != 0) {
      summary.with_missing.push_back(sum);
    }
    if (children == children_.end())
      return sum;
    std::vector<counted_group> below_last;
    for (const auto* child : children->second) {
      std::vector<counted_group> below;
      auto counted = visit(*child, true, below);
      if (counted.counts.total == 0)
        continue;
      sum.counts += counted.counts;
      sum.dark_outlets += counted.dark_outlets;
      branches.push_back(std::move(counted));
      below_last = std::move(below);
    }
    if (branches.size() == 1 && !below_last.empty())
      branches = std::move(below_last);
    return sum;
  }

  fleet_summary summary;

private:
  static bool is_dark(const device_counts& counts) {
    return counts.online == 0 && counts.offline >= 2
           && counts.disabled < counts.total;
  }

  const std::map<std::string, device_counts>& direct_;
  std::unordered_map<std::string_view, std::vector<const device_group*>>
    children_;
};

} // namespace

fleet_summary
summarize_fleet(std::span<const device_group> groups,
                const std::map<std::string, device_counts>& direct,
                bool with_ungrouped) {
  fleet_walk walk{groups, direct};
  auto& summary = walk.summary;
  summary.counts = walk.visit({}, with_ungrouped, summary.branches).counts;
  std::sort(summary.branches.begin(), summary.branches.end(),
            [](const auto& a, const auto& b) {
              return std::tie(b.counts.missing, b.dark_outlets, a.name)
                     < std::tie(a.counts.missing, a.dark_outlets, b.name);
            });
  std::sort(summary.dark_outlets.begin(), summary.dark_outlets.end(),
            [](const auto& a, const auto& b) {
              return std::tie(b.counts.offline, a.name, a.id)
                     < std::tie(a.counts.offline, b.name, b.id);
            });
  std::sort(summary.with_missing.begin(), summary.with_missing.end(),
            [](const auto& a, const auto& b) {
              return std::tie(a.counts.total, a.id)
                     < std::tie(b.counts.total, b.id);
            });
  return std::move(summary);
}

outage outage_of(const std::string& group, std::span<const device> devices) {
  std::vector<std::int64_t> times;
  for (const auto& one : devices)
    if (one.settings.group == group
        && one.presence.status == presence_status::offline)
      times.push_back(one.presence.disconnected_at_ms);
  outage found;
  for (const auto at_ms : times)
    found.since_ms = std::max(found.since_ms, at_ms);
  for (const auto at_ms : times)
    if (at_ms >= found.since_ms - outage::window_ms)
      ++found.together;
  return found;
}

} // namespace troupe::devices
