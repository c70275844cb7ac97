#include "admin/operations/jobs/job_references.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/file_store.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/job_condition.hpp"
#include "devices/job_document.hpp"

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace {

/// Each reference costs a signature in every answer that has the document.
constexpr std::size_t file_references_max = 32;

/// Finds the groups of stages, which are within the target's group.
class stage_group_finder {
public:
  stage_group_finder(actors::shared_state& node, const devices::job& subject)
    : node_(node),
      job_(subject),
      within_(node.devices->catalog.subtree(subject.target.group)) {
    std::sort(within_.begin(), within_.end());
  }

  /// @param text  an ID, a path, or the end of exactly one path.
  base::result<std::string> find(const std::string& text) {
    const auto& catalog = node_.devices->catalog;
    if (const auto group = catalog.resolve_group(text, job_.tenant);
        group && is_in_target(group->id))
      return group->id;
    const auto matches = ending_with(text);
    if (matches.size() == 1)
      return matches.front();
    if (matches.size() > 1)
      return ops::invalid("several groups are named " + ops::in_quotes(text)
                          + "; give the whole path, such as "
                          + ops::in_quotes(catalog.path_of(matches.front())));
    return ops::invalid(
      "the group " + ops::in_quotes(server::shortened(text, 200))
      + " of a stage does not exist, or is outside the group of the target");
  }

private:
  bool is_in_target(const std::string& id) const {
    return job_.target.group.empty()
           || std::binary_search(within_.begin(), within_.end(), id);
  }

  std::vector<std::string> ending_with(const std::string& text) {
    const auto& catalog = node_.devices->catalog;
    if (ids_by_name_.empty())
      for (const auto& group : catalog.groups(job_.tenant))
        if (is_in_target(group.id))
          ids_by_name_.emplace(group.name, group.id);
    const auto named =
      ids_by_name_.equal_range(text.substr(text.rfind('/') + 1));
    std::vector<std::string> matches;
    for (auto entry = named.first; entry != named.second; ++entry)
      if (catalog.path_of(entry->second).ends_with('/' + text))
        matches.push_back(entry->second);
    return matches;
  }

  actors::shared_state& node_;
  const devices::job& job_;
  std::vector<std::string> within_;
  std::multimap<std::string, std::string> ids_by_name_;
};

base::result<void> resolve_job_groups(actors::shared_state& node,
                                      devices::job& subject) {
  if (!subject.target.group.empty()) {
    const auto group =
      ops::require_group(node, subject.target.group, subject.tenant);
    if (!group)
      return group.error();
    subject.target.group = group->id;
  }
  stage_group_finder finder{node, subject};
  for (auto& stage : subject.stages)
    for (auto& group : stage.groups) {
      auto id = finder.find(group);
      if (!id)
        return id.error();
      group = std::move(*id);
    }
  return {};
}

base::result<void> check_listed_devices(actors::shared_state& node,
                                        const devices::job& subject) {
  const auto& names = subject.target.names;
  if (names.empty())
    return {};
  const auto rows = actors::device_store{node}.find_all(names);
  if (!rows)
    return rows.error();
  for (std::size_t i = 0; i < names.size(); ++i)
    if (const auto& row = (*rows)[i];
        !row
        || (!subject.tenant.empty() && row->settings.tenant != subject.tenant))
      return ops::invalid("target.devices lists " + ops::in_quotes(names[i])
                          + ", but there is no such device");
  return {};
}

base::result<void> link_job_files(actors::shared_state& node,
                                  devices::job& subject) {
  const auto names = devices::referenced_files(subject.document);
  if (names.empty())
    return {};
  if (names.size() > file_references_max)
    return ops::invalid("the document has " + std::to_string(names.size())
                        + " references to files, and the limit is "
                        + std::to_string(file_references_max));
  for (const auto name : names) {
    auto file = actors::find_file(node, name, subject.tenant);
    if (!file && file.error().kind != base::error_kind::not_found)
      return file.error();
    if (!file)
      return ops::invalid(
        "the document refers to the file "
        + ops::in_quotes(server::shortened(name, 128))
        + (subject.tenant.empty()
             ? ", which does not exist; upload it first"
             : ", which the tenant " + subject.tenant
                 + " does not have; upload it to that namespace first"));
    if (std::count(subject.files.begin(), subject.files.end(), file->link) == 0)
      subject.files.push_back(std::move(file->link));
  }
  subject.file_url = node.devices->file_url();
  if (subject.file_url.empty())
    return ops::conflict("the document refers to a file, but this node has no "
                         "URL for downloads; set devices.files.enable or "
                         "devices.files.public_url");
  return {};
}

} // namespace

base::result<void> set_job_owner(actors::shared_state& node,
                                 devices::job& subject,
                                 const std::string& caller_tenant) {
  if (subject.tenant.empty())
    subject.tenant = caller_tenant;
  if (!manages(caller_tenant, subject.tenant))
    return base::error{base::error_kind::forbidden,
                       "you can create jobs only for your own tenant"};
  if (!tenant_exists(node.records, subject.tenant))
    return ops::invalid(
      "there is no tenant "
      + ops::in_quotes(server::shortened(subject.tenant, 64)));
  return {};
}

base::result<void> resolve_job(actors::shared_state& node,
                               devices::job& subject) {
  if (!subject.target.where.empty())
    if (auto valid =
          check_job_condition(node, subject.target.where, subject.tenant);
        !valid)
      return valid;
  if (!subject.target.kind.empty())
    if (const auto kind = ops::require_kind(node, subject.target.kind); !kind)
      return kind.error();
  if (auto resolved = resolve_job_groups(node, subject); !resolved)
    return resolved;
  if (auto checked = check_listed_devices(node, subject); !checked)
    return checked;
  return link_job_files(node, subject);
}

} // namespace troupe::admin
