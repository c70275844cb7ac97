#include "server/backup/backup_fence.hpp"

#include "base/cluster_history.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <utility>

namespace troupe::server {

namespace {

constexpr std::string_view fence_prefix = "fence-";

} // namespace

std::string backup_fence::name_of(std::uint64_t beginning) {
  return std::string{fence_prefix} + std::to_string(beginning);
}

std::uint64_t backup_fence::beginning_in(std::string_view name) {
  std::uint64_t beginning = 0;
  if (name.starts_with(fence_prefix))
    std::from_chars(name.data() + fence_prefix.size(),
                    name.data() + name.size(), beginning);
  return name == name_of(beginning) ? beginning : 0;
}

base::result<void> backup_fence::check() {
  const auto names = place_.list(std::string{fence_prefix});
  if (!names)
    return names.error();
  for (const auto& name : *names)
    if (base::supersedes(beginning_in(name), beginning_))
      return base::error{
        base::error_kind::forbidden,
        "a promotion or recovery has replaced this cluster, as the fence "
          + place_.address() + '/' + name
          + " shows, so it neither adds nor deletes backups there. Stop this "
            "cluster, or delete the fence if you have given up the other one"};
  const auto own = name_of(beginning_);
  if (beginning_ == 0 || !has_ancestors_
      || std::find(names->begin(), names->end(), own) != names->end())
    return {};
  return place_.put(own, "This file keeps a superseded Troupe cluster from "
                         "adding and deleting backups here.\n");
}

base::result<void>
backup_fence::add(const std::string& name,
                  const std::function<base::result<void>()>& write) {
  // This also keeps wrong credentials from pausing the cluster each time.
  if (auto allowed = check(); !allowed)
    return allowed;
  if (auto written = write(); !written)
    return written;
  auto allowed = check();
  if (allowed)
    return {};
  if (allowed.error().kind != base::error_kind::forbidden)
    return base::error{
      allowed.error().kind,
      "the backup " + name
        + " is complete and stays until you delete it, but it "
          "replaces none, because the fences cannot be checked: "
        + allowed.error().message};
  // If this fails, the backup stays, but replaces none.
  static_cast<void>(place_.delete_backup(name));
  return allowed;
}

base::result<bool> backup_fence::prune(const std::string& name) {
  if (const auto allowed = check(); !allowed)
    return allowed.error();
  return place_.delete_backup(name);
}

void order_backups(std::vector<listed_backup>& backups,
                   const std::vector<std::uint64_t>& fences) {
  std::set<std::uint64_t> known{fences.begin(), fences.end()};
  for (const auto& backup : backups)
    known.insert(backup.beginning);
  std::sort(backups.begin(), backups.end(),
            [](const auto& a, const auto& b) { return a.address > b.address; });
  // The backups of a lineage exchange their places only with each other.
  std::map<std::uint64_t, std::multimap<std::ptrdiff_t, listed_backup>> ranked;
  for (auto& backup : backups) {
    const auto successors =
      std::count_if(known.begin(), known.end(), [&](std::uint64_t other) {
        return base::supersedes(other, backup.beginning);
      });
    backup.is_superseded = successors != 0;
    ranked[base::lineage_of(backup.beginning)].emplace(successors, backup);
  }
  for (auto& backup : backups) {
    auto& lineage = ranked.at(base::lineage_of(backup.beginning));
    backup = std::move(lineage.begin()->second);
    lineage.erase(lineage.begin());
  }
}

unsigned generation_in(std::uint64_t beginning) noexcept {
  return static_cast<std::uint8_t>(beginning >> base::generation_shift);
}

} // namespace troupe::server
