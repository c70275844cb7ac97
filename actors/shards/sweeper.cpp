#include "actors/shards/sweeper.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// How often it is looked who has too much while the disk is getting full.
constexpr std::chrono::milliseconds scarce_sweep{1'000};

} // namespace

void sweeper::start() {
  sweep_at_ = reactor_.now() + replica_.storage()->options().sweep_interval;
}

void sweeper::sweep() {
  sweep_began_ = reactor_.now();
  const bool scarce =
    replica_.storage()->space() != storage::space_level::enough;
  const auto interval = replica_.storage()->options().sweep_interval;
  sweep_at_ =
    sweep_began_ + (scarce ? std::min(interval, scarce_sweep) : interval);
  // The first shard also has freed memory given back.
  if (replica_.state().has_backlog() || replica_.number() == 0)
    replica_.state().sweep(replica_.time(), scarce);
  else if (scarce)
    update_shares({}); // what was kept here has been read since
}

std::optional<std::uint64_t>
sweeper::note_answer(const shard::disk_finds& found) {
  const auto* clean = std::get_if<shard::clean_finds>(&found);
  if (clean == nullptr || !clean->swept)
    return std::nullopt;
  // Sweeps take at most a tenth of a reader's time.
  const auto now = reactor_.now();
  sweep_at_ = std::max(sweep_at_, now + 10 * (now - sweep_began_));
  return clean->kept_bytes;
}

void sweeper::finish(std::uint64_t kept_bytes) {
  if (replica_.storage()->space() != storage::space_level::enough)
    update_shares({replica_.state().pins(), kept_bytes});
}

void sweeper::update_shares(shard_backlog&& kept) {
  users_.complete(kept.pins);
  const auto free = replica_.storage()->free_bytes();
  const auto full = replica_.storage()->options().full_space;
  const auto fresh = replica_.storage()->shares().update(
    replica_.number(), std::move(kept), free > full ? free - full : 0);
  for (const auto& x : fresh) {
    const auto text =
      "the disk is getting full, and " + std::to_string(x.bytes >> 20U)
      + " MB on it are "
      + (x.client_id.empty() ? "for the durable subscribers of one filter"
                             : "for this client")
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
