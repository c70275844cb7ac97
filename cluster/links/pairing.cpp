#include "cluster/links/pairing.hpp"

#include "cluster/links/refusals.hpp"

namespace troupe::cluster::links {

pairing::place pairing::begin(hello& own) {
  auto& its = at(own.lane);
  own.attempt = ++its.last_attempt;
  its.open.insert(own.attempt);
  own.oldest_attempt = *its.open.begin();
  return {own.lane, own.attempt};
}

void pairing::end(const place& x) {
  auto& its = at(x.lane);
  its.open.erase(x.attempt);
  if (its.chosen && its.chosen->attempt == x.attempt)
    its.chosen.reset();
}

pairing::verdict pairing::judge(const place& x, const hello& own,
                                const hello& theirs) {
  if (theirs.incarnation < incarnation_)
    return {older_incarnation(own, theirs, incarnation_), {}};
  if (theirs.incarnation == incarnation_ && instance_ != 0
      && theirs.instance != instance_)
    return {clone(own, theirs), {}};
  verdict made;
  if (theirs.incarnation > incarnation_ || instance_ == 0) {
    // Whatever is left is of a process that has ended, or should have.
    for (const auto lane : {lane::consensus, lane::bulk})
      if (auto& chosen = at(lane).chosen) {
        made.give_way.push_back({lane, chosen->attempt});
        chosen.reset();
      }
    incarnation_ = theirs.incarnation;
    instance_ = theirs.instance;
  }
  if (own.node > theirs.node)
    return made; // the peer chooses
  if (const auto& chosen = at(x.lane).chosen;
      chosen && chosen->theirs >= theirs.oldest_attempt)
    return {
      ending{cause::duplicate, who(own) + " and " + who(theirs)
                                 + " already have a connection on the channel "
                                 + std::string{name_of(x.lane)}},
      {}};
  choose(x, theirs, made.give_way);
  return made;
}

std::vector<pairing::place> pairing::come_up(const place& x,
                                             const hello& theirs) {
  std::vector<place> give_way;
  choose(x, theirs, give_way);
  return give_way;
}

void pairing::choose(const place& x, const hello& theirs,
                     std::vector<place>& give_way) {
  auto& chosen = at(x.lane).chosen;
  if (chosen && chosen->attempt != x.attempt)
    give_way.push_back({x.lane, chosen->attempt});
  chosen = choice{x.attempt, theirs.attempt};
}

} // namespace troupe::cluster::links
