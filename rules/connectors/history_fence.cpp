#include "rules/connectors/history_fence.hpp"

#include "rules/connectors/rendering.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace troupe::rules::connectors {

history_fence::history_fence(base::cluster_history history,
                             std::string connector_id, bool is_descendant)
  : history_(std::move(history)),
    connector_id_(std::move(connector_id)),
    has_ancestors_(is_descendant),
    name_(fingerprint("fence "
                      + std::to_string(base::lineage_of(history_.beginning)))),
    own_(numbers_of(history_.beginning)) {}

// The columns of a cursor table are signed, so the beginning has two halves.
// Without the checksum, an UPDATE of all cursors could pass for a recovery.
history_fence::numbers
history_fence::numbers_of(std::uint64_t beginning) const {
  const auto digits = fingerprint(name_ + ' ' + std::to_string(beginning));
  return {std::to_string(beginning >> 32U),
          std::to_string(beginning & 0xFFFF'FFFFU),
          std::to_string(std::stoull(digits.substr(0, 8), nullptr, 16))};
}

std::uint64_t
history_fence::beginning_in(std::span<const std::string> stored) const {
  if (stored.size() != own_.size())
    return 0;
  const auto half = [&](std::size_t index) -> std::uint64_t {
    return std::strtoull(stored[index].c_str(), nullptr, 10);
  };
  const auto beginning = half(0) << 32U | half(1);
  const auto intact = numbers_of(beginning);
  return std::equal(intact.begin(), intact.end(), stored.begin()) ? beginning
                                                                  : 0;
}

bool history_fence::needs_update(std::span<const std::string> stored) {
  const auto found = beginning_in(stored);
  if (base::supersedes(found, history_.beginning)
      && !is_superseded_.exchange(true))
    history_.supersede(std::string{base::reporting_connector_prefix}
                       + connector_id_);
  demand_current();
  // Of two recoveries from the same cluster, neither replaces the other's
  // fence, and either fence stops that cluster.
  return found == 0 || base::supersedes(history_.beginning, found);
}

void history_fence::demand_current() const {
  if (is_superseded_.load())
    throw unavailable("a recovery has replaced this node's cluster, as the "
                      "target's fence "
                      + name_ + " shows, so this node writes nothing more");
}

} // namespace troupe::rules::connectors
