#pragma once
// Divides the device rows of the only shard (ADR 69).

#include "devices/execution.hpp"
#include "devices/receipt.hpp"
#include "shard/split/row_division.hpp"
#include "shard/state/shard_reader.hpp"

#include <map>
#include <string>
#include <vector>

namespace troupe::shard {

/// Moves each device's rows to the shard of its name, and counts them anew.
class device_division {
public:
  /// Reads all devices, executions and receipts. The arguments outlive it.
  device_division(const shard_reader& in, const split_record& split,
                  const row_sink& to);

  /// When the copies of the idempotency keys expire.
  time_point keys_due() const { return in_.times().from_stored(keys_due_ms_); }
  /// Gives the new shards the timers of those copies.
  void add_key_timers();

  /// @returns the row of shard 0's totals, or nothing if there is none.
  std::string run();

private:
  /// What is derived from the devices of one shard, by the keys of its rows.
  struct derived {
    std::map<std::string, devices::device_counts, std::less<>> counts;
    std::map<std::string, std::vector<devices::stage_counts>, std::less<>> jobs;
    devices::device_totals totals;
  };

  void scan(const std::string& prefix,
            const std::function<void(std::string_view, std::string_view)>& f);
  /// Calls `f(copy)` for each new shard that has to know the receipt's key.
  void copy_key(std::string_view receipt,
                const std::function<void(const devices::receipt&)>& f) const;
  void count(const devices::device& one);
  void count(const devices::execution& one);
  void divide(std::string_view key, std::string_view value);
  /// Gives each shard the value that `make` returns for it, if any.
  void derive(std::string_view key,
              const std::function<std::optional<std::string>(derived&)>& make);
  void add(std::size_t shard, std::string_view key, std::string_view value);

  const shard_reader& in_;
  const row_sink& to_;
  protocol::topic_keys keys_;
  std::vector<derived> shards_;
  std::uint64_t key_sequence_; ///< marks the copies of the keys
  std::int64_t keys_due_ms_ = 0;
  std::string first_totals_;
};

} // namespace troupe::shard
