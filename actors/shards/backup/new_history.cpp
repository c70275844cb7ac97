#include "actors/shards/backup/new_history.hpp"

#include "actors/shards/backup/offline_shards.hpp"
#include "shard/streams/stream_records.hpp"
#include "shard/streams/stream_rollbacks.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

/// Where the shards and their streams have stopped.
struct history_end final : shard::row_target {
  static constexpr std::uint64_t positions_per_ms = 1'000;

  std::uint16_t scanned = 0; ///< the shard whose rows are being passed
  std::map<std::uint16_t, shard::applied_row> counters;
  std::uint64_t last_position = 0;
  bool has_streams = false;
  std::string rollbacks;

  void load(const shard::applied_row& row) override { counters[scanned] = row; }
  void load_stream(shard::stream_row&& row) override {
    last_position = std::max(last_position, row.last);
  }
  void load_record(std::string&& key, shard::shared_record&& record) override {
    if (key == shard::streams_record)
      has_streams = true;
    else if (key == shard::stream_rollbacks::record_key)
      rollbacks = std::move(record.value);
  }

  /// The first stored time that no shard and no position has reached.
  std::int64_t next_ms(const shard::time_base& times) const {
    auto last_ms = static_cast<std::int64_t>(last_position / positions_per_ms);
    for (const auto& entry : counters)
      last_ms = std::max(last_ms, times.to_stored(entry.second.now));
    return last_ms + 1;
  }
};

} // namespace

void begin_new_history(offline_shards& shards) {
  history_end found;
  for (; found.scanned < shards.count(); ++found.scanned)
    shards.scan(shard::row_family::applied, found.scanned, found);
  const auto& times = shards.disk().times();
  const auto next_ms = found.next_ms(times);
  for (auto& entry : found.counters) {
    entry.second.last_epoch += skipped_numbers;
    entry.second.leader_terms.clear(); // The new logs may have lower terms.
    // A node never starts before its stored time, so all new positions follow
    // the recorded one.
    if (found.has_streams)
      entry.second.now = times.from_stored(next_ms);
    shards.set_applied(entry.first, entry.second);
  }
  if (!found.has_streams)
    return;
  shard::stream_rollbacks rollbacks{found.rollbacks};
  rollbacks.add(
    static_cast<std::uint64_t>(shards.disk().clock().wall),
    static_cast<std::uint64_t>(next_ms) * history_end::positions_per_ms - 1);
  std::vector<shard::command> commands;
  commands.emplace_back(shard::put_record_command{
    std::string{shard::stream_rollbacks::record_key}, rollbacks.to_record(),
    shard::put_record_command::any});
  shards.apply(shard::shared_records::shard, std::move(commands));
}

} // namespace troupe::actors
