#pragma once
// The latest entries of each kind, for `audit_cache`.

#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/audit/audit_entry.hpp"

#include <map>
#include <vector>

namespace troupe::admin {

/// Each kind has limits of its own. Not thread-safe.
class audit_index {
public:
  static constexpr std::size_t changes_max = 10'000;
  static constexpr std::size_t change_bytes_max = std::size_t{8} << 20;
  /// Of each other kind.
  static constexpr std::size_t events_max = 2'000;
  static constexpr std::size_t event_bytes_max = std::size_t{1} << 20;

  /// Ignores an entry that the index has already.
  void insert(audit_entry entry);

  /// The entries by kind and id. They are valid until the next insertion.
  std::vector<const shard::audit_item*> items() const;
  std::size_t size() const noexcept;

private:
  struct partition {
    std::map<std::string, shard::audit_item> by_id;
    std::size_t bytes = 0;
  };

  std::array<partition, audit_kind_names.size()> partitions_;
};

} // namespace troupe::admin
