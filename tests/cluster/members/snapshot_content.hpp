#pragma once
// What tests read from the cut of a backup.

#include "actors/shards/backup/backup_cut.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <map>
#include <set>
#include <string>

namespace troupe::test {

class snapshot_content final : shard::row_target {
public:
  explicit snapshot_content(const actors::cluster_snapshot& snapshot) {
    const shard::time_base times{{}, 1'700'000'000'000};
    for (std::size_t i = 0; i < snapshot.families.size(); ++i) {
      auto& rows = *snapshot.families[i];
      for (rows.seek({}); rows.valid(); rows.next()) {
        shard_ = storage::get<std::uint16_t>(rows.key());
        load_row(static_cast<shard::row_family>(i), rows.key(), rows.value(),
                 shard_, times, *this);
      }
    }
  }

  /// Whether no shard has applied a command that its sender has not sent.
  bool outboxes_fit() {
    for (auto& [to, position] : positions_)
      for (const auto& from : position.applied_from)
        if (from.sequence
            > shard::sequence_of(positions_.at(from.shard).forwarded, to))
          return false;
    return true;
  }

  std::set<std::string> retained; ///< topics

private:
  void load(const shard::applied_row& x) override { positions_[shard_] = x; }
  void load_retained(shard::retained_row&& x) override {
    retained.emplace(x.message->topic());
  }

  std::uint16_t shard_ = 0;
  std::map<std::uint16_t, shard::applied_row> positions_;
};

} // namespace troupe::test
