#include "cli/log_check.hpp"

#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "shard/state/row_codec.hpp"

#include <fmt/format.h>

namespace troupe::cli {

namespace {

std::span<const std::uint8_t> as_record(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// Index 0 if there is no record.
shard::log_start start_in(const std::optional<std::string>& record) {
  return record ? shard::decode_log_start(as_record(*record))
                : shard::log_start{};
}

} // namespace

log_findings check_log(const storage::log_store& log,
                       const shard::row_source& rows, std::uint16_t shard,
                       std::uint64_t applied) {
  log_findings found;
  const auto hard = log.hard(shard);
  if (hard)
    shard::decode_hard_state(as_record(*hard));
  const auto beginning = log.beginning(shard);
  const bool is_raft = hard || beginning;
  const auto start = start_in(beginning);
  const auto snapshot =
    start_in(rows.get(shard::row_family::applied, shard::start_key(shard)));
  const auto first = log.first_index(shard);
  const auto last = log.last_index(shard);

  // A Raft log may be empty behind its start. After a crash that followed a
  // snapshot, the next start of the node resets the log to that snapshot.
  const bool will_be_reset = snapshot.index > start.index;
  const auto end = last == 0 ? start.index : last;
  const bool fits = will_be_reset
                      ? applied == snapshot.index || end >= applied
                      : end >= applied && start.index <= applied
                          && first <= (is_raft ? start.index : applied) + 1;
  if (!fits)
    found.problems.push_back(fmt::format(
      "its state is at entry {}, its log has {} to {}", applied, first, last));

  const shard::time_base times{shard::time_point{}, 0};
  std::uint64_t term = 0;
  log.read(
    shard, first,
    [&](std::uint64_t index, std::span<const std::uint8_t> bytes) {
      if (is_raft) {
        const auto entry = shard::decode_raft_entry(bytes);
        if (entry.term < std::exchange(term, entry.term))
          found.problems.push_back(fmt::format(
            "entry {} has an older term than the entry before it", index));
        if (entry.type == shard::entry_type::members)
          shard::decode_member_change(entry.bytes);
        if (entry.type == shard::entry_type::members || entry.bytes.empty())
          return true;
        bytes = entry.bytes;
      }
      shard::decode_entry(bytes, times);
      found.has_unapplied = found.has_unapplied || index > applied;
      return true;
    });
  return found;
}

} // namespace troupe::cli
