#include "actors/streams/stream_pager.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/routing/shard_queries.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void ask_shard_from(routing_reactor& on, std::uint16_t shard, shard_query query,
                    freshness wanted, query_callback done) {
  ask_shard(on.shared(), shard, std::move(query), {wanted},
            [&on, tell = std::move(done)](shard_answer_ptr answer) {
              on.post([tell, found = std::move(answer)] { tell(found); });
            });
}

stream_pager::stream_pager(routing_reactor& on,
                           const std::shared_ptr<stream_budget>& budget)
  : reactor_(on),
    budget_(*budget),
    account_(std::make_shared<stream_account>(budget)) {}

void stream_pager::read(std::uint16_t shard, page_request&& one) {
  shards_.resize(reactor_.dials().shards);
  shards_[shard].shard = shard;
  shards_[shard].waiting.emplace_back(requests_++, std::move(one));
  begin_reads();
}

stream_pager::shard_reads* stream_pager::next_shard() {
  constexpr std::size_t open_reads_max = 4;
  shard_reads* found = nullptr;
  for (auto& one : shards_) {
    auto& waiting = one.waiting;
    while (!waiting.empty() && waiting.front().second.owner.expired())
      waiting.pop_front();
    if (!waiting.empty() && one.open < open_reads_max
        && (found == nullptr
            || waiting.front().first < found->waiting.front().first))
      found = &one;
  }
  return found;
}

void stream_pager::begin_reads() {
  while (auto* const reads = next_shard()) {
    const auto max_bytes = budget_.page_bytes();
    const auto expected = message_bytes_ + max_bytes;
    if (!account_->asks_for_room(expected))
      return arm();
    const auto charge = std::make_shared<stream_charge>(account_);
    charge->set(expected);
    auto request = std::move(reads->waiting.front().second);
    reads->waiting.pop_front();
    ++reads->open;
    count(reactor_.numbers().stream_pages);
    request.query.max_bytes = max_bytes;
    auto answered =
      [this, reads, charge, owner = std::move(request.owner),
       tell = std::move(request.done)](const shard_answer_ptr& answer) {
        if (const auto* page = std::get_if<shard::stream_page>(answer.get());
            page != nullptr && !page->messages.empty())
          message_bytes_ = std::max(message_bytes_ - message_bytes_ / 16,
                                    page->messages.back().memory());
        --reads->open;
        charge->set(0); // The reader is charged for what it keeps.
        if (!owner.expired())
          tell(answer);
        begin_reads();
      };
    ask_shard_from(reactor_, reads->shard, std::move(request.query),
                   request.wanted, std::move(answered));
  }
}

void stream_pager::add_review(review&& one) {
  reviews_.push_back(std::move(one));
  arm();
}

void stream_pager::arm() {
  constexpr std::chrono::milliseconds interval{20}; // The wheel rounds it up.
  if (!armed())
    reactor_.wheel().arm(*this, reactor_.now() + interval);
}

void stream_pager::on_timer() {
  const auto shortages = budget_.shortages();
  const bool is_short = std::exchange(shortages_, shortages) != shortages;
  std::erase_if(reviews_, [&](const review& one) { return !one(is_short); });
  if (!reviews_.empty())
    arm();
  begin_reads();
}

} // namespace troupe::actors
