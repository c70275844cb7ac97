// What has to have happened when nothing is on its way any more.

#include "tests/simulator/history.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

/// How long a timer of the node may take to be noticed: its wheel has ticks,
/// and a shard commits before it acts.
constexpr milliseconds slack{1'500};

} // namespace

void history::check_quiet() {
  check_lost();
  check_groups();
  check_retained();
  check_wills();
}

/// Whether it is to have been delivered, if anybody was to have it.
bool history::due(const publication& x) const {
  return x.accepted != not_yet && x.qos != qos::at_most_once && !x.expires
         && (x.delay.count() < 0 || x.at + x.delay + slack < time);
}

void history::note_gaps(std::uint64_t count) {
  if (count != gaps_) {
    last_gap_ = now;
    order.note_gap();
  }
  gaps_ = count;
}

moment history::owed_since(const subscription& s) const {
  return s.qos == qos::at_most_once ? std::max(s.granted, last_gap_)
                                    : s.granted;
}

void history::note_early(member& to, const publication& x) {
  if (x.delay.count() >= 0 || x.resent != 0 || x.is_superseded)
    return;
  const auto may_have_brought = [&](const subscription& s) {
    return matches(s.filter, x.topic) && s.ended >= x.sent;
  };
  if (std::ranges::count_if(to.subscriptions, may_have_brought) != 1)
    return;
  // One at QoS 0 works before it is committed, so a crash may interrupt it.
  if (auto& s = *std::ranges::find_if(to.subscriptions, may_have_brought);
      x.sent <= s.granted && s.qos != qos::at_most_once)
    s.early.emplace_back(x.index, now);
}

bool history::follows_live(const subscription& s, const publication& x) const {
  return std::ranges::any_of(s.early, [&](const auto& one) {
    const auto& live = publications[one.first];
    return live.topic == x.topic
           && (x.sent > one.second
               || (x.publisher == live.publisher && x.index > live.index
                   && x.connection == live.connection && !x.is_superseded));
  });
}

void history::check_lost() {
  for (const auto& to : members) {
    for (const auto& one : to.got)
      if (const auto& x = publications[one.first]; x.is_refused)
        violated("refused", to.name + " got the refused " + say(x));
    if (!to.share.empty() || to.may_lose || (!to.durable && !to.connected))
      continue;
    for (const auto& s : to.subscriptions) {
      if (s.granted == not_yet || s.withdrawn != not_yet
          || (s.qos == qos::at_most_once && !to.keeps_up))
        continue;
      for (const auto& x : publications) {
        // A client's own PUBLISH need not wait for the SUBACK (I6).
        const bool follows_subscribe =
          &members[x.publisher] == &to && x.connection == s.connection
          && x.index >= s.next_publication && x.resent == 0
          && s.qos != qos::at_most_once;
        if (!due(x)
            || (x.sent <= owed_since(s) && !follows_subscribe
                && !follows_live(s, x))
            || !matches(s.filter, x.topic))
          continue;
        if (counted_.emplace(&to, x.index).second)
          ++(to.durable ? judged.durable
                        : judged.transient[static_cast<std::size_t>(s.qos)]);
        if (!to.got.contains(x.index))
          violated(to.durable ? "I1" : "I6", to.name + " never got it, whose "
                                               + s.filter + " was granted at "
                                               + std::to_string(s.granted)
                                               + ": " + say(x));
      }
    }
  }
}

void history::check_skipped(const member& to) {
  if (!to.share.empty() || to.may_lose)
    return;
  for (const auto& s : to.subscriptions) {
    if (s.granted == not_yet || s.withdrawn != not_yet
        || (s.qos == qos::at_most_once && !to.keeps_up))
      continue;
    for (const auto& x : publications) {
      if (!due(x) || x.resent != 0 || x.delay.count() >= 0
          || (x.sent <= owed_since(s) && !follows_live(s, x))
          || !matches(s.filter, x.topic))
        continue;
      const auto later = std::find_if(
        to.got.upper_bound(x.index), to.got.end(), [&](const auto& one) {
          const auto& y = publications[one.first];
          return y.publisher == x.publisher && y.topic == x.topic
                 && !y.is_superseded && y.qos == x.qos && !one.second.empty()
                 && !one.second.front().retain
                 && one.second.front().qos == std::min(x.qos, s.qos);
        });
      if (later == to.got.end())
        continue;
      ++judged.before_close;
      if (!to.got.contains(x.index))
        violated("I6", to.name + " got " + std::to_string(later->first)
                         + " and skipped " + say(x));
    }
  }
}

void history::check_retained() {
  for (const auto& to : members) {
    if (!to.connected || to.may_lose || to.reads == not_yet)
      continue;
    for (const auto& x : publications) {
      if (!x.retain || x.accepted >= to.reads
          || !matches(to.subscriptions.front().filter, x.topic))
        continue;
      const bool got =
        std::any_of(to.got.begin(), to.got.end(), [&](const auto& one) {
          const auto& y = publications[one.first];
          return y.topic == x.topic && y.retain;
        });
      if (!got)
        violated("I8", to.name + " asked at " + std::to_string(to.reads)
                         + " and got nothing retained, but there was "
                         + say(x));
    }
  }
}

// ---- wills -----------------------------------------------------------------

std::string history::say(const will& x) const {
  const auto ms = [](milliseconds at) { return std::to_string(at.count()); };
  return "a will of " + members[x.client].name + ", delay " + ms(x.delay)
         + " ms"
         + (x.ended ? ", connection ended at " + ms(x.ended_at) + " ms" : "")
         + (x.said_goodbye ? ", with DISCONNECT 0x00" : "")
         + (x.back ? ", back at " + ms(x.back_at) + " ms" : "") + ", now "
         + ms(time) + " ms";
}

std::size_t history::set_will(std::size_t client, milliseconds delay) {
  auto& x = wills.emplace_back();
  x.client = client;
  x.connection = members[client].connection;
  x.delay = delay;
  return wills.size() - 1;
}

bool history::awaits_will(std::size_t client) const {
  return std::any_of(wills.begin(), wills.end(), [&](const will& x) {
    return x.client == client && x.certain && x.ended && x.came == 0
           && !x.said_goodbye && !x.resumed_in_time;
  });
}

void history::will_came(std::size_t number) {
  if (number >= wills.size()) {
    violated("I7", "a will came that nobody set");
    return;
  }
  auto& x = wills[number];
  ++judged.wills;
  if (++x.came > 1)
    violated("I7", "published twice: " + say(x));
  if (!x.ended)
    violated("I7", "its client is connected: " + say(x));
  else if (x.goodbye_is_certain
           || (x.certain && x.said_goodbye && !x.goodbye_is_unheard
               && !may_close()))
    violated("I7", "its client said goodbye: " + say(x));
  else if (x.resumed_in_time)
    violated("I7", "its client was back in time: " + say(x));
  else if (!x.session_over && time < x.ended_at + shortest(x.delay))
    violated("I7", "too soon: " + say(x));
  // A CONNECT that was not answered may be taken after a later one.
  else if (x.certain && x.connection < members[x.client].online_since)
    violated("I7", "after a message of a later connection: " + say(x));
}

void history::check_wills() {
  for (const auto& x : wills) {
    if (!x.certain || x.said_goodbye || x.noticed_at.count() < 0 || x.came != 0)
      continue;
    const auto by = x.noticed_at + x.delay + slack;
    // With a delay it does not come if the client is back before, which may
    // have been too late to tell.
    if (by < time && (x.delay.count() == 0 || !x.back || x.back_at > by))
      violated("I7", "never published: " + say(x));
  }
}

} // namespace troupe::simulator
