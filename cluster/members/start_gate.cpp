#include "cluster/members/start_gate.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"
#include "cluster/members/start_numbers.hpp"

namespace troupe::cluster::members {

std::optional<links::ending> start_gate::check(const links::hello& own,
                                               const links::hello& theirs,
                                               const knowledge& known) {
  if (known.current)
    without_data_.clear();
  const auto claimed = theirs.incarnation;
  if (links::has_data(theirs)) {
    if (!known.last_start || is_current_start(claimed, *known.last_start))
      return std::nullopt;
    // The message names the stored start with the bits that the state drops.
    const auto ahead = (*known.last_start - claimed) % start_cycle;
    return links::older_incarnation(own, theirs, claimed + ahead);
  }
  if (known.last_start)
    if (const auto next = next_free_start(claimed, *known.last_start);
        next != claimed)
      return links::start_taken(own, theirs, next);
  if (known.current)
    return std::nullopt;
  // The peer waits until the state is loaded, unless too few nodes have data
  // for a majority. That happens while a cluster is founded.
  without_data_.insert(theirs.node);
  if (2 * without_data_.size() >= voters_)
    return std::nullopt;
  return links::not_ready(own, theirs);
}

} // namespace troupe::cluster::members
