#include "cluster/members/shard_alignment.hpp"

#include "actors/shards/backup/new_history.hpp"
#include "actors/shards/backup/offline_shards.hpp"
#include "shard/alignment/mismatch_scan.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace troupe::cluster::members {

namespace {

/// Applies the repairs in batches, because each batch has to load its shard.
class repair_batches final : public shard::repair_target {
public:
  explicit repair_batches(actors::offline_shards& shards)
    : shards_(shards),
      waiting_(shards.count()) {}

  void apply(std::uint16_t number, shard::command&& repair) override {
    // The rows that a batch changes stay in memory until its end.
    constexpr std::size_t waiting_max = 50'000;
    waiting_[number].push_back(std::move(repair));
    if (++waiting_count_ < waiting_max)
      return;
    const auto longest = std::max_element(
      waiting_.begin(), waiting_.end(),
      [](const auto& a, const auto& b) { return a.size() < b.size(); });
    apply_batch(static_cast<std::uint16_t>(longest - waiting_.begin()));
  }

  void write(std::uint16_t number, std::vector<storage::row>&& rows) override {
    shards_.write(number, std::move(rows));
  }

  void finish() {
    for (std::uint16_t number = 0; number < shards_.count(); ++number)
      apply_batch(number);
  }

private:
  void apply_batch(std::uint16_t number) {
    waiting_count_ -= waiting_[number].size();
    shards_.apply(number, std::exchange(waiting_[number], {}));
  }

  actors::offline_shards& shards_;
  std::vector<std::vector<shard::command>> waiting_; ///< by shard
  std::size_t waiting_count_ = 0;
};

struct oldest_unconfirmed final : shard::row_target {
  std::map<std::uint16_t, std::uint64_t> by_target;

  void load_outbox(std::uint16_t to,
                   shard::forward_command&& command) override {
    by_target.try_emplace(to, command.sequence); // They ascend.
  }
};

/// Returns the number of pairs of shards that disagreed.
std::size_t align_counters(actors::offline_shards& shards) {
  std::size_t disagreements = 0;
  std::vector<shard::applied_row> all;
  all.reserve(shards.count());
  for (std::uint16_t number = 0; number < shards.count(); ++number)
    all.push_back(shards.applied(number));
  for (std::uint16_t from = 0; from < shards.count(); ++from) {
    oldest_unconfirmed outbox;
    shards.scan(shard::row_family::outbox, from, outbox);
    std::vector<shard::command> confirmations;
    for (std::uint16_t to = 0; to < shards.count(); ++to) {
      auto& sent = shard::sequence_of(all[from].forwarded, to);
      auto& received = shard::sequence_of(all[to].applied_from, from);
      const auto oldest = outbox.by_target.find(to);
      const bool has_commands = oldest != outbox.by_target.end();
      const auto confirmed = has_commands ? oldest->second - 1 : sent;
      disagreements += received < confirmed || sent < received ? 1 : 0;
      // The target would wait forever for the commands in the gap.
      received = std::max(received, confirmed);
      // The target has applied the whole outbox, whose numbers would be
      // followed by a gap. `troupe data check` takes that for damage.
      if (sent < received && has_commands)
        confirmations.emplace_back(shard::forwarded_command{to, received});
      // The target would skip new commands as repetitions.
      sent = std::max(sent, received);
    }
    shards.apply(from, std::move(confirmations));
  }
  for (std::uint16_t number = 0; number < shards.count(); ++number) {
    // Sessions in other shards and the targets of rules may have seen the
    // sequences of lost messages, and would skip new messages with them.
    all[number].sequence += actors::skipped_numbers;
    shards.set_applied(number, all[number]);
  }
  return disagreements;
}

} // namespace

alignment_report align_shards(actors::offline_shards& shards,
                              const shard::metadata_readers& readers) {
  alignment_report report;
  report.outboxes = align_counters(shards);
  actors::begin_new_history(shards);
  shard::mismatch_scan_options options;
  options.shards = shards.count();
  options.topic_keys = shards.topic_keys();
  options.times = shards.disk().times();
  options.wall_ms = shards.disk().clock().wall;
  options.readers = readers;
  repair_batches repairs{shards};
  report.repaired = shard::find_mismatches(
    shard::stored_rows{shards.disk().state()}, options, repairs);
  repairs.finish();
  return report;
}

} // namespace troupe::cluster::members
