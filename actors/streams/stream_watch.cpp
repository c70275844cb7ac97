#include "actors/streams/stream_watch.hpp"

#include "actors/operations/shard_queries.hpp"
#include "actors/routing/reactor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void ask_shard_from(reactor& on, std::uint16_t shard, shard_query query,
                    freshness wanted, query_callback done) {
  ask_shard(on.shared(), shard, std::move(query), {wanted},
            [&on, tell = std::move(done)](shard_answer_ptr answer) {
              on.post([tell, found = std::move(answer)] { tell(found); });
            });
}

stream_watch::stream_watch(reactor& on)
  : reactor_(on),
    shards_(on.dials().shards) {}

// ---- pages ------------------------------------------------------------------

void stream_watch::read(std::uint16_t shard, page_request&& one) {
  shards_[shard].requests.push_back(std::move(one));
  begin_reads(shard);
}

void stream_watch::begin_reads(std::uint16_t shard) {
  constexpr std::size_t open_reads_max = 4;
  auto& its = shards_[shard];
  while (!its.requests.empty() && its.open_reads < open_reads_max) {
    auto request = std::move(its.requests.front());
    its.requests.pop_front();
    if (request.owner.expired())
      continue;
    ++its.open_reads;
    auto answered = [this, shard, tell = std::move(request.done)](
                      const shard_answer_ptr& answer) {
      --shards_[shard].open_reads;
      begin_reads(shard);
      tell(answer);
    };
    ask_shard_from(reactor_, shard, std::move(request.query), request.wanted,
                   std::move(answered));
  }
}

// ---- readers at the end -----------------------------------------------------

void stream_watch::add(std::uint16_t shard, waiter&& one) {
  shards_[shard].waiters.push_back(std::move(one));
  arm();
}

void stream_watch::arm() {
  constexpr std::chrono::milliseconds interval{20}; // The wheel rounds it up.
  if (!armed())
    reactor_.wheel().arm(*this, reactor_.now() + interval);
}

void stream_watch::on_timer() {
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    auto& its = shards_[i];
    std::erase_if(its.waiters,
                  [](const waiter& one) { return one.owner.expired(); });
    if (its.waiters.empty())
      continue;
    arm();
    if (!std::exchange(its.is_asked, true))
      ask(static_cast<std::uint16_t>(i));
  }
}

void stream_watch::ask(std::uint16_t shard) {
  std::vector<std::uint64_t> streams;
  for (const auto& one : shards_[shard].waiters)
    if (const auto at =
          std::lower_bound(streams.begin(), streams.end(), one.stream);
        at == streams.end() || *at != one.stream)
      streams.insert(at, one.stream);
  ask_shard_from(
    reactor_, shard, shard::stream_usage_query{streams}, freshness::recent,
    [this, shard, streams](const shard_answer_ptr& answer) {
      shards_[shard].is_asked = false;
      if (const auto* found = std::get_if<shard::stream_usages>(answer.get()))
        wake(shard, streams, *found);
    });
}

void stream_watch::wake(std::uint16_t shard,
                        const std::vector<std::uint64_t>& streams,
                        const shard::stream_usages& found) {
  const auto is_due = [&](const waiter& one) {
    for (const auto& row : found.rows)
      if (row.stream == one.stream)
        return row.total.last > one.after;
    return std::binary_search(streams.begin(), streams.end(), one.stream);
  };
  auto& waiters = shards_[shard].waiters;
  for (auto& one : std::exchange(waiters, {}))
    if (!is_due(one))
      waiters.push_back(std::move(one));
    else if (const auto owner = one.owner.lock())
      one.wake();
}

} // namespace troupe::actors
