#include "cluster/members/will_hold.hpp"

#include "actors/shards/backup/offline_shards.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// Changes the sessions of one shard. The next start releases them, and leaves
/// a held Will to its timer.
class will_holder final : public shard::row_target {
public:
  will_holder(actors::offline_shards& shards, std::uint16_t number,
              std::chrono::milliseconds hold)
    : shards_(shards),
      number_(number),
      hold_(hold),
      now_(shards.disk().times().from_stored(shards.disk().clock().resumed())),
      rows_(number, shards.disk().times()) {}

  void load_session(const std::string& client_id,
                    shard::session_row&& row) override {
    constexpr std::size_t sessions_per_write = 1'000;
    if (!row.owned || row.will == nullptr)
      return;
    // Without the hold, the Will would be due when its delay or the session
    // ends.
    const std::chrono::milliseconds usual =
      std::min(row.will->delay, std::chrono::seconds{row.expiry_interval});
    if (row.will_due != shard::never) // The recovery is being repeated.
      rows_.timer({row.will_due, shard::timer_kind::will, client_id}, false,
                  {});
    // A return may have left timers, which the Will's new one replaces.
    if (const auto early = std::exchange(row.early_timer, shard::never);
        early != shard::never)
      for (const auto kind :
           {shard::timer_kind::will, shard::timer_kind::session})
        rows_.timer({early, kind, client_id}, false, {});
    row.will_held = true;
    row.will_due = now_ + std::max(usual, hold_);
    rows_.timer({row.will_due, shard::timer_kind::will, client_id}, true, {});
    rows_.session(client_id, &row);
    if (++count_ % sessions_per_write == 0)
      shards_.write(number_, rows_.take());
  }

  /// Returns the number of Wills.
  std::size_t finish() {
    if (auto rest = rows_.take(); !rest.empty())
      shards_.write(number_, std::move(rest));
    return count_;
  }

private:
  actors::offline_shards& shards_;
  std::uint16_t number_;
  std::chrono::milliseconds hold_;
  shard::time_point now_;
  shard::row_collector rows_;
  std::size_t count_ = 0;
};

} // namespace

std::size_t hold_wills(actors::offline_shards& shards,
                       std::chrono::milliseconds hold) {
  std::size_t count = 0;
  for (std::uint16_t number = 0; number < shards.count(); ++number) {
    will_holder holder{shards, number, hold};
    shards.scan(shard::row_family::session, number, holder);
    count += holder.finish();
  }
  return count;
}

} // namespace troupe::cluster::members
