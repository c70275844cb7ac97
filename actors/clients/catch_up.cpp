#include "actors/clients/catch_up.hpp"

namespace troupe::actors {

namespace {

/// The sequence number up to which every accepted message has been sent.
std::uint64_t sent_up_to(const shard_progress& progress,
                         protocol::client_session& delivery,
                         std::span<const protocol::outbound> held) {
  auto up_to = progress.passed();
  delivery.for_each_queued([&](const protocol::outbound& x) {
    if (x.position && x.position.shard == progress.shard()
        && x.group == nullptr)
      up_to = std::min(up_to, x.position.sequence - 1);
  });
  for (const auto& x : held)
    if (x.position && x.position.shard == progress.shard())
      up_to = std::min(up_to, x.position.sequence - 1);
  return up_to;
}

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
  std::vector<shard::cursor> cursors;
  cursors.reserve(shards_.size());
  for (const auto& x : shards_)
    cursors.push_back({x.shard(), sent_up_to(x, delivery, held)});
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
  std::vector<shard::cursor> cursors;
  for (auto& x : shards_) {
    auto up_to = sent_up_to(x, delivery, held);
    delivery.for_each_in_flight(
      [&](const protocol::client_session::in_flight& sent) {
        if (sent.what.position && sent.what.position.shard == x.shard()
            && sent.what.group == nullptr)
          up_to = std::min(up_to, sent.what.position.sequence - 1);
      });
    if (x.report(up_to))
      cursors.push_back({x.shard(), up_to});
  }
  return cursors;
}

} // namespace troupe::actors
