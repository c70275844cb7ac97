#include "tests/simulator/history.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::simulator {

namespace {

std::string_view cut_level(std::string_view& rest) {
  const auto end = rest.find('/');
  const auto level = rest.substr(0, end);
  rest = end == rest.npos ? std::string_view{} : rest.substr(end + 1);
  return level;
}

/// Its own form of what a filter means: plain names without `$`.
std::size_t levels(std::string_view text) {
  return 1
         + static_cast<std::size_t>(std::count(text.begin(), text.end(), '/'));
}

} // namespace

bool matches(std::string_view filter, std::string_view topic) {
  const auto wanted = levels(filter);
  const auto there = levels(topic);
  for (std::size_t i = 0; i < wanted; ++i) {
    const auto level = cut_level(filter);
    if (level == "#")
      return true;
    if (i == there || (level != "+" && level != cut_level(topic)))
      return false;
    if (level == "+")
      cut_level(topic);
  }
  return wanted == there;
}

judged_counts& judged_counts::operator+=(const judged_counts& other) {
  durable += other.durable;
  for (std::size_t i = 0; i < transient.size(); ++i)
    transient[i] += other.transient[i];
  before_close += other.before_close;
  ordered += other.ordered;
  across_topics += other.across_topics;
  in_groups += other.in_groups;
  at_two_speeds += other.at_two_speeds;
  handovers += other.handovers;
  idle_members += other.idle_members;
  outages += other.outages;
  last_members += other.last_members;
  wills += other.wills;
  retained += other.retained;
  shared += other.shared;
  shadow_answers += other.shadow_answers;
  executions += other.executions;
  presence += other.presence;
  receipts += other.receipts;
  return *this;
}

void history::violated(const char* invariant, const std::string& text) {
  violations.push_back(std::string{invariant} + ": " + text);
}

std::string history::say(const publication& x) const {
  auto text = "publication " + std::to_string(x.index) + " of "
              + members[x.publisher].name + " to " + x.topic + ", QoS "
              + std::to_string(static_cast<int>(x.qos)) + ", sent at "
              + std::to_string(x.sent);
  if (x.resent != 0)
    text += ", again at " + std::to_string(x.last_sent);
  if (x.accepted != not_yet)
    text += ", acknowledged at " + std::to_string(x.accepted);
  return text;
}

// ---- members ---------------------------------------------------------------

std::size_t history::add_member(std::string name, bool durable) {
  members.emplace_back();
  members.back().name = std::move(name);
  members.back().durable = durable;
  return members.size() - 1;
}

void history::session_ended(std::size_t who) {
  auto& x = members[who];
  x.subscriptions.clear();
  x.got.clear();
  x.newest.clear();
  x.final_messages.clear();
  order.session_ended(x);
  x.session_ended = now;
}

void history::connecting(std::size_t who, bool clean_start) {
  members[who].dialed_at = now;
  for (auto& x : wills)
    if (x.client == who) {
      x.session_over |= clean_start;
      x.back_at = x.back ? x.back_at : time;
      x.back = true;
    }
  if (clean_start)
    session_ended(who);
}

void history::connected(std::size_t who, bool session_present) {
  auto& x = members[who];
  x.connected = true;
  x.connected_at = now;
  for (auto& sent : publications)
    if (sent.publisher == who && sent.connection == x.connection)
      sent.lacks_connack = false;
  x.reads = not_yet;
  for (auto& w : wills) {
    if (w.client != who || !w.ended)
      continue;
    if (!session_present)
      w.session_over = true;
    // A CONNECT that was not answered may be taken after this one.
    else if (w.certain && !w.session_over
             && time < w.ended_at + shortest(w.delay) && w.came == 0)
      w.resumed_in_time = true;
  }
}

void history::closed(std::size_t who, bool session_ends) {
  auto& x = members[who];
  if (!x.durable)
    check_skipped(x);
  if (!x.share.empty())
    activity_[x.share].closed_at.push_back(time);
  x.connected = false;
  ++x.connection;
  x.open.clear();
  x.reads = not_yet;
  for (auto& w : wills)
    if (w.client == who && !w.ended) {
      w.ended = true;
      w.ended_at = time;
      w.session_over |= session_ends;
    }
  if (session_ends)
    session_ended(who);
}

subscription& history::subscribes(std::size_t who, std::string filter,
                                  std::string share) {
  auto& all = members[who].subscriptions;
  for (auto& x : all)
    if (x.filter == filter && x.share == share && x.withdrawn == not_yet)
      return x; // in force all the time
  auto& x = all.emplace_back();
  x.filter = std::move(filter);
  x.share = std::move(share);
  x.asked = now;
  x.connection = members[who].connection;
  x.next_publication = publications.size();
  return x;
}

void history::withdraws(std::size_t who, std::string_view filter) {
  for (auto& x : members[who].subscriptions)
    if (x.filter == filter && x.withdrawn == not_yet)
      x.withdrawn = now;
}

