#include "actors/streams/stream_watch.hpp"

#include "actors/routing/routing_reactor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

stream_watch::stream_watch(routing_reactor& on,
                           const std::shared_ptr<stream_budget>& budget)
  : reactor_(on),
    pager_(on, budget) {}

void stream_watch::add(std::uint16_t shard, std::uint64_t stream,
                       stream_tail::waiter&& one) {
  shards_.resize(reactor_.dials().shards);
  shards_[shard].streams[stream].tail.add(std::move(one));
  arm();
}

void stream_watch::arm() {
  constexpr std::chrono::milliseconds interval{20}; // The wheel rounds it up.
  if (!armed())
    reactor_.wheel().arm(*this, reactor_.now() + interval);
}

void stream_watch::on_timer() {
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    auto& streams = shards_[i].streams;
    const bool is_asked = shards_[i].is_asked; // The answer needs its streams.
    for (auto at = streams.begin(); at != streams.end();)
      if (at->second.tail.prune() || at->second.is_scanned || is_asked)
        ++at;
      else
        at = streams.erase(at);
    if (streams.empty())
      continue;
    arm();
    if (!is_asked)
      ask(static_cast<std::uint16_t>(i));
  }
}

void stream_watch::ask(std::uint16_t shard) {
  shards_[shard].is_asked = true;
  std::vector<std::uint64_t> streams;
  streams.reserve(shards_[shard].streams.size());
  for (const auto& one : shards_[shard].streams)
    streams.push_back(one.first);
  auto answered = [this, shard, streams](const shard_answer_ptr& answer) {
    shards_[shard].is_asked = false;
    const auto* found = std::get_if<shard::stream_usages>(answer.get());
    if (found == nullptr)
      return;
    for (const auto stream : streams)
      if (const auto row = std::ranges::find(found->rows, stream,
                                             &shard::stream_usage::stream);
          row != found->rows.end())
        scan(shard, stream, row->total.last);
      else
        shards_[shard].streams.at(stream).tail.wake_all();
  };
  ask_shard_from(reactor_, shard, shard::stream_usage_query{streams},
                 freshness::recent, std::move(answered));
}

void stream_watch::scan(std::uint16_t shard, std::uint64_t stream,
                        std::uint64_t last) {
  constexpr std::uint32_t topics_max = 1'000;
  auto* const watched = &shards_[shard].streams.at(stream);
  if (watched->is_scanned)
    return;
  const auto after = watched->tail.begin_scan(last);
  if (!after)
    return;
  watched->is_scanned = true;
  auto answered = [this, shard, stream, last,
                   watched](const shard_answer_ptr& answer) {
    watched->is_scanned = false;
    const auto* page = std::get_if<shard::stream_page>(answer.get());
    if (page == nullptr || !page->exists) // Each reader finds the cause.
      return watched->tail.wake_all();
    watched->tail.end_scan(*page);
    if (!page->at_end)
      scan(shard, stream, last);
  };
  shard::stream_read_query query{{stream}, *after, topics_max};
  query.only_topics = true;
  ask_shard_from(reactor_, shard, std::move(query), freshness::recent,
                 std::move(answered));
}

} // namespace troupe::actors
