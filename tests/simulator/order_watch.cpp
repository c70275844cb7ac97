#include "tests/simulator/order_watch.hpp"

#include "tests/simulator/history.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

/// Since when all members of the group have been connected and subscribed.
moment unchanged_since(const history& seen, const std::string& share) {
  moment since = 0;
  for (const auto& x : seen.members) {
    if (x.share != share)
      continue;
    if (!x.connected || x.is_limited || x.subscriptions.size() != 1
        || x.subscriptions[0].withdrawn != not_yet)
      return not_yet;
    // A failed node keeps a departed member until it is back or declared dead.
    if (seen.is_member && seen.is_disturbed && x.connection != 0)
      return not_yet;
    since = std::max({since, x.connected_at, x.subscriptions[0].granted});
  }
  return since;
}

} // namespace

void order_watch::check(history& seen, const member& to, const publication& x,
                        const arrival& how) {
  if (x.delay.count() >= 0 || how.qos == qos::at_most_once)
    return;
  auto& got = receivers_[to.name];
  const auto overtaken = [&](const char* invariant, const publication& by) {
    seen.violated(invariant,
                  to.name + " got " + seen.say(x) + "; behind " + seen.say(by));
  };
  auto& newest = got.newest[{x.publisher, x.topic}];
  if (newest == nullptr || newest->connection <= x.connection)
    newest = &x;
  else if (x.resent == 0 && !x.lacks_connack)
    overtaken("I15", *newest);

  // What was in flight is repeated in the order of the earlier connection. So
  // is the queue of an abandoned one, if the session's record has adopted it.
  const bool is_live =
    x.accepted >= to.dialed_at || how.dup
    || std::any_of(
      to.old_sockets.begin(), to.old_sockets.end(), [&](const auto& period) {
        return period.first <= x.accepted && x.accepted <= period.second;
      });
  const bool is_excused = is_live && is_waived_ && !has_one_shard;
  if (got.sent_last != nullptr && !is_excused
      && (has_one_shard || x.sent >= ordered_since_)) {
    ++seen.judged.across_topics;
    // A backlog is merged by time, but a simulated commit takes none, and the
    // clocks of a cluster drift in whole milliseconds.
    const milliseconds resolution{!to.durable ? 0 : seen.is_member ? 3 : 1};
    if (x.accepted < got.sent_last->sent
        && (has_one_shard || x.accepted_at + resolution <= got.sent_last->at))
      overtaken("I13", *got.sent_last);
  }
  if (is_excused) // It may have passed what a backlog brings later.
    return;
  if (got.sent_last == nullptr || got.sent_last->sent < x.sent)
    got.sent_last = &x;
}

bool order_watch::use_recall(const history& seen, const member& to,
                             const publication& x) {
  const auto members =
    std::ranges::count(seen.members, to.share, &member::share);
  const auto found = recalls_.lower_bound(x.sent);
  if (hashes_topics || members < 2 || found == recalls_.end())
    return false;
  recalls_.erase(found);
  return true;
}

void order_watch::check_shared(history& seen, const member& to,
                               const publication& x) {
  const auto steady = steady_since_.find(to.share);
  const bool is_steady = steady != steady_since_.end();
  const auto since =
    is_steady ? steady->second : unchanged_since(seen, to.share);
  if (x.sent <= since || x.qos == qos::at_most_once || x.resent != 0)
    return;
  ++seen.judged.in_groups;
  seen.judged.at_two_speeds += is_steady ? 1 : 0;
  auto& got = receivers_[to.name];
  auto& newest = got.newest[{x.publisher, x.topic}];
  auto& sent_last = got.sent_last_on[x.topic];
  const publication* ahead = nullptr;
  if (newest != nullptr && newest->index > x.index)
    ahead = newest;
  else
    newest = &x;
  if (sent_last == nullptr || sent_last->sent < x.sent)
    sent_last = &x;
  else if (x.accepted < sent_last->sent)
    ahead = sent_last;
  if (ahead != nullptr && (is_steady || !use_recall(seen, to, x)))
    seen.violated("I14", to.name + " got " + seen.say(x) + "; behind "
                           + seen.say(*ahead));
  auto& last = assignments_[{to.share, x.topic}];
  if (hashes_topics && last.sent > since && last.member_name != to.name)
    seen.violated("I14", last.member_name + " has the topic, and " + to.name
                           + " got " + seen.say(x));
  last = {to.name, x.sent};
}

void order_watch::session_ended(const member& who) {
  receivers_.erase(who.name);
}

void order_watch::note_waivers(std::uint64_t count) {
  is_waived_ |= std::exchange(waivers_, count) != count;
}

void order_watch::note_recalls(std::uint64_t count, std::uint64_t now) {
  for (; recalled_ < count; ++recalled_)
    recalls_.insert(now);
}

void order_watch::all_is_well(std::uint64_t now) noexcept {
  ordered_since_ = std::min(ordered_since_, now + 1);
  is_waived_ = false;
}

} // namespace troupe::simulator
