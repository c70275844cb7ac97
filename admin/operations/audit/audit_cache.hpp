#pragma once
// The latest entries of all nodes, on a node without a replica of shard 0.

#include "admin/operations/audit/audit_index.hpp"
#include "admin/operations/worker_pool.hpp"

#include <atomic>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// Follows the chains within the limits of `audit_index`, so that the node can
/// answer a search while shard 0 is unavailable. It leaves out commands and
/// publishes, which are too frequent to send to every node. Thread-safe.
class audit_cache {
public:
  using item_list = std::vector<const shard::audit_item*>;

  explicit audit_cache(actors::shared_state& node);

  /// Reads the new entries on a thread of its own, if there are any.
  void refresh();
  /// Call it after `no_more_questions` is set.
  void stop() { reader_.join(); }

  /// The items are valid during the call.
  void visit(const std::function<void(const item_list&)>& visitor) const;
  std::size_t size() const;

private:
  using chain_list = std::vector<shard::audit_chain>;
  struct progress {
    std::uint64_t position = 0;
    std::uint64_t sequence = 0;
  };

  // These run on `reader_`, and return false if shard 0 does not answer.
  bool read_new_entries();
  bool skip_old_entries(audit_kind kind, const chain_list& chains);
  bool read_chain(const shard::audit_chain& chain);

  actors::shared_state& node_;
  /// Shared with the watcher of the marks, which outlives this object.
  const std::shared_ptr<std::atomic<bool>> is_stale_;
  std::map<std::uint64_t, progress> progress_; ///< by stream; for `reader_`
  mutable std::mutex mutex_;                   ///< guards `index_`
  audit_index index_;
  worker_pool reader_{1, 2};
};

} // namespace troupe::admin
