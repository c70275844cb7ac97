#pragma once
// Reads and changes the device rows of any shard, from any node.

#include "actors/routing/shard_queries.hpp"
#include "devices/changes.hpp"
#include "devices/shadow.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

struct device_shared;

// ---- without waiting, on any thread ---------------------------------------

using device_lookup = base::result<std::optional<devices::device>>;
/// Reads the current row, and waits for a leader as long as a login may take.
/// `done` is called on the shard's reactor.
void find_device(device_shared& node, std::string_view name,
                 std::function<void(device_lookup)> done);
/// Proposes a change whose reply nobody needs. Changes from one thread keep
/// their order.
void propose_device_change(device_shared& node, std::uint16_t shard,
                           devices::change what);

// ---- blocking --------------------------------------------------------------

/// A range of keys; see devices/row_keys.hpp.
struct row_scan {
  std::vector<std::string> prefixes{}; ///< None may begin with another one.
  std::string after{};                 ///< the `next` of the previous page
  std::size_t limit = devices::change_items_max;
  /// Without a shard, the rows of all shards are merged by key.
  std::optional<std::uint16_t> shard{};
};

/// A page may be short or empty although more rows follow.
template <class Row>
struct device_page {
  std::vector<Row> rows{};
  std::string next{}; ///< any bytes; empty at the end
};

using shard_change = std::pair<std::uint16_t, devices::change>;
using counts_by_name = std::map<std::string, devices::device_counts>;

/// Executions are returned with the status that follows from their job's
/// cancellation. Not for reactors. A change that fails with `unavailable` may
/// still be applied.
class device_store {
public:
  explicit device_store(device_shared& node, const query_options& options = {})
    : node_(node),
      options_(options) {}

  std::size_t shard_count() const noexcept;
  std::uint16_t shard_of(std::string_view name) const noexcept;

  /// Returns when the change is committed. It fails with `exhausted` if it adds
  /// data while this node's disk is full.
  base::result<devices::reply> apply(std::uint16_t shard,
                                     devices::change what) const;
  /// Returns the results of the changes in their order. A shard gets only a few
  /// at a time, and one that has other work gets a pause after large ones.
  std::vector<base::result<devices::reply>>
  apply_all(std::vector<shard_change> changes) const;

  // The results of the plural functions are in the order of their arguments.
  device_lookup find(std::string_view name) const;
  base::result<std::vector<std::optional<devices::device>>>
  find_all(const std::vector<std::string>& names) const;
  /// @param shadow  empty: the classic shadow.
  base::result<std::vector<std::optional<devices::shadow>>>
  find_shadows(const std::vector<std::string>& names,
               std::string_view shadow) const;
  base::result<std::vector<std::optional<devices::execution>>>
  find_executions(const std::vector<std::string>& names,
                  std::string_view job) const;
  base::result<std::vector<std::optional<devices::roster_entry>>>
  find_in_roster(const std::vector<std::string>& names, std::string_view job,
                 std::string_view roster) const;
  /// Each comes with its job's plan. One may have ended since `of` was read.
  base::result<std::vector<std::pair<devices::execution, devices::job_plan>>>
  find_open_executions(const devices::device& of) const;
  /// Returns nullopt for each job of which the shard has no plan.
  base::result<std::vector<std::optional<devices::job_progress>>>
  find_progress(std::uint16_t shard,
                const std::vector<std::string>& jobs) const;
  base::result<std::optional<std::string>>
  find_file_part(std::uint16_t shard, std::string_view file,
                 std::uint32_t index) const;

  /// Returns the `last_part` of each key of an index or of the device rows.
  base::result<device_page<std::string>> scan_names(row_scan range) const;
  /// Returns the devices that the keys of an index or of the device rows name.
  /// A device may have changed since its index was read.
  base::result<device_page<devices::device>> scan_devices(row_scan range) const;
  base::result<device_page<devices::roster_entry>>
  scan_rosters(row_scan range) const;
  /// Returns a device's executions by job, without those of an earlier device
  /// with its name.
  base::result<device_page<devices::execution>>
  scan_executions(const devices::device& of, std::string after,
                  std::size_t limit) const;

  /// Returns the events of a device, in no particular order.
  base::result<std::vector<devices::timeline_event>>
  read_timeline(const devices::device& of) const;

  /// The devices that are directly in each group; "" has those without a group.
  /// @param kind  empty: all kinds.
  base::result<counts_by_name> count_groups(std::string_view kind) const;
  /// The devices that are directly in these groups. Empty groups are left out.
  base::result<counts_by_name>
  count_groups(std::string_view kind,
               const std::vector<std::string>& groups) const;
  /// @param tenant  empty: the devices of all tenants and of none.
  base::result<counts_by_name> count_kinds(std::string_view tenant) const;
  /// By shard.
  std::vector<base::result<device_status>> status() const;
  /// By shard; nullopt if the shard has no plan of the job.
  std::vector<base::result<std::optional<devices::job_progress>>>
  progress(std::string_view job) const;

  /// Makes the durable subscriptions that are older than all devices receive
  /// answers. It must succeed before the first kind is created, and again
  /// before the first device with a dotted name.
  base::result<void> mirror_old_subscriptions() const;

private:
  device_shared& node_;
  query_options options_;
};

} // namespace troupe::actors