void history::node_ended() {
  node_stops = false;
  for (auto& x : wills)
    x.goodbye_is_unheard |= x.said_goodbye && !x.goodbye_is_certain;
}

void history::lose_since(moment recovery_point) {
  for (auto& x : publications)
    if (x.accepted >= recovery_point)
      x.accepted = not_yet;
  for (auto& owner : members)
    for (auto& x : owner.subscriptions)
      if (x.granted >= recovery_point)
        x.withdrawn = std::min(x.withdrawn, now);
}

void history::node_is_idle() {
  for (auto& x : wills) {
    if (x.ended && x.noticed_at < milliseconds{0}
        && !members[x.client].has_old_socket)
      x.noticed_at = time;
    x.goodbye_is_certain |= x.said_goodbye && !x.goodbye_is_unheard;
  }
}

// ---- publications ----------------------------------------------------------

publication& history::publish(std::size_t publisher, std::string topic) {
  auto& x = publications.emplace_back();
  x.index = publications.size() - 1;
  x.publisher = publisher;
  x.connection = members[publisher].connection;
  x.lacks_connack = !members[publisher].connected;
  x.topic = std::move(topic);
  x.sent = x.last_sent = now;
  x.at = time;
  return x;
}

void history::resent(std::size_t index) {
  auto& x = publications[index];
  ++x.resent;
  x.last_sent = now;
}

void history::accepted(std::size_t index) {
  auto& x = publications[index];
  x.accepted = now;
  x.accepted_at = time;
  if (time - x.at > members[x.publisher].answer_within)
    violated("I16", "the answer took " + std::to_string((time - x.at).count())
                      + " ms: " + say(x));
}

void history::refused(std::size_t index, unsigned reason) {
  auto& x = publications[index];
  x.is_refused = x.resent == 0; // Else an earlier copy may have been accepted.
  if (!members[x.publisher].may_be_refused
      || reason != static_cast<unsigned>(protocol::reason_code::quota_exceeded))
    violated("refused",
             "with reason " + std::to_string(reason) + ": " + say(x));
}

void history::received(std::size_t who, std::string_view topic,
                       std::string_view payload, const arrival& how) {
  auto& to = members[who];
  ++deliveries;
  std::size_t index = 0;
  const auto [end, bad] =
    std::from_chars(payload.data(), payload.data() + payload.size(), index);
  if (bad != std::errc{} || index >= publications.size()
      || publications[index].topic != topic) {
    violated("payload", to.name + " got " + std::string{payload} + " as "
                          + std::string{topic} + ", which nobody sent");
    return;
  }
  const auto& x = publications[index];
  const bool wanted =
    std::any_of(to.subscriptions.begin(), to.subscriptions.end(),
                [&](const subscription& s) {
                  return matches(s.filter, topic) && s.ended >= x.sent;
                });
  if (!wanted)
    violated("I6", to.name + " got what it has no subscription for: " + say(x));
  if (to.durable && to.share.empty() && !how.retain && x.delay.count() < 0
      && x.accepted < to.session_ended)
    violated("session",
             to.name + " got a message of its discarded session: " + say(x));
  if (!to.denied.empty() && matches(to.denied, topic))
    violated("rights", to.name + " got what the ACL denies it: " + say(x));
  if (topic.starts_with("will/")) {
    auto& since = members[x.publisher].online_since;
    since = std::max(since, x.connection);
  }
  auto& before = to.got[index];
  if (how.retain) {
    check_fresh(to, x);
  } else if (!to.share.empty()) {
    if (how.qos == qos::at_least_once) {
      check_handover(to, x);
      to.open.insert(index);
    }
    auto& all = groups_[{to.share, index}];
    all.arrivals.emplace_back(who, how);
    check_group_repeats(x, all);
    if (all.arrivals.size() == 1)
      order.check_shared(*this, to, x);
  } else {
    note_early(to, x);
    check_repeats(to, x, how, before);
    check_order(to, x, how);
    if (to.final_messages.contains(index) && x.resent == 0
        && how.qos == qos::at_least_once)
      violated("I3",
               to.name
                 + " got it again behind a completed QoS 2 message: " + say(x));
    if (before.empty())
      order.check(*this, to, x, how);
  }
  before.push_back(how);
}

void history::acknowledged(std::size_t who, std::string_view payload) {
  auto& from = members[who];
  std::size_t index = 0;
  std::from_chars(payload.data(), payload.data() + payload.size(), index);
  if (!from.share.empty()) {
    groups_[{from.share, index}].acknowledged = true;
    activity_[from.share].acknowledged_at = time;
  }
  if (const auto at = from.open.find(index); at != from.open.end())
    from.open.erase(at);
}

