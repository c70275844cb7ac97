// What a session sends next, for every pair of reasons to wait, without a node.

#include "actors/clients/session/session_sender.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(session_sender_test)

using namespace troupe::actors;
using troupe::auth::decision;
using troupe::protocol::client_session;
using troupe::protocol::drop_reason;
using troupe::protocol::outbound;
using troupe::protocol::qos;

namespace {

/// The table once more, in the order of `copy_kind`: `x` holds a copy, and `q`
/// holds it above QoS 0.
constexpr std::array<std::string_view, 11> expected_holds{
  "x----", // backlog
  "x----", // retained
  "xxx--", // earlier
  "xxxxx", // socket
  "qqx-x", // quota
  "qxx-x", // recovery
  "xx--x", // commit
  "qx--x", // unsubscribe
  "-xx-x", // acl
  "xxx--", // trial
  "-xx-x", // bundle
};

/// The topic is the copy's name. The copy `!` has expired.
outbound copy_named(char name, qos level) {
  outbound x;
  x.message = troupe::protocol::message::make({.topic = {&name, 1}});
  x.qos = level;
  return x;
}

/// Plays the session: gives the facts, and notes the steps.
struct sending_rig {
  sending_rig() { delivery.configure({.send_quota = 8}); }

  send_step carry_out(send_turn turn, outbound& copy) {
    const char name = turn.copy->message->topic().front();
    send_facts facts{.reasons = reasons - own_reasons,
                     .defect =
                       name == '!' ? drop_reason::expired : drop_reason::none,
                     .is_restricted = name == '$',
                     .sheds_qos0 = sheds_qos0,
                     .has_suspects = true};
    send_step step{};
    while ((step = sender.step(delivery, turn, facts, copy)).action
           < send_action::wait)
      if (step.action == send_action::ask_acl) {
        asked += name;
        facts.acl = acl;
      } else if (step.action == send_action::ask_watch) {
        facts.trial =
          reasons.contains(send_reason::trial) ? trial_verdict::wait : verdict;
      } else {
        recorded += name;
      }
    if (step.action < send_action::drop)
      return step;
    ended += name;
    if (step.action == send_action::drop)
      dropped += name;
    // The client answers at once, so that only `begin` uses the quota up.
    if (turn.packet_identifier != 0)
      acknowledge(turn.packet_identifier);
    return step;
  }
  void acknowledge(std::uint16_t identifier) {
    delivery.on_puback(identifier);
    delivery.on_pubrec(identifier, true);
  }
  void offer(outbound x) {
    const auto step = carry_out({copy_kind::fresh, &x}, x);
    if (step.action != send_action::wait)
      return;
    if (step.held_by.intersects({send_reason::backlog, send_reason::retained}))
      return outside.push_back(std::move(x));
    const auto lost =
      session_sender::enqueue(delivery, std::move(x), true, true);
    BOOST_REQUIRE(lost.empty());
  }
  void pump() {
    // An earlier copy is a reason only until the session comes to send it.
    while (!reasons.contains(send_reason::earlier)) {
      const auto turn = session_sender::next(delivery);
      outbound taken;
      if (!turn || carry_out(*turn, taken).action < send_action::drop)
        break;
    }
    for (auto& x : std::exchange(outside, {}))
      offer(std::move(x));
  }
  /// Offers an overdue copy or a witness, as its timer would.
  void send_out_of_turn(copy_kind kind, char name) {
    std::optional<send_turn> turn;
    delivery.for_each_in_flight([&](const client_session::in_flight& x) {
      if (x.what.message->topic().front() == name)
        turn = {kind, &x.what, x.packet_identifier};
    });
    std::size_t index = 0;
    delivery.for_each_queued([&](const outbound& x) {
      if (x.message->topic().front() == name)
        turn = {kind, &x, 0, index, true};
      ++index;
    });
    outbound taken;
    if (turn)
      carry_out(*turn, taken);
  }

