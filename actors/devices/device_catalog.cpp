#include "actors/devices/device_catalog.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "auth/acl_json.hpp"

namespace troupe::actors {

namespace {

/// Rules that cannot be read deny everything.
std::shared_ptr<const auth::acl> compile_kind_acl(const std::string& text) {
  if (text.empty())
    return nullptr;
  boost::system::error_code error;
  const auto parsed = boost::json::parse(text, error);
  if (!error && parsed.is_array())
    if (auto read =
          auth::rules_of_json(parsed.get_array(), auth::rule_subject::all, {});
        read.problem.empty())
      return std::make_shared<const auth::acl>(std::move(read.rules),
                                               auth::decision::ignore);
  return std::make_shared<const auth::acl>(std::vector<auth::acl_rule>{},
                                           auth::decision::deny);
}

bool is_group_visible(const devices::device_group* group,
                      std::string_view tenant) noexcept {
  return group != nullptr && (tenant.empty() || group->tenant == tenant);
}

std::optional<devices::device_group>
if_group_visible(const devices::device_group* group, std::string_view tenant) {
  return is_group_visible(group, tenant) ? std::optional{*group} : std::nullopt;
}

/// Writes the records unless their keys are taken. The caller finds the result
/// in the catalog.
base::result<void>
create_group_records(device_shared& node,
                     const devices::group_tree::table& groups) {
  const auto existing = node.devices->catalog.read_groups(
    [](const devices::group_tree& tree) { return tree.all().size(); });
  if (existing + groups.size() > devices::device_group::count_max)
    return base::error{base::error_kind::exhausted,
                       "there would be more than "
                         + std::to_string(devices::device_group::count_max)
                         + " groups, which is the limit"};
  std::vector<record_update> created;
  created.reserve(groups.size());
  for (const auto& [id, group] : groups)
    created.push_back({id, to_record(group), 0});
  const auto stored = text_table{node.records, devices::group_records}.put_all(
    std::move(created));
  if (!stored && !is_outdated(stored))
    return base::error{base::error_kind::unavailable,
                       "no majority of the cluster's nodes answers; the "
                       "group may be created when there is one"};
  return {};
}

} // namespace

void device_catalog::follow(device_shared& node,
                            std::function<void()> acl_changed) {
  node.records.watch(
    std::string{devices::kind_records},
    [this, &node, tell = std::move(acl_changed)](
      const std::string& key, const shard::shared_record* now) {
      const bool has_other_acl =
        kind_changed(key.substr(devices::kind_records.size()), now);
      node.has_devices.store(has_kinds());
      if (has_other_acl)
        tell();
    });
  node.records.watch(
    std::string{devices::group_records},
    [this](const std::string& key, const shard::shared_record* now) {
      const auto id = key.substr(devices::group_records.size());
      const std::unique_lock lock(groups_mutex_);
      if (now == nullptr)
        groups_.erase(id);
      else
        groups_.put(devices::group_from_record(id, now->revision, now->value));
    });
}

bool device_catalog::kind_changed(const std::string& name,
                                  const shard::shared_record* now) {
  if (now == nullptr) {
    const std::lock_guard lock(kinds_mutex_);
    kinds_.erase(name);
    return false;
  }
  const auto before = find_compiled_kind(name);
  auto after = std::make_shared<compiled_kind>();
  after->kind = devices::kind_from_record(name, now->revision, now->value);
  // Connections compare the pointers.
  const bool has_same_acl = before && before->kind.acl == after->kind.acl;
  after->acl = has_same_acl ? before->acl : compile_kind_acl(after->kind.acl);
  const std::lock_guard lock(kinds_mutex_);
  kinds_.insert_or_assign(name, std::move(after));
  return before && !has_same_acl;
}

bool device_catalog::has_kinds() const {
  const std::lock_guard lock(kinds_mutex_);
  return !kinds_.empty();
}

std::optional<devices::device_kind>
device_catalog::find_kind(std::string_view name) const {
  const auto found = find_compiled_kind(name);
  return found ? std::optional{found->kind} : std::nullopt;
}

std::shared_ptr<const compiled_kind>
device_catalog::find_compiled_kind(std::string_view name) const {
  const std::lock_guard lock(kinds_mutex_);
  const auto found = kinds_.find(name);
  return found == kinds_.end() ? nullptr : found->second;
}

std::vector<devices::device_kind> device_catalog::kinds() const {
  const std::lock_guard lock(kinds_mutex_);
  std::vector<devices::device_kind> all;
  all.reserve(kinds_.size());
  for (const auto& entry : kinds_)
    all.push_back(entry.second->kind);
  return all;
}

std::vector<std::shared_ptr<const compiled_kind>>
device_catalog::enrolling_kinds() const {
  const std::lock_guard lock(kinds_mutex_);
  std::vector<std::shared_ptr<const compiled_kind>> found;
  for (const auto& entry : kinds_)
    if (entry.second->kind.enroll)
      found.push_back(entry.second);
  return found;
}

std::optional<devices::device_group>
device_catalog::find_group(std::string_view id) const {
  const std::shared_lock lock(groups_mutex_);
  return if_group_visible(groups_.find(id), {});
}

std::vector<devices::device_group>
device_catalog::groups(std::string_view tenant) const {
  const std::shared_lock lock(groups_mutex_);
  std::vector<devices::device_group> found;
  for (const auto& entry : groups_.all())
    if (is_group_visible(&entry.second, tenant))
      found.push_back(entry.second);
  return found;
}

std::vector<devices::device_group>
device_catalog::children(std::string_view id, std::string_view tenant) const {
  const std::shared_lock lock(groups_mutex_);
  std::vector<devices::device_group> found;
  for (const auto* child : groups_.children(id))
    if (is_group_visible(child, tenant))
      found.push_back(*child);
  return found;
}

std::vector<std::string> device_catalog::subtree(std::string_view id) const {
  const std::shared_lock lock(groups_mutex_);
  return groups_.subtree(id);
}

std::string device_catalog::path_of(std::string_view id) const {
  const std::shared_lock lock(groups_mutex_);
  return groups_.path_of(id);
}

std::optional<devices::device_group>
device_catalog::find_path(std::string_view path,
                          std::string_view tenant) const {
  const std::shared_lock lock(groups_mutex_);
  return if_group_visible(groups_.find_path(path), tenant);
}

std::optional<devices::device_group>
device_catalog::resolve_group(std::string_view id_or_path,
                              std::string_view tenant) const {
  const std::shared_lock lock(groups_mutex_);
  const auto* by_id = groups_.find(id_or_path);
  return if_group_visible(
    is_group_visible(by_id, tenant) ? by_id : groups_.find_path(id_or_path),
    tenant);
}

std::vector<base::result<devices::device_group>>
ensure_group_paths(device_shared& node, const std::vector<std::string>& paths,
                   const std::string& tenant) {
  // A round creates one level. Two new groups that draw the same ID need a
  // further round.
  constexpr auto rounds_max = 4 * devices::device_group::levels_max;
  const auto& catalog = node.devices->catalog;
  base::result<void> progress;
  for (std::size_t round = 0;; ++round) {
    if (progress && round == rounds_max)
      progress = base::error{base::error_kind::conflict,
                             "other callers keep changing the groups; try "
                             "again"};
    std::vector<base::result<devices::device_group>> results;
    results.reserve(paths.size());
    devices::group_tree::table missing;
    for (const auto& path : paths) {
      auto next = catalog.read_groups([&](const devices::group_tree& tree) {
        return tree.next_for_path(path, tenant);
      });
      if (next && next->version == 0) {
        if (progress)
          missing.emplace(next->id, *next);
        else
          next = progress.error();
      }
      results.push_back(std::move(next));
    }
    if (missing.empty())
      return results;
    progress = create_group_records(node, missing);
  }
}

} // namespace troupe::actors
