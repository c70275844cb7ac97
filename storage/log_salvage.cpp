#include "storage/log_salvage.hpp"

#include "storage/database.hpp"
#include "storage/keys.hpp"
#include "storage/segments/segment_files.hpp"
#include "storage/segments/segment_heads.hpp"
#include "storage/wal_tail.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <utility>

namespace troupe::storage {

namespace {

/// Replays all that is readable, as a start would.
class log_salvager {
public:
  log_salvager(const log_store_options& options, const salvage_limits& limits)
    : options_(options),
      limits_(limits),
      files_(options.env, options.directory) {}

  std::optional<salvaged_logs> read() {
    try {
      read_database();
    } catch (const damage_error&) { // The heads may still say enough.
    }
    if (const auto present = files_.list(); !present.empty()) {
      list_.last = std::max(list_.last, present.back());
      if (sequence_ == 0) { // The database does not list them.
        list_.first = std::max(present.front(), 1U);
        is_known_ = false;
      }
    }
    for (auto segment = list_.first; segment <= list_.last; ++segment)
      replay(segment);
    for (auto& [shard, log] : logs_)
      shorten_old_entries(shard, log);
    return is_known_ ? std::optional{std::move(logs_)} : std::nullopt;
  }

private:
  void read_database() {
    if (!std::filesystem::exists(options_.directory / "CURRENT"))
      return; // An empty database would take its place.
    check_wal_tails(options_.directory, options_.env);
    auto how = common_options(options_.env);
    how.wal_recovery_mode =
      rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
    const database db{
      options_.directory, "log", how, {{"entry", {}}, {"hard", {}}}};
    db.scan(log_family::entry, {}, {}, [&](std::string_view key, auto value) {
      apply({log_record::kind::entry, get<std::uint16_t>(key),
             get<std::uint64_t>(key, 2), value, 0});
      return true;
    });
    db.scan(log_family::hard, {}, {}, [&](std::string_view key, auto value) {
      apply({log_record::kind::set, get<std::uint16_t>(key),
             static_cast<std::uint64_t>(slot_in(key)), value, 0});
      return true;
    });
    if (const auto listed = segment_list::read(db)) {
      list_ = *listed;
      sequence_ = list_.first_sequence;
    }
    is_known_ = true;
  }

  void replay(std::uint32_t segment) {
    const auto heads_file = files_.load_heads(segment);
    const segment_heads heads{heads_file};
    if (heads.first_sequence != 0) {
      if (heads.first_sequence != sequence_)
        begin_after_gap(heads);
      is_known_ = true;
    }
    if (!is_known_)
      return;
    const auto file = load_if_readable(segment);
    const segment_format format{list_.salt, segment};
    const auto walked = [&](std::uint64_t from) {
      return format.read_groups(file, from, sequence_,
                                [this](const placed_record& x) { apply(x); });
    };
    auto end = walked(0);
    bool has_intact_end = file.size() >= end.size_min;
    while (sequence_ < heads.end()) {
      const auto after =
        apply_damaged_group(format, file, end.offset,
                            heads.groups[sequence_ - heads.first_sequence]);
      end = walked(after);
      has_intact_end = end.offset != after && file.size() >= end.size_min;
    }
    // The heads are synced late, so only the page cache is sure to have all.
    const bool has_all_heads =
      heads.is_whole && heads.boot != 0 && heads.boot == options_.boot;
    is_known_ = (has_intact_end || has_all_heads)
                && !format.has_later_group(file, end.offset, sequence_);
  }

  void begin_after_gap(const segment_heads& heads) {
    logs_.clear();
    list_.salt = heads.salt;
    sequence_ = heads.first_sequence;
    for (const auto& head : segment_heads::split(heads.summary))
      apply(head.start, head.start.bytes.size() == head.size);
  }

  std::string load_if_readable(std::uint32_t segment) const try {
    return files_.load(segment);
  } catch (const damage_error&) {
    return {};
  }

  /// Returns the offset of the next group.
  std::uint64_t apply_damaged_group(const segment_format& format,
                                    std::string_view file, std::uint64_t offset,
                                    std::string_view heads) {
    offset += segment_format::header_bytes + segment_format::group_start_bytes;
    for (const auto& head : segment_heads::split(heads)) {
      const auto rest = file.substr(std::min<std::size_t>(offset, file.size()));
      if (const auto whole = format.read_record(rest, offset))
        apply(*whole);
      else
        apply(head.start, head.start.bytes.size() == head.size);
      offset += segment_format::header_bytes + head.size;
    }
    ++sequence_;
    return offset;
  }

  void apply(const placed_record& x, bool is_whole = true) {
    if (x.what == log_record::kind::group)
      return;
    auto& log = logs_[x.shard];
    auto& entries = log.entries;
    if (x.what == log_record::kind::set) {
      log.slots[static_cast<log_slot>(x.number)] = {std::string{x.bytes},
                                                    is_whole};
    } else if (x.what == log_record::kind::unset) {
      log.slots.erase(static_cast<log_slot>(x.number));
    } else if (x.what == log_record::kind::removal) {
      entries.erase(entries.lower_bound(x.number),
                    entries.upper_bound(get<std::uint64_t>(x.bytes)));
    } else {
      entries.erase(entries.lower_bound(x.number), entries.end());
      entries[x.number] = {std::string{x.bytes}, is_whole};
      if ((added_bytes_[x.shard] += x.bytes.size()) > limits_.other_bytes)
        shorten_old_entries(x.shard, log);
    }
  }

  /// A log for a standby site may be larger than the memory.
  void shorten_old_entries(std::uint16_t shard, salvaged_log& log) {
    added_bytes_[shard] = 0;
    std::size_t bytes = 0;
    for (auto at = log.entries.lower_bound(limits_.needed_from(shard));
         at != log.entries.begin();) {
      auto& entry = (--at)->second;
      bytes += entry.bytes.size();
      if (bytes > limits_.other_bytes
          && entry.bytes.size() > entry_head_bytes) {
        entry.bytes.resize(entry_head_bytes);
        entry.bytes.shrink_to_fit();
        entry.is_whole = false;
      }
    }
  }

  const log_store_options& options_;
  const salvage_limits& limits_;
  segment_files files_;
  segment_list list_;
  std::uint64_t sequence_ = 0; ///< of the next group; 0: unknown
  bool is_known_ = false;      ///< `logs_` reflects every group so far
  salvaged_logs logs_;
  std::map<std::uint16_t, std::size_t> added_bytes_;
};

} // namespace

std::optional<salvaged_logs> salvage_logs(const log_store_options& options,
                                          const salvage_limits& limits) {
  return log_salvager{options, limits}.read();
}

} // namespace troupe::storage
