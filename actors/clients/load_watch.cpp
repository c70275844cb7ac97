#include "actors/clients/load_watch.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/queue_relief.hpp"

#include <algorithm>

namespace troupe::actors {

overload_rules::figures waiting_on(const client_shared& node,
                                   const overload_options& how) noexcept {
  const auto sum_of = [&](std::atomic<std::int64_t> metrics::* gauge) {
    return gauge_total(node.reactors, gauge);
  };
  return {.uncommitted = sum_of(&metrics::uncommitted_bytes),
          .queued = charged_queue_bytes(
            sum_of(&metrics::queued_bytes), sum_of(&metrics::queued_copies),
            node.connections.load(std::memory_order_relaxed), how),
          .unsent = sum_of(&metrics::unsent_bytes),
          .memory_high = node.memory_high.load(std::memory_order_relaxed)};
}

bool load_watch::look_now(std::chrono::steady_clock::time_point now) {
  // In a millisecond a reactor reads about a megabyte.
  constexpr std::chrono::milliseconds often{1};
  look_at_ = now + often;
  const auto all = waiting_on(of_.shared(), options());
  if (overload_rules::are_queues_full(all, options(), false))
    relieve_queues(of_.shared());
  const auto before = rules_.last().level;
  if (rules_.look(all).level == before)
    return false;
  if (of_.index() == 0) // the others come to the same
    report(all, before);
  return true;
}

void load_watch::report(const overload_rules::figures& all,
                        overload_level before) const {
  const auto level = rules_.last().level;
  count(of_.numbers().overload_level,
        static_cast<std::int64_t>(level) - static_cast<std::int64_t>(before));
  const auto mb = [](std::uint64_t x) {
    return std::to_string(x >> 20U) + " MB ";
  };
  of_.log({level > before ? log_level::warning : log_level::info,
           "overload",
           "step " + std::string{overload_level_names.at(std::size_t(level))}
             + " after "
             + std::string{overload_level_names.at(std::size_t(before))} + ": "
             + mb(all.uncommitted) + "wait to be committed, " + mb(all.queued)
             + "in queues, " + mb(all.unsent) + "for sockets"
             + (all.memory_high ? ", and memory is short" : ""),
           {},
           {}});
}

} // namespace troupe::actors
