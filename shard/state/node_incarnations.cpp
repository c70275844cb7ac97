#include "shard/state/node_incarnations.hpp"

#include "base/replayed_features.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <cassert>
#include <set>

namespace troupe::shard {

bool node_incarnations::admit(log_entry& x) {
  auto* const at = &proposer_of(x.from);
  if (!holds(rule::proposals_count_once) && at->life == x.from
      && x.number <= at->number)
    return true;
  auto& unheard = at->unheard_fences;
  const auto fenced =
    fenced_since(static_cast<std::uint16_t>(at->fences - x.fences), unheard,
                 !x.publishers.empty());
  if (at->life != x.from || x.number != at->number + 1 || !fenced)
    return false; // of a life that is over, or applied already, or to be mended
  at->number = x.number;
  unheard.erase(unheard.begin(), unheard.end() - std::ssize(*fenced));
  if (unheard.empty())
    return true;
  assert(x.publishers.size() <= x.commands.size());
  const std::set voided(unheard.begin(), unheard.end());
  for (std::size_t i = 0; i < x.publishers.size(); ++i)
    if (auto* publish = std::get_if<publish_command>(&x.commands[i]))
      publish->is_fenced = voided.contains(x.publishers[i]);
  return true;
}

bool node_incarnations::admit_writer(const leader_term& x) {
  auto& highest = sequence_of(context_.applied.leader_terms, x.shard);
  highest = std::max(highest, x.term);
  return x.term == highest || !holds(rule::former_leaders_are_fenced);
}

void node_incarnations::on(fence_command& x, time_point) {
  if (!is_live(x.former))
    return;
  auto& node = proposer_of(x.former.life);
  ++node.fences;
  if (context_.has(base::features::feed_repair)) {
    // A node that misses more than these disconnects all its clients.
    constexpr std::size_t unheard_max = 16'384;
    auto& unheard = node.unheard_fences;
    if (unheard.size() == unheard_max)
      unheard.erase(unheard.begin());
    unheard.push_back(connection_number(x.former));
  }
  context_.effects.fenced(x.former);
}

void node_incarnations::on(node_slow_command& x, time_point) {
  for (auto& proposer : context_.applied.proposers)
    if (proposer.life == x.life)
      proposer.slow = x.slow;
}

void node_incarnations::on(node_behind_command& x, time_point) {
  // A deposed leader's command may be committed in a later term.
  for (auto& proposer : context_.applied.proposers)
    if (proposer.life == x.life && proposer.behind_term <= x.term)
      proposer.behind_term = x.behind ? x.term : 0;
}

applied_row::proposer& node_incarnations::proposer_of(node_life life) {
  auto& all = context_.applied.proposers;
  const auto at = std::find_if(all.begin(), all.end(), [&](const auto& x) {
    return node_of(x.life) == node_of(life);
  });
  if (at == all.end())
    return all.emplace_back(applied_row::proposer{life});
  if (is_before(at->life, life)) { // which ends that one, but not its `ending`
    at->life = life;
    at->number = 0;
    at->fences = 0;
    at->unheard_fences.clear();
    at->slow = false;
    at->behind_term = 0;
    context_.applied.former.end_before(life);
  }
  return *at;
}

bool node_incarnations::is_over(node_life x) const {
  const auto& all = context_.applied.proposers;
  return std::any_of(all.begin(), all.end(),
                     [&](const auto& y) { return is_before(x, y.life); });
}

bool node_incarnations::is_live(const client_ref& x) const {
  return x.life != node_life::alone && !is_over(x.life);
}

bool node_incarnations::is_slow(node_life life) const {
  const auto& all = context_.applied.proposers;
  return std::any_of(all.begin(), all.end(),
                     [&](const auto& x) { return x.life == life && x.slow; });
}

std::uint16_t node_incarnations::fences_of(node_life life) const {
  for (const auto& x : context_.applied.proposers)
    if (x.life == life)
      return x.fences;
  return 0;
}

} // namespace troupe::shard
