#pragma once
// The latest entries of each kind. Before cluster version 10, they are the
// audit log, as records of the cluster metadata.

#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/audit/audit_entry.hpp"

#include <chrono>
#include <map>
#include <set>
#include <vector>

namespace troupe::admin {

/// Each kind has limits of its own, which are those of earlier releases, so all
/// nodes drop the same entries. Not thread-safe.
class audit_index {
public:
  using clock = std::chrono::steady_clock;

  static constexpr std::size_t changes_max = 10'000;
  static constexpr std::size_t change_bytes_max = std::size_t{8} << 20;
  /// Of each other kind.
  static constexpr std::size_t events_max = 2'000;
  static constexpr std::size_t event_bytes_max = std::size_t{1} << 20;

  // These ignore an entry that the index has already.
  void insert_own(audit_entry entry);
  void insert_replicated(audit_entry entry);
  /// For an index whose entries come from chains, and have no records.
  void insert_stored(audit_entry entry);
  void note_erased(const std::string& id) { obsolete_ids_.erase(id); }
  bool is_unreplicated(const std::string& id) const {
    return unreplicated_.contains(id);
  }
  /// The records to write and to erase now.
  std::vector<actors::record_update> take_proposals(clock::time_point now);

  /// The entries by kind and id. They are valid until the next insertion.
  std::vector<const shard::audit_item*> items() const;
  std::size_t size() const noexcept;

private:
  struct partition {
    std::map<std::string, shard::audit_item> by_id;
    std::size_t bytes = 0;
  };
  struct unreplicated_entry {
    std::string line;
    std::optional<clock::time_point> proposed{};
  };

  bool contains(const audit_entry& entry) const;
  void insert(audit_entry entry);

  std::array<partition, audit_kind_names.size()> partitions_;
  std::map<std::string, unreplicated_entry> unreplicated_; ///< by id
  std::set<std::string> obsolete_ids_; ///< dropped here, and still a record
};

} // namespace troupe::admin