  void begin(send_reason reason) {
    reasons = reasons | send_reasons{reason};
    if (reason == send_reason::acl || reason == send_reason::bundle)
      sender.begin(reason);
    while (reason == send_reason::quota && delivery.unacknowledged() < 8)
      window.push_back(delivery.start(copy_named('w', qos::at_least_once)));
  }
  void end(send_reason reason) {
    reasons = reasons - send_reasons{reason};
    if (reason == send_reason::quota)
      for (const auto identifier : std::exchange(window, {}))
        acknowledge(identifier);
    if (reason == send_reason::acl)
      sender.handle(send_event::acl_answered, delivery);
    if (reason == send_reason::bundle)
      sender.handle(send_event::bundle_sent, delivery);
  }
  bool should_hold(copy_kind kind, qos level) const {
    return std::ranges::any_of(send_table, [&](const send_row& row) {
      const char cell = expected_holds[static_cast<std::size_t>(row.reason)]
                                      [static_cast<std::size_t>(kind)];
      return reasons.contains(row.reason)
             && (cell == 'x' || (cell == 'q' && level != qos::at_most_once));
    });
  }
  bool has_ended(char name) const {
    return ended.find(name) != std::string::npos;
  }

  static constexpr send_reasons own_reasons{
    send_reason::earlier, send_reason::quota, send_reason::acl,
    send_reason::trial, send_reason::bundle};
  client_session delivery;
  session_sender sender;
  send_reasons reasons;
  decision acl = decision::allow;
  trial_verdict verdict = trial_verdict::send;
  bool sheds_qos0 = false;
  std::vector<outbound> outside; ///< in the shard or the retained reader
  std::vector<std::uint16_t> window;
  std::string ended, dropped, asked, recorded;
};

/// The copy `1` has the kind. `0` is earlier, and the others arrive later.
void play(send_reason first, send_reason second, copy_kind kind, qos level) {
  sending_rig rig;
  const bool is_out_of_turn =
    kind == copy_kind::overdue || kind == copy_kind::witness;
  const bool has_earlier =
    first == send_reason::earlier || second == send_reason::earlier;
  if (has_earlier && kind == copy_kind::repeated)
    rig.delivery.restore({copy_named('0', level), 1});
  else if (has_earlier)
    rig.delivery.enqueue_accepted(copy_named('0', level));
  if (kind == copy_kind::repeated)
    rig.delivery.restore({copy_named('1', level), 2});
  else if (kind == copy_kind::overdue)
    rig.delivery.start(copy_named('1', level));
  else if (kind != copy_kind::fresh)
    rig.delivery.enqueue_accepted(copy_named('1', level));
  rig.begin(first);
  rig.begin(second);
  if (kind == copy_kind::fresh)
    rig.offer(copy_named('1', level));

  auto waits_as = kind;
  bool is_due = false;
  const auto go_on = [&](char later) {
    if (is_out_of_turn)
      rig.send_out_of_turn(kind, '1');
    is_due = is_due || !rig.should_hold(waits_as, level);
    if (waits_as == copy_kind::fresh
        && !rig.reasons.intersects(
          {send_reason::backlog, send_reason::retained}))
      waits_as = copy_kind::queued;
    if (is_out_of_turn) // A witness would also be sent as a queued copy.
      BOOST_REQUIRE(rig.has_ended('1') == is_due);
    rig.pump();
    if (kind == copy_kind::witness)
      is_due = rig.has_ended('1');
    // A fresh copy has to stay behind an earlier one that is held.
    if (!has_earlier || kind != copy_kind::fresh || rig.has_ended('0'))
      BOOST_REQUIRE(rig.has_ended('1') == is_due);
    rig.offer(copy_named(later, level));
  };
  go_on('2');
  rig.end(first);
  go_on('!');
  rig.end(second);
  go_on('3');

  std::string expected = has_earlier ? "012!3" : "12!3";
  BOOST_REQUIRE(std::ranges::is_permutation(rig.ended, expected));
  if (is_out_of_turn)
    for (auto* order : {&expected, &rig.ended})
      std::erase(*order, '1');
  BOOST_REQUIRE(rig.ended == expected);
  BOOST_REQUIRE(rig.dropped == "!");
  rig.sender.review(rig.delivery, false);
  BOOST_REQUIRE(rig.sender.is_idle() && rig.outside.empty());
}

} // namespace

