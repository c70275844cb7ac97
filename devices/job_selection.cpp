#include "devices/job_selection.hpp"

#include "base/secrets.hpp"
#include "devices/row_keys.hpp"
#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {

std::vector<std::string> sorted_subtrees(const std::vector<std::string>& roots,
                                         const subtree_lookup& subtree_of) {
  std::vector<std::string> groups;
  for (const auto& root : roots) {
    const auto below = subtree_of(root);
    groups.insert(groups.end(), below.begin(), below.end());
  }
  std::sort(groups.begin(), groups.end());
  groups.erase(std::unique(groups.begin(), groups.end()), groups.end());
  return groups;
}

bool has_group(const std::vector<std::string>& sorted, const std::string& id) {
  return std::binary_search(sorted.begin(), sorted.end(), id);
}

} // namespace

job_cursor job_cursor::parse(std::string_view text) {
  const auto take_number = [&]() -> std::optional<std::uint32_t> {
    const auto end = text.find(' ');
    if (end == std::string_view::npos)
      return std::nullopt;
    const auto number = base::to_number(text.substr(0, end));
    text.remove_prefix(end + 1);
    return number;
  };
  const auto stage_number = take_number();
  const auto names_done = take_number();
  if (!stage_number || !names_done)
    return {};
  return {static_cast<std::uint16_t>(*stage_number), *names_done,
          std::string{text}};
}

std::string job_cursor::text() const {
  return std::to_string(stage) + ' ' + std::to_string(listed) + ' ' + after;
}

std::uint32_t rollout_rank(std::string_view job_id, std::string_view name) {
  const auto key = std::string{job_id}.append(1, '/').append(name);
  return static_cast<std::uint32_t>(protocol::hash64(key) % whole_share);
}

stage_selection::stage_selection(const job& subject, std::uint16_t stage,
                                 const subtree_lookup& subtree_of)
  : job_(subject),
    stage_(subject.stages.at(stage)),
    stage_groups_(sorted_subtrees(stage_.groups, subtree_of)) {
  const auto& target = job_.target;
  if (target.group.empty() && target.kind.empty() && target.where.empty())
    return;
  if (!target.group.empty())
    target_groups_ = sorted_subtrees({target.group}, subtree_of);
  if (target.group.empty() && stage_.groups.empty()) {
    if (!target.kind.empty())
      prefixes_.push_back(row_prefix(row_kind::kind_index, target.kind));
    else if (job_.tenant.empty())
      prefixes_.push_back(row_prefix(row_kind::device));
    else
      for (const auto& id : sorted_subtrees({std::string{}}, subtree_of))
        prefixes_.push_back(row_prefix(row_kind::group_index, id));
    return;
  }
  for (const auto& id : stage_.groups.empty() ? target_groups_ : stage_groups_)
    if (target.group.empty() || has_group(target_groups_, id))
      prefixes_.push_back(row_prefix(row_kind::group_index, id));
}

bool stage_selection::includes(const device& candidate, bool is_listed) const {
  const auto& settings = candidate.settings;
  const auto& target = job_.target;
  const bool is_targeted =
    is_listed
    || (settings.enabled
        && (target.kind.empty() || settings.kind == target.kind)
        && (target.group.empty() || has_group(target_groups_, settings.group)));
  return is_targeted && (job_.tenant.empty() || settings.tenant == job_.tenant)
         && (stage_.groups.empty() || has_group(stage_groups_, settings.group))
         && rollout_rank(job_.id, candidate.name) < stage_.share;
}

stage_finder::stage_finder(const job& subject, const subtree_lookup& subtree_of)
  : job_id_(subject.id) {
  std::uint16_t number = 0;
  for (const auto& stage : subject.stages) {
    if (stage.groups.empty())
      by_share_.try_emplace(stage.share, number);
    for (const auto& root : stage.groups)
      if (!by_group_.contains(root))
        for (auto& id : subtree_of(root))
          by_group_.try_emplace(std::move(id), number);
    ++number;
  }
}

std::optional<std::uint16_t>
stage_finder::find(std::string_view name, const std::string& group) const {
  std::optional<std::uint16_t> first;
  if (const auto ranked = by_share_.upper_bound(rollout_rank(job_id_, name));
      ranked != by_share_.end())
    first = ranked->second;
  if (const auto named = by_group_.find(group); named != by_group_.end())
    first = std::min(first.value_or(named->second), named->second);
  return first;
}

const stage_selection& selection_cache::find(const job& subject,
                                             std::uint16_t stage,
                                             std::uint64_t tree_revision,
                                             const subtree_lookup& subtree_of) {
  if (!job_ || job_->revision != subject.revision
      || tree_revision_ != tree_revision) {
    clear();
    job_ = std::make_unique<const job>(subject);
    tree_revision_ = tree_revision;
  }
  return by_stage_.try_emplace(stage, *job_, stage, subtree_of).first->second;
}

void selection_cache::clear() noexcept {
  by_stage_.clear();
  job_.reset();
}

} // namespace troupe::devices
