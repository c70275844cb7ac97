#include "auth/backends/request_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::auth::backends {

namespace {

/// How long a connection may reuse an expired answer before it asks again.
constexpr std::chrono::seconds stale_validity{1};
/// During an outage, expired answers are refreshed no more often than this.
constexpr std::chrono::milliseconds probe_interval{100};

} // namespace

request_queue::request_queue(const link_options& options, std::size_t queue_max)
  : options_{options},
    queue_max_{queue_max},
    cache_{options.max_count, options.stale_max} {
  // Longer times would overflow the clock's nanoseconds.
  constexpr std::chrono::milliseconds year = std::chrono::hours{24 * 365};
  options_.cache_ttl = std::min(options_.cache_ttl, year);
  if (options_.max_count == 0)
    options_.cache_ttl = {};
  options_.refusal_ttl = std::min(options_.refusal_ttl, options_.cache_ttl);
}

std::optional<query_result> request_queue::submit(job asked, bool accepts_stale,
                                                  result_handler then,
                                                  clock::time_point now) {
  std::shared_ptr<const reply> stale;
  if (const auto* cached = cache_.find(asked.key, now)) {
    const bool is_valid = now < cached->expires_at;
    if (is_valid && cached->asked_at >= asked.fresh_since) {
      ++cache_hits_;
      return query_result{.answer = cached->answer,
                          .valid_for = cached->expires_at - now,
                          .is_repeated = true,
                          .cached_since = cached->asked_at};
    }
    if (is_valid || accepts_stale)
      stale = cached->answer;
  }
  const bool is_full = std::max(waiting_, pending_.size()) >= queue_max_;
  if (stale && (failing_ || is_full)) {
    if (!is_full && now >= next_probe_) {
      next_probe_ = now + probe_interval;
      enqueue(std::move(asked), now);
    }
    return use_stale(std::move(stale));
  }
  if (is_full)
    return query_result{.queue_full = true};
  auto added = std::make_shared<waiter>(
    waiter{std::move(then), std::move(stale), now + options_.refresh_wait});
  if (added->stale)
    with_stale_.push_back(added);
  enqueue(std::move(asked), now).waiters.push_back(std::move(added));
  ++waiting_;
  return std::nullopt;
}

request_queue::pending_query& request_queue::enqueue(job asked,
                                                     clock::time_point now) {
  const auto [found, is_new] = pending_.try_emplace(asked.key);
  if (is_new) {
    found->second.request = std::move(asked.request);
    found->second.queued_at = now;
    unsent_.push_back(asked.key);
  }
  return found->second;
}

request_queue::job request_queue::take_job() {
  const auto key = unsent_.front();
  unsent_.pop_front();
  return {key, std::move(pending_.at(key).request)};
}

request_queue::deliveries
request_queue::succeed(const query_key& key,
                       std::shared_ptr<const reply> answer,
                       clock::duration lifetime, clock::time_point now) {
  failing_ = false;
  query_result result{std::move(answer)};
  if (pending_.at(key).cacheable)
    result.valid_for = std::clamp<clock::duration>(
      lifetime, clock::duration::zero(),
      result.answer->what == decision::allow ? options_.cache_ttl
                                             : options_.refusal_ttl);
  if (options_.stores_answers && result.valid_for > clock::duration::zero()
      && result.answer->inconclusive.empty())
    cache_.store(
      {key, result.answer, now + result.valid_for, pending_.at(key).queued_at});
  deliveries due;
  complete(key, result, due);
  return due;
}

request_queue::deliveries request_queue::fail(const query_key& key,
                                              const std::string& error,
                                              bool is_outage) {
  failing_ = failing_ || is_outage;
  deliveries due;
  complete(key, {.error = error}, due);
  return due;
}

request_queue::deliveries request_queue::fail_unsent(const std::string& error) {
  deliveries due;
  for (const auto& key : std::exchange(unsent_, {}))
    complete(key, {.error = error}, due);
  return due;
}

void request_queue::complete(const query_key& key, const query_result& result,
                             deliveries& due) {
  const auto done = pending_.extract(key);
  if (done.empty())
    return;
  bool is_repeated = false;
  for (const auto& one : done.mapped().waiters) {
    if (!one->then)
      continue;
    --waiting_;
    due.push_back(
      {std::exchange(one->then, nullptr),
       !result.answer && one->stale ? use_stale(one->stale) : result});
    due.back().result.is_repeated = std::exchange(is_repeated, true);
    if (result.answer && !result.answer->inconclusive.empty())
      due.back().result.stale = one->stale;
  }
}

query_result request_queue::use_stale(std::shared_ptr<const reply> answer) {
  ++stale_hits_;
  return {std::move(answer),
          std::min<validity>(stale_validity, options_.cache_ttl)};
}

request_queue::deliveries request_queue::expire(clock::time_point now) {
  deliveries due;
  for (; !with_stale_.empty() && now >= with_stale_.front()->stale_at;
       with_stale_.pop_front()) {
    auto& late = *with_stale_.front();
    if (!late.then)
      continue;
    failing_ = true;
    --waiting_;
    due.push_back({std::exchange(late.then, nullptr), use_stale(late.stale)});
  }
  for (; !unsent_.empty()
         && now - pending_.at(unsent_.front()).queued_at
              >= options_.queue_timeout;
       unsent_.pop_front())
    complete(unsent_.front(),
             {.error = "the request waited too long for a free connection"},
             due);
  return due;
}

request_queue::clock::time_point request_queue::next_deadline() const {
  return with_stale_.empty() ? clock::time_point::max()
                             : with_stale_.front()->stale_at;
}

answer_cache request_queue::reset_cache() {
  for (auto& entry : pending_) {
    entry.second.cacheable = false;
    for (const auto& one : entry.second.waiters)
      one->stale = nullptr;
  }
  with_stale_.clear();
  return cache_.take_all();
}

bool request_queue::sweep_cache(clock::time_point now) {
  return cache_.drop_outdated(now, 200);
}

void request_queue::add_to(link_stats& stats) const {
  stats.cache_hits += cache_hits_;
  stats.stale_hits += stale_hits_;
  stats.queued += waiting_;
  stats.cached += cache_.size();
}

} // namespace troupe::auth::backends
