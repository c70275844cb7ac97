#include "actors/shards/replica_checksums.hpp"

#include "actors/shards/node_storage.hpp"

#include <exception>
#include <utility>

namespace troupe::actors {

namespace {

/// The part of a snapshot waits for one step of this size at most.
constexpr std::size_t checksum_step_bytes = std::size_t{256} << 10;

} // namespace

void replica_checksums::begin(std::uint16_t shard, std::uint64_t round,
                              std::uint64_t index) {
  {
    const std::lock_guard lock(mutex_);
    auto& rounds = results_[shard];
    if (rounds.size() == rounds_max)
      rounds.pop_front();
    rounds.push_back({round, index});
  }
  disk_.state().after_writes([this, shard, round] {
    continue_later(shard, round,
                   std::make_shared<shard::checksum_scan>(
                     shard::stored_rows{disk_.state()}, shard));
  });
}

void replica_checksums::continue_later(
  std::uint16_t shard, std::uint64_t round,
  std::shared_ptr<shard::checksum_scan> scan) {
  disk_.run_later([this, shard, round, rows = std::move(scan)]() mutable {
    if (!find(shard, round))
      return;
    try {
      bool is_complete = false;
      disk_.run_at_low_priority(
        [&] { is_complete = rows->step(checksum_step_bytes); });
      if (is_complete)
        finish(shard, round, rows->result(), {});
      else
        continue_later(shard, round, std::move(rows));
    } catch (const std::exception& failure) {
      finish(shard, round, {}, failure.what());
    }
  });
}

void replica_checksums::finish(std::uint16_t shard, std::uint64_t round,
                               const shard::family_checksums& families,
                               std::string error) {
  const std::lock_guard lock(mutex_);
  if (auto* found = locate(shard, round)) {
    found->is_complete = true;
    found->families = families;
    found->error = std::move(error);
  }
}

std::optional<replica_checksums::result>
replica_checksums::find(std::uint16_t shard, std::uint64_t round) {
  const std::lock_guard lock(mutex_);
  const auto* found = locate(shard, round);
  return found == nullptr ? std::nullopt : std::optional{*found};
}

replica_checksums::result* replica_checksums::locate(std::uint16_t shard,
                                                     std::uint64_t round) {
  if (const auto at = results_.find(shard); at != results_.end())
    for (auto& one : at->second)
      if (one.round == round)
        return &one;
  return nullptr;
}

} // namespace troupe::actors
