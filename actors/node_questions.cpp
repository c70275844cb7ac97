// What a running node is asked.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <mutex>

namespace troupe::actors {

node::numbers node::count_all() {
  numbers all;
  all.counters.resize(counter_descriptions.size());
  all.reactors.resize(shared_->reactors.size());
  std::int64_t backlog_bytes = 0;
  std::int64_t resident_rows = 0;
  std::mutex guard;
  constexpr std::size_t clients_at_once = 2'048;
  std::atomic<bool> more{true};
  for (std::size_t from = 0; more.exchange(false); from += clients_at_once)
    run_on_all(*shared_, [&](reactor& on) {
      std::int64_t in_flight = 0;
      std::int64_t queued = 0;
      const auto add = [&](connection& x) {
        if (const auto* its = x.its_session()) {
          in_flight +=
            static_cast<std::int64_t>(its->rules().in_flight_count());
          queued += static_cast<std::int64_t>(its->rules().queued());
        }
      };
      if (on.clients().for_each_connection(from, clients_at_once, add))
        more = true;
      const std::lock_guard lock(guard);
      all.in_flight += in_flight;
      all.queued += queued;
    });
  run_on_all(*shared_, [&](reactor& on) {
    const std::lock_guard lock(guard);
    const auto& x = on.numbers();
    for (std::size_t i = 0; i < all.counters.size(); ++i)
      all.counters[i] += (x.*counter_descriptions[i].member).load();
    all.connections += x.connections.load();
    all.sessions += x.sessions.load() + x.offline_sessions.load();
    all.offline_sessions += x.offline_sessions.load();
    all.subscriptions += x.subscriptions.load();
    all.retained += x.retained.load();
    all.delayed += x.delayed.load();
    all.stored += x.stored.load();
    backlog_bytes += x.backlog_bytes.load();
    resident_rows += x.resident_rows.load();
    auto& r = all.reactors[on.index()];
    const auto& c = on.counters();
    r.turns = c.turns.load();
    r.turn_nanoseconds = c.turn_nanoseconds.load();
    r.longest_turn_nanoseconds = c.longest_turn_nanoseconds.load();
    r.socket_events = c.socket_events.load();
    r.wake_ups = c.wake_ups.load();
    r.mails = x.mails.load();
    r.batches = x.batches_sent.load();
    r.batch_items = x.batch_items_sent.load();
    r.credit_stalls = x.credit_stalls.load();
    r.connections = x.connections.load();
    r.helped = c.helped.load();
    r.message_ns = x.message_ns.load();
    for (std::size_t k = 0; k < r.kinds.size(); ++k)
      r.kinds[k] = {x.kinds[k].runs.load(), x.kinds[k].mails.load(),
                    x.kinds[k].deepest.load(), x.kinds[k].nanoseconds.load()};
    for (std::size_t to = 0; to < shared_->reactors.size(); ++to)
      r.credit_used += shared_->credits.between(on.index(), to).used();
  });
  all.filters = static_cast<std::int64_t>(shared_->index.size());
  if (storage_) {
    const auto log = storage_->log().counters();
    const auto state = storage_->state().counters();
    const auto work = storage_->state().work();
    all.storage = {
      .log_groups = log.groups,
      .log_entries = log.entries,
      .log_bytes = log.bytes,
      .log_write_nanoseconds = log.write_ns,
      .log_longest_write_nanoseconds = log.longest_write,
      .log_largest_group = log.largest_group,
      .log_disk_bytes = storage_->log().disk().total(),
      .state_writes = state.writes,
      .state_rows = state.rows,
      .state_bytes = state.bytes,
      .state_syncs = state.syncs,
      .state_sync_nanoseconds = state.sync_ns,
      .state_queued = state.queued,
      .state_disk_bytes = storage_->state().disk().total(),
      .free_bytes = storage_->free_bytes(),
      .space = static_cast<std::uint64_t>(storage_->space()),
      .clock_jump_ms = static_cast<std::uint64_t>(storage_->clock().excess()),
      .backlog_bytes = static_cast<std::uint64_t>(backlog_bytes),
      .resident_rows = static_cast<std::uint64_t>(resident_rows),
      .exact_filter_bytes = shared_->index.exact_durable().memory(),
      .wildcard_filter_bytes = shared_->index.wildcard_durable().memory(),
      .cache_bytes = storage_->cache_bytes(),
      .rows_examined_for_log = storage_->rows_examined_for_log(),
      .rows_examined_beside_log = storage_->rows_examined_beside_log(),
      .flushes = work.flushes,
      .flushed_bytes = work.flushed_bytes,
      .compactions = work.compactions,
      .compaction_read_bytes = work.compaction_read_bytes,
      .compaction_written_bytes = work.compaction_written_bytes,
      .stalls = work.stalls,
      .stall_nanoseconds = work.stall_ns};
  }
  return all;
}

hop_report node::hops() {
  if (storage_) {
    const auto syncs = storage_->log().timing();
    hop_window_.note_syncs(syncs.count, syncs.total);
  }
  return hop_window_.advance(shared_->options.world.now(), [this] {
    hop_snapshots all;
    for (const auto& x : shared_->reactors)
      for (std::size_t i = 0; i < all.size(); ++i)
        all.at(i).merge(x->numbers().hops.at(i).read());
    return all;
  });
}

node::waiting node::load() const {
  decltype(waiting::slowed) slowed{};
  for (const auto& on : shared_->reactors)
    for (std::size_t i = 0; i < slowed.size(); ++i)
      slowed[i] += on->numbers().publishers_slowed[i].load();
  const auto total = [this](std::atomic<std::int64_t> metrics::* gauge) {
    return gauge_total(shared_->reactors, gauge);
  };
  return {total(&metrics::uncommitted_bytes),
          total(&metrics::queued_bytes),
          total(&metrics::unsent_bytes),
          total(&metrics::blocked),
          static_cast<overload_level>(total(&metrics::overload_level)),
          total(&metrics::publishers_waiting),
          slowed};
}

std::vector<slow_subscriptions::entry> node::slow_subscribers() {
  std::vector<slow_subscriptions::entry> all;
  std::mutex guard;
  std::size_t most = 0;
  run_on_all(*shared_, [&](reactor& on) {
    auto its = on.slow_subs().list(on.now());
    const std::lock_guard lock(guard);
    most = on.slow_subs().options().top;
    std::move(its.begin(), its.end(), std::back_inserter(all));
  });
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.took > b.took;
  });
  if (all.size() > most)
    all.resize(most);
  return all;
}

slow_subs_options node::slow_subs() {
  slow_subs_options now;
  run_on_all(*shared_, [&](reactor& on) {
    if (on.index() == 0)
      now = on.slow_subs().options();
  });
  return now;
}

} // namespace troupe::actors
