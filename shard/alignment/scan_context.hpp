#pragma once
// What the scans of `find_mismatches` share.

#include "devices/changes.hpp"
#include "shard/alignment/mismatch_scan.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/state/shard_reader.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::shard {

struct scan_context {
  const row_source& rows;
  const mismatch_scan_options& options;
  repair_target& repairs;
  shared_records::table records{};
  std::vector<base::cluster_version> versions{}; ///< by shard
  mismatch_report report{};

  shard_reader reader(std::uint16_t shard) const {
    return {rows, shard, options.times};
  }

  /// Calls `f(key, value)` for the device rows whose keys begin with `prefix`.
  /// Both are keys of devices/row_keys.hpp.
  template <class F>
  void for_each_device_row(std::uint16_t shard, const std::string& prefix,
                           F&& f) const {
    const auto first = device_row_key(shard, prefix);
    reader(shard).scan(row_family::applied, first, first,
                       [&](std::string_view key, std::string_view value) {
                         f(key.substr(first.size() - prefix.size()), value);
                         return true;
                       });
  }

  /// Calls `f(name, record)` for the metadata records whose keys are `prefix`
  /// and a name.
  template <class F>
  void for_each_record(std::string_view prefix, F&& f) const {
    for (auto at = records.lower_bound(prefix);
         at != records.end() && at->first.starts_with(prefix); ++at)
      f(std::string_view{at->first}.substr(prefix.size()), at->second);
  }

  void change_devices(std::uint16_t shard, devices::change&& change) const {
    repairs.apply(shard, device_command{std::make_shared<const devices::change>(
                           std::move(change))});
  }
};

void scan_subscriptions(scan_context& context);
void scan_sessions(scan_context& context);
void scan_devices(scan_context& context);

} // namespace troupe::shard
