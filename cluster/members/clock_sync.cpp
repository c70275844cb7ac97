#include "cluster/members/clock_sync.hpp"

#include <chrono>
#include <vector>

namespace troupe::cluster::members {

clock_sync::clock_sync(links::node_id self, std::size_t voters, post& transport)
  : transport_(transport),
    clock_(static_cast<std::uint32_t>(self), voters) {}

bool clock_sync::agree(const shard::clock_at_start& own) {
  update(
    [&](cluster_clock& state) {
      state.begin(std::chrono::steady_clock::now(), own);
    },
    true);
  std::unique_lock lock(mutex_);
  return known_.wait_for(lock, std::chrono::seconds{1},
                         [&] { return clock_.known(); });
}

bool clock_sync::is_known() const {
  const std::lock_guard lock(mutex_);
  return clock_.known();
}

std::int64_t clock_sync::now_ms() const {
  const std::lock_guard lock(mutex_);
  return clock_.at(std::chrono::steady_clock::now());
}

std::map<std::uint32_t, std::int64_t> clock_sync::disagreement() const {
  const std::lock_guard lock(mutex_);
  return clock_.disagreement();
}

void clock_sync::peer_connected(links::node_id peer) {
  std::unique_lock lock(mutex_);
  connected_.insert(peer);
  const auto time = clock_.tells(std::chrono::steady_clock::now());
  lock.unlock();
  if (time)
    send({peer}, *time);
}

void clock_sync::peer_disconnected(links::node_id peer) {
  update([&](cluster_clock& state) {
    connected_.erase(peer);
    state.lost(static_cast<std::uint32_t>(peer));
  });
}

void clock_sync::receive(links::node_id from, links::bytes_view bytes) {
  const auto time =
    decode_telling({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
  update([&](cluster_clock& state) {
    state.heard(static_cast<std::uint32_t>(from), time,
                std::chrono::steady_clock::now());
  });
}

void clock_sync::update(const std::function<void(cluster_clock&)>& change,
                        bool repeats) {
  std::unique_lock lock(mutex_);
  const auto at = std::chrono::steady_clock::now();
  const auto before = clock_.tells(at);
  change(clock_);
  const auto after = clock_.tells(at);
  if (!after || (before == after && !repeats))
    return;
  const auto peers = connected_;
  lock.unlock();
  known_.notify_all();
  send(peers, *after);
}

void clock_sync::send(const std::set<links::node_id>& peers,
                      const cluster_clock::telling& time) {
  std::vector<links::letter> messages;
  messages.reserve(peers.size());
  for (const auto peer : peers)
    messages.push_back({peer, links::lane::bulk,
                        channel_of(letter_kind::time, 0), encode(time)});
  transport_.send(messages);
}

} // namespace troupe::cluster::members
