#include "cluster/raft/log_opening.hpp"

#include "cluster/raft/older_entries.hpp"
#include "cluster/raft/raft_log.hpp"
#include "shard/flat_record.hpp"
#include "shard/log/raft_records.hpp"
#include "storage/log_store.hpp"

#include <algorithm>
#include <deque>

namespace troupe::cluster {

namespace {

std::span<const std::uint8_t> record_bytes(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

/// The log of a shard while it is read.
class reader {
public:
  reader(const raft_options& options, storage::log_store& store)
    : options_(options),
      store_(store),
      applied_(std::max(options.applied, options.start.index)),
      last_(options.is_blank ? 0 : store.last_index(options.shard)) {}

  found_log read() {
    if (!options_.is_blank) {
      const auto stored = store_.hard(options_.shard);
      if (stored)
        hard_ = shard::decode_hard_state(record_bytes(*stored));
      find_start(stored.has_value());
    } else if (options_.start.index != 0) {
      start_ = options_.start;
      last_ = start_.index;
      store_.restart(options_.shard, last_, shard::encode_log_start(start_));
    }
    if (applied_ > last_)
      refuse_as_damaged("its state is at entry " + std::to_string(applied_)
                        + ", but its log ends with " + std::to_string(last_));
    found_log made;
    made.history = log_history{start_};
    made.last = last_;
    term_ = start_.term;
    tail_from_ = start_.index + 1;
    if (last_ > start_.index)
      store_.read(options_.shard, start_.index + 1,
                  [&](std::uint64_t index, std::span<const std::uint8_t> x) {
                    add(index, shard::decode_raft_entry(x), made.history);
                    return true;
                  });
    // A single node has no hard state, and one that follows may have lost
    // the last one that was not synced with entries.
    if (term_ > hard_.term)
      hard_ = {term_, 0, hard_.commit};
    // A hint, which may be older than the state and was written ahead of the
    // entries.
    hard_.commit = std::clamp(hard_.commit, applied_, last_);
    made.term = hard_.term;
    made.marks = std::move(marks_);
    made.for_core = for_core(made.history.members());
    return made;
  }

private:
  struct entry {
    std::uint64_t term;
    shard::entry_type type;
    std::string bytes;
  };

  [[noreturn]] void refuse(const std::string& what) const {
    throw storage::storage_error{"shard " + std::to_string(options_.shard)
                                 + ": " + what};
  }
  [[noreturn]] void refuse_as_damaged(const std::string& what) const {
    throw storage::damage_error{"shard " + std::to_string(options_.shard) + ": "
                                + what + ", so its data is damaged"};
  }

  /// @param ours  the entries are of a log with several replicas.
  void find_start(bool ours) {
    const auto shard = options_.shard;
    const auto first = store_.first_index(shard);
    const auto beginning = store_.beginning(shard);
    if (beginning)
      start_ = shard::decode_log_start(record_bytes(*beginning));
    if (!beginning || options_.start.index > start_.index) {
      start_ = options_.start;
      if (start_.index != 0 && ours && has(start_)) {
        store_.trim(shard, start_.index, shard::encode_log_start(start_));
      } else if (start_.index != 0) {
        store_.restart(shard, start_.index, shard::encode_log_start(start_));
        last_ = start_.index;
        return;
      } else if (last_ != 0 && !ours) {
        refuse("its log is that of a single node");
      }
    }
    if (last_ == 0)
      last_ = start_.index;
    else if (first > start_.index + 1)
      refuse_as_damaged("its log begins with entry " + std::to_string(first)
                        + ", and there is no record of the earlier entries");
    if (applied_ < start_.index)
      refuse_as_damaged("its state is at entry " + std::to_string(applied_)
                        + ", but its log begins after "
                        + std::to_string(start_.index));
  }

  /// Whether the log leads to a place: then it is the same up to there.
  bool has(const shard::log_start& place) const {
    bool found = false;
    store_.read(options_.shard, place.index,
                [&](std::uint64_t index, std::span<const std::uint8_t> x) {
                  found = index == place.index
                          && shard::decode_raft_entry(x).term == place.term;
                  return false;
                });
    return found;
  }

  void add(shard::log_index index, const shard::raft_entry& x,
           log_history& history) {
    if (x.term < term_)
      refuse("entry " + std::to_string(index) + " is of term "
             + std::to_string(x.term) + ", the one before of "
             + std::to_string(term_)
             + ": these entries come from different logs");
    if (x.term > term_)
      terms_.push_back({index, x.term, {}});
    term_ = x.term;
    if (index <= applied_) {
      auto members = history.members();
      if (x.type == shard::entry_type::members)
        shard::change_members(members, shard::decode_member_change(x.bytes));
      history.add(index, x.term,
                  x.type == shard::entry_type::members ? &members : nullptr);
      count_bytes(index, x.bytes.size());
    }
    tail_.push_back({x.term, x.type, {x.bytes.begin(), x.bytes.end()}});
    tail_bytes_ += x.bytes.size();
    while (tail_from_ <= applied_
           && (tail_bytes_ > options_.kept_bytes
               || tail_.size() > options_.kept_entries)) {
      tail_bytes_ -= tail_.front().bytes.size();
      tail_.pop_front();
      ++tail_from_;
    }
  }

  void count_bytes(shard::log_index index, std::size_t bytes) {
    const std::uint64_t mark_distance = options_.kept_bytes / 8;
    bytes_ += bytes;
    if (bytes_ - (marks_.empty() ? 0 : marks_.back().bytes) >= mark_distance)
      marks_.push_back({index, bytes_});
  }

  std::string for_core(const shard::log_members& members) const {
    std::string made;
    const auto put = [&](std::uint64_t x) { shard::put_number(made, x); };
    put(options_.election_ticks);
    put(options_.heartbeat_ticks);
    put(options_.kept_bytes);
    put(options_.kept_entries);
    put(start_.index);
    put(start_.term);
    put_nodes(made, members.voters);
    put_nodes(made, members.learners);
    put(applied_);
    put(hard_.term);
    put(hard_.vote);
    put(hard_.commit);
    put(terms_.size());
    for (const auto& x : terms_) {
      put(x.index);
      put(x.term);
    }
    put(tail_from_);
    for (const auto& x : tail_)
      put_entry(made, {x.term, x.type, record_bytes(x.bytes)});
    return made;
  }

  const raft_options& options_;
  storage::log_store& store_;
  shard::log_index applied_;
  shard::log_index last_;
  shard::hard_state hard_;
  shard::log_start start_;
  std::uint64_t term_ = 0;              ///< of the last entry that was read
  std::vector<shard::log_start> terms_; ///< where each begins, without members
  std::deque<entry> tail_;              ///< what the core has in memory
  shard::log_index tail_from_ = 1;      ///< index of its first entry
  std::size_t tail_bytes_ = 0;
  std::uint64_t bytes_ = 0; ///< of the applied entries that were read
  std::vector<log_mark> marks_;
};

} // namespace

found_log find_log(const raft_options& options, storage::log_store& store) {
  return reader{options, store}.read();
}

} // namespace troupe::cluster
