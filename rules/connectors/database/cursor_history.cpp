#include "rules/connectors/database/cursor_history.hpp"

#include "base/time_text.hpp"

#include <tuple>

namespace troupe::rules::connectors {

void lost_period::add(const lost_period& other) {
  from_ms = std::min(from_ms, other.from_ms);
  to_ms = std::max(to_ms, other.to_ms);
}

std::string lost_period::describe() const {
  return "a cursor in the database has gone back, as after a fail-over to a "
         "standby that lacks commits: rows of messages received "
         + (from_ms == 0 ? "up to "
                         : "between " + base::print_time(from_ms) + " and ")
         + base::print_time(to_ms + 999)
         + " may be missing, and are not sent again. Recover them from the "
           "former primary, then disable and enable the connector to clear "
           "this alarm";
}

void cursor_history::remember(const std::string& table,
                              const cursors& committed) {
  const std::lock_guard lock(mutex_);
  auto& known = committed_[table + ' ' + committed.sink()];
  for (const auto& [shard, at] : committed.by_shard())
    known[shard] = at;
}

std::optional<lost_period> cursor_history::compare(const std::string& table,
                                                   const cursors& found) const {
  // In this order every commit moves a cursor forwards, also when sequences
  // start again after a backup of the broker was restored.
  const auto rank = [](const position& at) {
    return std::tuple{at.received_ms, at.sequence, at.item};
  };
  const std::lock_guard lock(mutex_);
  const auto known = committed_.find(table + ' ' + found.sink());
  if (known == committed_.end())
    return std::nullopt;
  std::optional<lost_period> lost;
  for (const auto& [shard, at] : found.by_shard()) {
    const auto last = known->second.find(shard);
    if (last == known->second.end() || rank(at) >= rank(last->second))
      continue;
    const lost_period period{at.received_ms, last->second.received_ms};
    if (lost)
      lost->add(period);
    else
      lost = period;
  }
  return lost;
}

} // namespace troupe::rules::connectors
