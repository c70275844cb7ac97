#include "actors/shards/sweeper.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// How often it is looked who has too much while the disk is getting full.
constexpr std::chrono::milliseconds scarce_sweep{1'000};

/// An ordinary sweep that had to read the whole fleet rests so long for each
/// row.
constexpr std::chrono::microseconds rest_per_scanned_row{50};

bool is_scarce(const node_storage& disk) {
  return disk.space() != storage::space_level::enough
         || disk.quota_space() != storage::space_level::enough;
}

std::chrono::milliseconds interval_of(const node_storage& disk) {
  const auto usual = disk.options().sweep_interval;
  return is_scarce(disk) ? std::min(usual, scarce_sweep) : usual;
}

} // namespace

void sweeper::start() {
  sweep_at_ = reactor_.now() + replica_.storage()->options().sweep_interval;
  earliest_sweep_ = reactor_.now() + scarce_sweep;
  usable_bytes_ = ~std::uint64_t{0}; // The tenants' backlogs are not known yet.
}

shard::time_point sweeper::next_due() const noexcept {
  const auto* disk = replica_.storage();
  if (disk == nullptr)
    return shard::never;
  // A tenant must be stopped long before the disk is low, and must be able to
  // go on soon after it has made room.
  const auto& tenants = reactor_.shared().tenants.storage();
  const bool is_urgent =
    is_scarce(*disk) // perhaps from the start
    || (tenants.has_tenants()
        && (tenants.has_full_tenant()
            || disk->quota_bytes() < usable_bytes_ - usable_bytes_ / 16));
  return is_urgent ? std::min(sweep_at_, earliest_sweep_) : sweep_at_;
}

void sweeper::sweep() {
  sweep_began_ = reactor_.now();
  earliest_sweep_ = sweep_began_ + scarce_sweep;
  usable_bytes_ = replica_.storage()->quota_bytes();
  const bool scarce = is_scarce(*replica_.storage());
  sweep_at_ = sweep_began_ + interval_of(*replica_.storage());
  // The first shard also has freed memory given back. Without another sweep,
  // the lists would still show a backlog that has been delivered.
  if (replica_.state().has_backlog() || !replica_.state().pins().empty()
      || replica_.number() == 0) {
    earliest_sweep_ = shard::never; // until this one has ended
    return replica_.state().sweep(replica_.time(), scarce,
                                  reactor_.shared().tenants.storage().names());
  }
  update_tenants();
  note_outdated(0);
  update_shares({}); // what was kept here has been read since
}

std::optional<std::uint64_t>
sweeper::note_answer(const shard::disk_finds& found) {
  const auto* clean = std::get_if<shard::clean_finds>(&found);
  if (clean == nullptr || !clean->swept)
    return std::nullopt;
  // Sweeps take at most a tenth of a reader's time.
  const auto now = reactor_.now();
  const auto rested = now + 10 * (now - sweep_began_);
  earliest_sweep_ =
    std::max<shard::time_point>(sweep_began_ + scarce_sweep, rested);
  // The interval counts from the end, so a late sweep has no immediate
  // successor.
  const auto scan_rest = std::chrono::duration_cast<std::chrono::milliseconds>(
    rest_per_scanned_row * clean->scanned_rows);
  sweep_at_ = std::max<std::chrono::steady_clock::time_point>(
    {now + interval_of(*replica_.storage()), now + scan_rest, rested});
  return clean->kept_bytes;
}

void sweeper::update_tenants() {
  auto& tenants = reactor_.shared().tenants.storage();
  const auto& state = replica_.state();
  auto usage = state.usage_of_tenants();
  if (!replica_.clustered()) // else the feed brings the leader's figures
    tenants.set_usage(replica_.number(),
                      {state.retained_count(), state.delayed_count()}, usage);
  tenants.set_disk_usage(replica_.number(), std::move(usage),
                         replica_.storage()->quota_bytes());
}

void sweeper::finish(std::uint64_t kept_bytes) {
  update_tenants();
  note_outdated(kept_bytes);
  update_shares({replica_.state().pins(), kept_bytes});
}

void sweeper::note_outdated(std::uint64_t kept_bytes) {
  const auto own = static_cast<double>(replica_.state().stored_count());
  const auto leaders = static_cast<double>(replica_.leader_counts().stored);
  replica_.storage()->set_outdated_bytes(
    replica_.number(),
    own == 0 ? 0
             : static_cast<std::int64_t>(static_cast<double>(kept_bytes)
                                         * (1 - leaders / own)));
}

void sweeper::update_shares(shard_backlog&& kept) {
  auto& disk = *replica_.storage();
  std::optional<std::uint64_t> free;
  if (disk.quota_space() == storage::space_level::low) {
    free = disk.quota_bytes();
    users_.complete(kept.pins);
  }
  const auto fresh =
    disk.shares().update(replica_.number(), std::move(kept), free);
  for (const auto& x : fresh) {
    const auto text =
      "the disk is getting full, and " + std::to_string(x.bytes >> 20U)
      + " MB on it are "
      + (x.client_id.empty() ? "for a shared group" : "for this client")
      + ": more than durable."
      + (x.user.empty() ? "client_share"
                        : "user_share, together with the user's other clients")
      + ". Messages for filter " + std::to_string(x.filter) + " of shard "
      + std::to_string(x.shard)
      + " (troupe ctl backlog) are refused until they are read";
    reactor_.log({.level = log_level::warning,
                  .cause = "storage.share",
                  .text = text,
                  .client = shard::shown_holder(x.client_id),
                  .user = x.user});
  }
}

} // namespace troupe::actors