BOOST_AUTO_TEST_CASE(every_pair_of_reasons_ends_each_copy_once_and_in_order) {
  for (std::size_t i = 0; i < send_table.size(); ++i)
    BOOST_REQUIRE(static_cast<std::size_t>(send_table[i].reason) == i);
  for (const auto& first : send_table)
    for (const auto& second : send_table)
      for (unsigned kind = 0; kind < 5; ++kind)
        for (unsigned level = kind < 2 ? 0 : 1; level < 3; ++level)
          BOOST_TEST_CONTEXT(first.text << "; " << second.text << "; kind "
                                        << kind << ", QoS " << level) {
            play(first.reason, second.reason, static_cast<copy_kind>(kind),
                 static_cast<qos>(level));
          }
}

BOOST_AUTO_TEST_CASE(the_acl_is_asked_about_what_may_be_older_than_it) {
  sending_rig rig;
  rig.delivery.restore({copy_named('r', qos::at_least_once), 1});
  rig.offer(copy_named('a', qos::at_least_once));
  rig.pump();
  BOOST_TEST(rig.asked == "r");
  rig.begin(send_reason::socket);
  rig.offer(copy_named('b', qos::at_least_once));
  rig.sender.handle(send_event::acl_changed, rig.delivery);
  rig.end(send_reason::socket);
  rig.acl = decision::later;
  rig.pump();
  rig.pump();
  BOOST_TEST(rig.asked == "rb");
  rig.acl = decision::deny;
  rig.sender.handle(send_event::acl_answered, rig.delivery);
  rig.pump();
  rig.offer(copy_named('c', qos::at_least_once));
  rig.delivery.start(copy_named('o', qos::at_least_once));
  rig.send_out_of_turn(copy_kind::overdue, 'o');
  BOOST_TEST(rig.asked == "rbb");
  BOOST_TEST(rig.ended == "rabco");
  BOOST_TEST(rig.dropped == "b");
}

BOOST_AUTO_TEST_CASE(a_restricted_copy_is_sent_only_with_an_answer) {
  for (const auto answer :
       {decision::allow, decision::deny, decision::failure}) {
    sending_rig rig;
    rig.acl = decision::later;
    rig.offer(copy_named('$', qos::at_most_once));
    rig.offer(copy_named('a', qos::at_most_once));
    rig.pump();
    BOOST_TEST((rig.ended.empty() && !rig.sender.is_idle()));
    rig.acl = answer;
    rig.sender.handle(send_event::acl_answered, rig.delivery);
    rig.pump();
    BOOST_TEST(rig.ended == "$a");
    BOOST_TEST(rig.dropped.empty() == (answer == decision::allow));
  }
}

BOOST_AUTO_TEST_CASE(a_witness_is_recorded_first_and_is_never_dropped) {
  sending_rig rig;
  for (const char name : {'a', '!', 'b'})
    rig.delivery.enqueue_accepted(copy_named(name, qos::at_least_once));
  rig.send_out_of_turn(copy_kind::witness, '!');
  rig.send_out_of_turn(copy_kind::witness, 'b');
  BOOST_TEST(rig.recorded == "b");
  rig.verdict = trial_verdict::skip;
  rig.pump();
  BOOST_TEST(rig.ended == "ba!");
  BOOST_TEST(rig.dropped == "a!");
}

BOOST_AUTO_TEST_CASE(an_overload_sheds_only_qos_0_behind_other_copies) {
  sending_rig rig;
  rig.sheds_qos0 = true;
  rig.offer(copy_named('a', qos::at_most_once));
  rig.begin(send_reason::quota);
  rig.offer(copy_named('b', qos::at_least_once));
  rig.offer(copy_named('c', qos::at_most_once));
  rig.offer(copy_named('d', qos::at_least_once));
  rig.end(send_reason::quota);
  rig.pump();
  BOOST_TEST(rig.ended == "acbd");
  BOOST_TEST(rig.dropped == "c");
}

BOOST_AUTO_TEST_SUITE_END()
