#include "actors/operations/idle_sessions.hpp"

#include "actors/operations/offline_sessions.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/shared_state.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::size_t idle_candidates_max = 10'000;
/// In one log entry, so that other commands pass between them.
constexpr std::size_t idle_ended_at_once = 128;

} // namespace

std::optional<std::chrono::seconds> absence_of(const offline_session& session) {
  if (session.expiry_interval != shard::open_ended || !session.expires_in)
    return std::nullopt;
  // `expires_in` is rounded down.
  return std::chrono::seconds{shard::open_ended - 1} - *session.expires_in;
}

bool is_idle(const session_answer& session) {
  return session.offline && absence_of(*session.offline) >= shard::idle_after;
}

base::result<std::size_t> end_idle(shared_state& node,
                                   const std::vector<std::string>& client_ids) {
  const auto before = find_sessions(node, client_ids);
  if (!before)
    return before.error();
  std::vector<std::string> idle;
  std::vector<shard_proposal> proposals;
  for (std::size_t i = 0; i < client_ids.size(); ++i)
    if (is_idle((*before)[i])) {
      idle.push_back(client_ids[i]);
      proposals.push_back(
        {0, shard::shard_of(idle.back(), node.shard_count())});
      proposals.back().commands.emplace_back(
        shard::end_idle_command{idle.back()});
    }
  if (idle.empty())
    return std::size_t{0};
  if (!propose_and_wait(node, std::move(proposals),
                        wait_limit::or_shutdown(std::chrono::seconds{5})))
    return base::error{base::error_kind::unavailable,
                       "a shard does not answer"};
  const auto after = find_sessions(node, idle);
  if (!after)
    return after.error();
  return static_cast<std::size_t>(std::ranges::count_if(
    *after, [](const session_answer& x) { return !x.offline && !x.owner; }));
}

std::size_t idle_sessions::end_oldest(std::size_t count,
                                      const std::stop_token& stop) {
  std::size_t ended = 0;
  for (bool has_searched = false; ended < count && !stop.stop_requested();) {
    if (oldest_.empty() && node_.options.world.now() >= search_at_
        && !std::exchange(has_searched, true))
      search(stop);
    const auto now = node_.options.world.now();
    std::vector<std::string> batch;
    for (; !oldest_.empty() && oldest_.front().idle_at <= now
           && batch.size() < std::min(count - ended, idle_ended_at_once);
         oldest_.pop_front())
      batch.push_back(std::move(oldest_.front().client_id));
    if (batch.empty())
      break;
    const auto done = end_idle(node_, batch);
    if (!done) {
      oldest_.clear();
      search_at_ = now;
      break;
    }
    ended += *done;
  }
  return ended;
}

void idle_sessions::search(const std::stop_token& stop) {
  const auto began_at = node_.options.world.now();
  std::vector<candidate> found;
  bool is_complete = true;
  const auto keep_oldest = [&] {
    std::ranges::sort(found, {}, &candidate::idle_at);
    is_complete = is_complete && found.size() <= idle_candidates_max;
    found.resize(std::min(found.size(), idle_candidates_max));
  };
  for (std::size_t i = 0; i < node_.shard_count(); ++i)
    for (sessions_query query{.filter = {.tenant = tenant_}};;) {
      const auto page =
        shard_queries{node_}.ask(static_cast<std::uint16_t>(i), query);
      if (!page || stop.stop_requested())
        return;
      const auto now = node_.options.world.now();
      for (const auto& x : page->rows)
        if (const auto absence = absence_of(x);
            absence && (!selects_ || selects_(x)))
          found.push_back(
            {now - *absence + shard::idle_after + std::chrono::seconds{1},
             x.client_id});
      if (found.size() >= 2 * idle_candidates_max)
        keep_oldest();
      if (query.after = page->next; query.after.empty())
        break;
    }
  keep_oldest();
  oldest_.assign(found.begin(), found.end());
  search_at_ = is_complete ? began_at + shard::idle_after : began_at;
}

} // namespace troupe::actors
