#include "actors/clients/session/catch_up.hpp"

namespace troupe::actors {

namespace {

/// The lowest sequence number of some messages in each shard.
class first_positions {
public:
  void add(const protocol::outbound& x) {
    if (!x.position || x.group != nullptr)
      return;
    if (by_shard_.size() <= x.position.shard)
      by_shard_.resize(x.position.shard + 1U, UINT64_MAX);
    auto& first = by_shard_[x.position.shard];
    first = std::min(first, x.position.sequence);
  }
  void add_unsent(protocol::client_session& delivery,
                  std::span<const protocol::outbound> held) {
    delivery.for_each_queued([this](const auto& x) { add(x); });
    for (const auto& x : held)
      add(x);
  }
  /// The last position of `progress` that precedes these messages.
  std::uint64_t before(const shard_progress& progress) const noexcept {
    return progress.shard() < by_shard_.size()
             ? std::min(progress.passed(), by_shard_[progress.shard()] - 1)
             : progress.passed();
  }

private:
  std::vector<std::uint64_t> by_shard_;
};

} // namespace

bool shard_progress::rewind(std::uint64_t sequence) noexcept {
  if (accepted_ < sequence)
    return false;
  accepted_ = sequence - 1;
  behind_ = true;
  return true;
}

bool shard_progress::begin_fetch() noexcept {
  if (!behind_ || fetching_)
    return false;
  fetching_ = true;
  return true;
}

void shard_progress::end_fetch(bool level) noexcept {
  fetching_ = false;
  behind_ = !level;
}

bool shard_progress::report(std::uint64_t sequence) noexcept {
  if (sequence <= reported_)
    return false;
  reported_ = sequence;
  return true;
}

shard_progress& catch_up::track(std::uint16_t shard) {
  if (auto* found = find(shard))
    return *found;
  return shards_.emplace_back(shard);
}

std::vector<shard::cursor>
catch_up::release_cursors(protocol::client_session& delivery,
                          std::span<const protocol::outbound> held) const {
  first_positions unsent;
  unsent.add_unsent(delivery, held);
  std::vector<shard::cursor> cursors;
  cursors.reserve(shards_.size());
  for (const auto& x : shards_)
    cursors.push_back({x.shard(), unsent.before(x)});
  return cursors;
}

std::vector<shard::cursor> catch_up::unread_cursors() const {
  std::vector<shard::cursor> cursors;
  for (const auto& x : shards_)
    if (x.behind())
      cursors.push_back({x.shard(), x.accepted()});
  return cursors;
}

std::vector<shard::cursor>
catch_up::checkpoint_cursors(protocol::client_session& delivery,
                             std::span<const protocol::outbound> held) {
  first_positions open;
  open.add_unsent(delivery, held);
  delivery.for_each_in_flight([&](const auto& x) { open.add(x.what); });
  std::vector<shard::cursor> cursors;
  for (auto& x : shards_)
    if (const auto up_to = open.before(x); x.report(up_to))
      cursors.push_back({x.shard(), up_to});
  return cursors;
}

} // namespace troupe::actors
