#pragma once
// Decides which devices belong to a stage of a job, and where a shard goes on.

#include "devices/job.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// How far one shard has queued a job. For each stage, it goes through the
/// target's list of names, and then through an index.
struct job_cursor {
  std::uint16_t stage = 0;  ///< All earlier stages are completely queued.
  std::uint32_t listed = 0; ///< the names of the list that are done
  std::string after{};      ///< the position in the index

  /// An empty or malformed text is the beginning.
  static job_cursor parse(std::string_view text);
  std::string text() const;
  job_cursor next_stage() const {
    return {static_cast<std::uint16_t>(stage + 1)};
  }

  friend bool operator==(const job_cursor&, const job_cursor&) = default;
};

/// A number below `whole_share`. A stage has the devices with a rank below its
/// share, so the result must never change.
std::uint32_t rollout_rank(std::string_view job_id, std::string_view name);

/// Returns the IDs of a group and of all groups below it. For the empty ID, it
/// returns the groups of the job's tenant.
using subtree_lookup =
  std::function<std::vector<std::string>(const std::string& id)>;

/// The devices of one stage. It borrows the job.
class stage_selection {
public:
  stage_selection(const job& subject, std::uint16_t stage,
                  const subtree_lookup& subtree_of);

  /// The index ranges that have all devices of the stage besides the listed
  /// ones, ascending. Empty means that there are no such devices.
  const std::vector<std::string>& prefixes() const noexcept {
    return prefixes_;
  }
  /// The caller checks the target's condition.
  /// @param is_listed  the target names the device.
  bool includes(const device& candidate, bool is_listed) const;

private:
  const job& job_;
  const job_stage& stage_;
  // Both are sorted.
  std::vector<std::string> target_groups_;
  std::vector<std::string> stage_groups_;
  std::vector<std::string> prefixes_;
};

/// Finds the first stage that selects a device of the target.
class stage_finder {
public:
  stage_finder(const job& subject, const subtree_lookup& subtree_of);

  /// Whether every device of the target is in a stage.
  bool covers_target() const { return by_share_.contains(whole_share); }
  std::optional<std::uint16_t> find(std::string_view name,
                                    const std::string& group) const;

private:
  std::string job_id_;
  std::map<std::string, std::uint16_t> by_group_;
  std::map<std::uint32_t, std::uint16_t> by_share_; ///< Both ascend together.
};

/// Keeps the selections of one job between its steps. The number of steps and
/// the cost of a selection both grow with the number of groups.
class selection_cache {
public:
  /// The result is valid until a call with another revision of the job or tree.
  const stage_selection& find(const job& subject, std::uint16_t stage,
                              std::uint64_t tree_revision,
                              const subtree_lookup& subtree_of);
  void clear() noexcept;

private:
  std::unique_ptr<const job> job_; ///< The selections borrow it.
  std::uint64_t tree_revision_ = 0;
  std::map<std::uint16_t, stage_selection> by_stage_;
};

} // namespace troupe::devices
