#pragma once
// The ways in which shards of different moments disagree, and their counts.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

enum class mismatch : std::uint8_t {
  missing_subscription,
  orphaned_subscription,
  /// The subscription of a rule, or the copy of one to a device's answers.
  derived_subscription,
  qos2_state,
  exclusive_filter,
  receipt,
  stream,
  kind_copy,
  job_copy,
  execution,
  device,
  file,
  file_part,
  job_without_file,
};

/// Whether the shards of one moment never have this mismatch, once the commands
/// between them have arrived. An ordinary crash can leave the others.
bool is_damage(mismatch kind) noexcept;

class mismatch_report {
public:
  /// @param name  of the client, device or other object. Only some are kept.
  void add(mismatch kind, std::string_view name);

  std::size_t count(mismatch kind) const;
  /// The kinds that have occurred.
  std::vector<mismatch> kinds() const;

  // Each is one line without its end, with the count and the names. The kind
  // must have occurred.
  std::string describe_finding(mismatch kind) const;
  std::string describe_repair(mismatch kind) const;

private:
  struct findings {
    std::size_t count = 0;
    std::set<std::string, std::less<>> names{};
    bool has_more_names = false;
  };
  std::string describe(std::string_view what, mismatch kind) const;

  std::map<mismatch, findings> found_;
};

} // namespace troupe::shard