void history::set_aside(const std::string& share, std::string_view payload) {
  std::size_t index = 0;
  std::from_chars(payload.data(), payload.data() + payload.size(), index);
  // No message of the simulator has a character that a library rejects.
  if (share.empty())
    return violated("I1", "a session's message is a dead letter: "
                            + std::string{payload});
  const auto& x = publications.at(index);
  if (!may_be_suspect(share, x) || activity_[share].acknowledged_at <= x.at)
    violated("I9", "a dead letter, although " + share
                     + " has not failed on it alone: " + say(x));
  groups_[{share, index}].acknowledged = true;
}

void history::note_final(std::size_t who, std::string_view payload) {
  std::size_t index = 0;
  const auto read =
    std::from_chars(payload.data(), payload.data() + payload.size(), index);
  if (read.ec == std::errc{})
    members[who].final_messages.insert(index);
}

void history::check_group_repeats(const publication& x,
                                  const group_share& all) {
  const bool once =
    std::any_of(all.arrivals.begin(), all.arrivals.end(), [](const auto& one) {
      return one.second.qos == qos::exactly_once;
    });
  if ((!once && x.qos != qos::at_most_once) || all.arrivals.size() == 1)
    return;
  std::string who;
  for (const auto& [name, how] : all.arrivals)
    who += ", " + members[name].name + " at " + std::to_string(how.at);
  violated(once ? "I9" : "I2", "a group got it twice" + who + ": " + say(x));
}

void history::check_repeats(const member& to, const publication& x,
                            const arrival& how,
                            const std::vector<arrival>& all) {
  const arrival* first = nullptr;
  std::size_t here = 0; // in this connection
  std::size_t anywhere = 0;
  bool dup = how.dup;
  for (const auto& one : all) {
    // A copy for an overlapping subscription at QoS 0 is one of its own
    // (MQTT 5.0 section 3.3.4).
    if (one.retain
        || (one.qos == qos::at_most_once) != (how.qos == qos::at_most_once))
      continue;
    first = first == nullptr ? &one : first;
    ++anywhere;
    if (one.connection == how.connection) {
      ++here;
      dup |= one.dup;
    }
  }
  if (first == nullptr)
    return;
  const auto text = to.name + " got it again, QoS "
                    + std::to_string(static_cast<int>(how.qos)) + ", first at "
                    + std::to_string(first->at) + ": " + say(x);
  if (x.qos == qos::exactly_once
      && (how.qos == qos::exactly_once || first->qos == qos::exactly_once))
    violated("I2", text);
  // Each repetition by its publisher may count as another message.
  else if (how.qos == qos::at_most_once && anywhere > x.resent)
    violated("I2", text + "; QoS 0 arrives at most once");
  else if (!dup && here > x.resent)
    violated("I2", text + "; no reconnect, no DUP");
}

void history::check_order(member& to, const publication& x,
                          const arrival& how) {
  if (x.delay.count() >= 0 || x.is_superseded)
    return; // of its own time
  if (std::any_of(to.got[x.index].begin(), to.got[x.index].end(),
                  [](const arrival& one) { return !one.retain; }))
    return; // not the first time
  // Without a session, no broker can order two connections that it reads late.
  if (x.lacks_connack && members[x.publisher].session_ended >= x.sent)
    return;
  ++judged.ordered;
  auto& newest = to.newest[{x.publisher, x.topic, how.qos}];
  const bool owed_at_first =
    std::any_of(to.subscriptions.begin(), to.subscriptions.end(),
                [&](const subscription& s) {
                  return (how.qos != qos::at_most_once || to.keeps_up)
                         && owed_since(s) < x.sent && s.withdrawn == not_yet
                         && matches(s.filter, x.topic);
                });
  // Sent again, it is another message to whoever was not to have the first, or
  // for whom that expired.
  if (newest > x.index + 1 && (x.resent == 0 || (owed_at_first && !x.expires)))
    violated("I3", to.name + " got it behind " + std::to_string(newest - 1)
                     + ", QoS " + std::to_string(static_cast<int>(how.qos))
                     + ": " + say(x));
  newest = std::max(newest, x.index + 1);
}

/// A register with many writers: whoever was done before another one began and
/// was acknowledged is gone. A publisher's own come in order, each time it
/// sends them.
bool history::overwritten(const publication& x, moment before) const {
  return std::any_of(
    publications.begin(), publications.end(), [&](const publication& later) {
      return later.retain && later.topic == x.topic && later.accepted < before
             && later.index != x.index
             && (x.accepted < later.sent
                 || (x.publisher == later.publisher
                     && x.last_sent < later.sent));
    });
}

void history::check_fresh(const member& to, const publication& x) {
  judged.retained += to.reads != not_yet ? 1 : 0;
  if (to.reads != not_yet && overwritten(x, to.reads))
    violated("I8", to.name + " asked at " + std::to_string(to.reads)
                     + " and got as retained what is older than the last "
                       "acknowledged: "
                     + say(x));
}

} // namespace troupe::simulator
