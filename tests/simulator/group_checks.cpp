// What a shared group is owed, and which of its members may get it when.

#include "tests/simulator/history.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

bool is_claimed(const group_claim& claim, const publication& x) {
  return x.sent > claim.since && matches(claim.filter, x.topic);
}

bool has_room(const member& x) {
  return x.connected && x.is_subscribed() && x.open.size() < x.window;
}

} // namespace

bool member::is_subscribed() const noexcept {
  return std::any_of(subscriptions.begin(), subscriptions.end(),
                     [](const subscription& x) {
                       return x.granted != not_yet && x.withdrawn == not_yet;
                     });
}

group_claim history::claim_of(const std::string& share) const {
  if (const auto at = transient_groups.find(share);
      at != transient_groups.end())
    return at->second;
  group_claim claim;
  for (const auto& x : members)
    if (x.share == share && x.durable && !x.is_limited)
      for (const auto& s : x.subscriptions)
        if (s.granted < claim.since && s.withdrawn == not_yet)
          claim = {s.granted, s.filter, s.qos};
  return claim;
}

bool history::is_acknowledged(const std::string& share,
                              const publication& x) const {
  const auto found = groups_.find({share, x.index});
  return found != groups_.end() && found->second.acknowledged;
}

std::vector<const publication*>
history::backlog_of(const std::string& share) const {
  const auto claim = claim_of(share);
  std::vector<const publication*> found;
  for (const auto& x : publications)
    if (due(x) && is_claimed(claim, x) && !is_acknowledged(share, x))
      found.push_back(&x);
  return found;
}

bool history::may_be_suspect(const std::string& share,
                             const publication& x) const {
  const auto found = activity_.find(share);
  return found != activity_.end()
         && std::ranges::count_if(found->second.closed_at,
                                  [&](milliseconds at) { return at >= x.at; })
              >= 2;
}

bool history::has_suspect(const std::string& share) const {
  return std::ranges::any_of(backlog_of(share), [&](const publication* x) {
    return may_be_suspect(share, *x);
  });
}

const member* history::last_receiver(const std::string& share,
                                     std::string_view topic,
                                     moment since) const {
  for (auto x = publications.rbegin();
       x != publications.rend() && x->sent > since; ++x) {
    if (x->topic != topic)
      continue;
    const auto found = groups_.find({share, x->index});
    if (found != groups_.end() && !found->second.arrivals.empty())
      return &members[found->second.arrivals.back().first];
  }
  return nullptr;
}

void history::check_groups() {
  std::map<std::string, moment> session_ends; // the last one of any member
  for (const auto& x : members)
    if (!x.share.empty())
      session_ends[x.share] = std::max(session_ends[x.share], x.session_ended);
  for (const auto& [share, ended] : session_ends) {
    const auto claim = claim_of(share);
    for (const auto& x : publications) {
      // QoS 2 ends with the session of the member it was given to.
      if (!due(x) || !is_claimed(claim, x)
          || (std::min(x.qos, claim.qos) == qos::exactly_once
              && ended > x.sent))
        continue;
      judged.shared += counted_.emplace(nullptr, x.index).second ? 1 : 0;
      if (!is_acknowledged(share, x))
        violated("I9",
                 "no member of " + share + " acknowledged "
                   + (groups_.contains({share, x.index}) ? "" : "(nor got) ")
                   + say(x) + "; a durable member was granted it at "
                   + std::to_string(claim.since));
    }
  }
}

void history::check_handover(const member& to, const publication& x) {
  // Later messages overtake one that a member refuses.
  const auto may_refuse = [&](const member& other) {
    return other.share == to.share && other.is_limited;
  };
  if (!order.hashes_topics || is_acknowledged(to.share, x)
      || std::any_of(members.begin(), members.end(), may_refuse))
    return;
  const auto since = claim_of(to.share).since;
  if (const auto* former = last_receiver(to.share, x.topic, since))
    judged.handovers += former != &to ? 1 : 0;
  for (auto i = x.index; i-- != 0 && publications[i].sent > since;) {
    const auto& older = publications[i];
    if (older.topic == x.topic
        && (older.publisher == x.publisher || older.accepted < x.sent)
        && older.qos == x.qos && !older.is_refused && !to.open.contains(i)
        && !is_acknowledged(to.share, older))
      return violated("I14", to.name + " got " + say(x)
                               + "; before a member had finished "
                               + say(older));
  }
}

void history::check_idle_members(const std::string& share,
                                 moment steady_since) {
  std::set<std::size_t> open;
  std::size_t prefetch_max = 0; // until `check_unsent`
  const member* idle = nullptr;
  for (const auto& x : members) {
    if (x.share != share)
      continue;
    open.insert(x.open.begin(), x.open.end());
    prefetch_max += x.open.size() >= x.window ? 2 * x.window : 0;
    if (has_room(x) && (idle == nullptr || idle->connected_at < x.connected_at))
      idle = &x;
  }
  if (idle == nullptr)
    return;
  judged.idle_members += open.empty() ? 0 : 1;
  auto waiting = backlog_of(share);
  std::erase_if(waiting, [&](auto* x) { return open.contains(x->index); });
  if (order.hashes_topics && !open.empty()) {
    for (const auto* x : waiting)
      if (const auto* owner = last_receiver(share, x->topic, steady_since);
          owner != nullptr && has_room(*owner))
        return violated("I18", owner->name + " has the topic and is idle, and "
                                 + "this waits: " + say(*x));
  } else if (waiting.size() > prefetch_max) {
    violated("I18", idle->name + " is idle since its CONNACK at "
                      + std::to_string(idle->connected_at) + " or later, and "
                      + std::to_string(waiting.size()) + " messages wait, of "
                      + "which full members may hold "
                      + std::to_string(prefetch_max) + ", such as "
                      + say(*waiting.front()));
  }
}

bool history::has_unsent_beside_idle(const std::string& share) const {
  auto unsent = backlog_of(share);
  bool has_idle = false;
  for (const auto& x : members) {
    if (x.share != share)
      continue;
    has_idle = has_idle || has_room(x);
    std::erase_if(unsent, [&](auto* y) { return x.open.contains(y->index); });
  }
  return !order.hashes_topics && has_idle && !unsent.empty();
}

void history::check_unsent(const std::string& share) {
  if (has_unsent_beside_idle(share))
    violated("I18", "a member of " + share
                      + " is idle, and a hung one keeps unsent messages");
}

} // namespace troupe::simulator
