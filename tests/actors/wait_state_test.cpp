// A connection's waiting, without a node: the real `wait_state`, `client_input`
// and `read_ahead`, with a socket and answers that the test controls.

#include "actors/clients/connection/client_input.hpp"
#include "actors/clients/connection/wait_state.hpp"
#include "protocol/codec.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <set>
#include <vector>

BOOST_AUTO_TEST_SUITE(wait_state_test)

namespace {

using namespace std::chrono_literals;
using namespace troupe::actors;
namespace protocol = troupe::protocol;
using protocol::packet_type;
using phase = connection_phase;
using reason = wait_reason;
using time_point = wait_state::time_point;
using bytes = std::vector<std::uint8_t>;
using packets = std::vector<bytes>;

constexpr time_point start{1h};
constexpr auto never = time_point::max();
constexpr std::array all_phases{
  phase::opening,      phase::logging_in, phase::connected, phase::draining,
  phase::handing_over, phase::replaced,   phase::closed};

bytes publish(std::uint8_t id) { return {0x32, 5, 0, 1, 't', 0, id}; }
bytes subscribe(std::uint8_t id) { return {0x82, 6, 0, id, 0, 1, 't', 0}; }
bytes unsubscribe(std::uint8_t id) { return {0xA2, 5, 0, id, 0, 1, 't'}; }
bytes puback(std::uint8_t id) { return {0x40, 2, 0, id}; }
bytes pubrel(std::uint8_t id) { return {0x62, 2, 0, id}; }
bytes pingreq() { return {0xC0, 0}; }
bytes disconnect() { return {0xE0, 0}; }

packet_type type_of(const bytes& packet) {
  return static_cast<packet_type>(packet[0] >> 4);
}
bool is_acknowledgement_or_ping(const bytes& packet) {
  return type_of(packet) == packet_type::puback
         || type_of(packet) == packet_type::pingreq;
}
packets only(packets all, bool overtaking) {
  std::erase_if(all, [&](const bytes& packet) {
    return is_acknowledgement_or_ping(packet) != overtaking;
  });
  return all;
}
packets conversation(bool subscribes_first) {
  packets all{publish(1), puback(2),   subscribe(3),   pingreq(),
              publish(4), pubrel(5),   unsubscribe(6), publish(7),
              puback(8),  disconnect()};
  if (subscribes_first)
    std::swap(all[0], all[2]);
  return all;
}

/// Drives the three classes as `connection` does. A reason in `unanswered`
/// holds each packet that it can, until `answer` ends it.
class scripted_client {
public:
  scripted_client(phase first, std::set<reason> reasons)
    : unanswered(std::move(reasons)) {
    go_to(first);
  }

  /// The bytes come in pieces that end within packets.
  void send(const packets& all) {
    for (const auto& packet : all)
      socket_.insert(socket_.end(), packet.begin(), packet.end());
    read();
  }
  void answer(reason ended) {
    unanswered.erase(ended);
    asked_.erase(ended);
    resume({ended});
  }
  void go_to(phase next) {
    const auto reaches = [&](phase step) {
      return state.phase() < step && step <= next;
    };
    if (next == phase::closed) {
      state.close();
      input_.settle(false);
      return;
    }
    if (reaches(phase::logging_in))
      state.begin_login();
    if (reaches(phase::connected))
      state.begin_session();
    if (next == phase::draining && reaches(next))
      state.begin_drain(socket_.size());
    if (next > phase::draining)
      state.begin_takeover({next == phase::replaced, true, socket_.size()},
                           now);
    resume({});
  }
  time_point next_deadline() const {
    return state.next_deadline(
      [this](connection_timer timer) { return deadline_of(timer); });
  }
  /// Ends the waits whose timer is next, as if their answers were lost.
  void let_time_pass() {
    now = next_deadline();
    if (const auto overdue = state.limited_waits(has_hooks);
        now >= state.takeover_deadline(has_hooks)) {
      state.skip_publishes();
      return resume(overdue);
    }
    for (const auto& row : wait_table)
      if (state.waits_for(row.reason) && row.timer)
        return answer(row.reason);
  }
  bool is_drained() const {
    return socket_.empty() && input_.empty() && budget_.used == 0;
  }

  wait_state state;
  std::set<reason> unanswered;
  packets handled;
  time_point now = start;
  bool has_hooks = false;

private:
  /// Keep Alive is off, and the socket takes all output.
  time_point deadline_of(connection_timer timer) const {
    if (timer == connection_timer::takeover)
      return state.takeover_deadline(has_hooks);
    const auto is_asked = [this](reason x) {
      return asked_.contains(x) && state.waits_for(x);
    };
    const bool is_set =
      (timer == connection_timer::pace && is_asked(reason::pace))
      || (timer == connection_timer::login && is_asked(reason::login))
      || (timer == connection_timer::access
          && (is_asked(reason::publish_acl)
              || is_asked(reason::subscribe_acl)));
    return is_set ? now + 5s : never;
  }

  /// No wait is without a pending answer, and none whose answer may be lost is
  /// without a deadline or the housekeeper's check.
  void check_waits() const {
    for (const auto& row : wait_table) {
      if (!state.waits_for(row.reason))
        continue;
      BOOST_REQUIRE(asked_.contains(row.reason));
      // The reactor and its gate always answer, and hooks have own deadlines.
      const bool is_sure = row.reason == reason::turn
                           || row.reason == reason::gate
                           || row.reason == reason::hook;
      BOOST_REQUIRE(is_sure || (row.timer && next_deadline() != never)
                    || (row.is_for_shard && state.waits_for_shard()));
    }
    const bool is_idle = state.waits() || state.phase() == phase::opening
                         || state.phase() == phase::closed;
    BOOST_REQUIRE(is_idle || is_drained());
  }

  void resume(wait_reasons ended) {
    if (state.end(ended)) {
      if (!input_.empty())
        take({});
      input_.settle(state.waits());
      read();
    }
    check_waits();
  }

  void read() {
    using reading = wait_state::reading;
    while (!socket_.empty() && state.phase() != phase::opening
           && state.may_read() != reading::nothing) {
      auto size = std::min<std::size_t>(socket_.size(), 13);
      if (state.may_read() == reading::ahead)
        size = std::min(size, input_.room_ahead(budget_, {socket_.size()}));
      if (size == 0)
        break;
      const bytes fresh(socket_.begin(), socket_.begin() + size);
      socket_.erase(socket_.begin(), socket_.begin() + size);
      take(fresh);
    }
    check_waits();
  }

  void take(protocol::bytes_view fresh) {
    if (!state.waits())
      input_.consume(fresh, [this](auto in) { return consume(in); });
    else if (!fresh.empty())
      input_.add_ahead(fresh);
    if (!state.waits() || !state.may_pass(packet_type::puback))
      return;
    const auto found = input_.extract(
      budget_, protocol::protocol_version::mqtt_3_1_1, 1'000, false);
    for (auto rest = found.packets.view(); !rest.empty();) {
      const auto packet = *protocol::next_frame(rest, 1'000).value();
      handle(packet);
      rest = rest.subspan(packet.size);
    }
  }

  std::optional<std::size_t> consume(protocol::bytes_view in) {
    std::size_t used = 0;
    while (const auto packet =
             protocol::next_frame(in.subspan(used), 1'000).value()) {
      if (!state.skips(packet->type())) {
        for (const auto x : unanswered)
          if (state.can_hold(x, packet->type()) && state.begin(x))
            asked_.insert(x);
        if (state.waits())
          break;
        handle(*packet);
      }
      used += packet->size;
    }
    return used;
  }

  void handle(const protocol::frame& packet) {
    BOOST_REQUIRE(state.may_pass(packet.type()));
    const auto whole = packet.whole();
    handled.emplace_back(whole.begin(), whole.end());
  }

  bytes socket_;
  read_ahead_budget budget_{1 << 20};
  client_input input_;
  std::set<reason> asked_;
};

void check_once_and_in_order(const scripted_client& client,
                             const packets& sent) {
  BOOST_REQUIRE(!client.state.waits());
  BOOST_REQUIRE(client.is_drained());
  BOOST_REQUIRE(only(client.handled, false) == only(sent, false));
  BOOST_REQUIRE(only(client.handled, true) == only(sent, true));
  BOOST_REQUIRE(client.handled.back() == disconnect());
}

/// Calls `f` with each ordered pair of reasons, and a conversation.
template <class F>
void for_each_pair(F f) {
  for (const auto& first : wait_table)
    for (const auto& second : wait_table)
      for (const bool subscribes_first : {false, true})
        BOOST_TEST_CONTEXT("reasons " << static_cast<int>(first.reason) << ", "
                                      << static_cast<int>(second.reason)) {
          f(first.reason, second.reason, conversation(subscribes_first));
        }
}

/// The phase changes from `from` to `to` after so many answers.
/// @returns whether both reasons held packets at once.
bool play(reason first, reason second, const packets& sent, phase from,
          phase to, int answers_before) {
  scripted_client client{from, {first, second}};
  client.send(sent);
  const bool has_both = first != second && client.state.waits_for(first)
                        && client.state.waits_for(second);
  std::size_t handled_before_change = 0;
  for (int answers = 0; answers <= 2; ++answers) {
    if (answers == answers_before) {
      handled_before_change = client.handled.size();
      client.go_to(to);
    }
    if (answers < 2)
      client.answer(answers == 0 ? first : second);
  }
  if (to == phase::opening || to == phase::closed) {
    BOOST_REQUIRE(!client.state.waits());
    BOOST_REQUIRE(client.handled.size() == handled_before_change);
  } else {
    check_once_and_in_order(client, sent);
  }
  return has_both;
}

} // namespace

BOOST_AUTO_TEST_CASE(every_pair_of_reasons_keeps_the_packets_in_order) {
  std::size_t overlaps = 0;
  for (const auto from : all_phases)
    for (const auto to : all_phases)
      for (int answers_before = 0; from <= to && answers_before <= 2;
           ++answers_before)
        BOOST_TEST_CONTEXT("phases " << static_cast<int>(from) << ", "
                                     << static_cast<int>(to)) {
          for_each_pair([&](reason first, reason second, const packets& sent) {
            if (play(first, second, sent, from, to, answers_before))
              ++overlaps;
          });
        }
  BOOST_TEST(overlaps > 1'000U);
}

BOOST_AUTO_TEST_CASE(a_wait_with_a_timer_ends_without_its_answer) {
  constexpr wait_reasons timed{reason::login, reason::pace, reason::publish_acl,
                               reason::subscribe_acl};
  for (const auto in : all_phases)
    for_each_pair([&](reason first, reason second, const packets& sent) {
      if (in == phase::opening || in == phase::closed || !timed.contains(first)
          || !timed.contains(second))
        return;
      scripted_client client{in, {first, second}};
      client.send(sent);
      for (int i = 0; i < 2 && client.state.waits(); ++i)
        client.let_time_pass();
      check_once_and_in_order(client, sent);
      BOOST_REQUIRE(client.next_deadline() == never);
    });
}

BOOST_AUTO_TEST_CASE(a_held_publish_is_overtaken_only_by_acks_and_pings) {
  for (const auto why : {reason::pace, reason::gate, reason::shards,
                         reason::claim, reason::publish_acl, reason::hook}) {
    scripted_client client{phase::connected, {why}};
    client.send(conversation(false));
    BOOST_TEST((client.handled == packets{puback(2), pingreq(), puback(8)}));
  }
}

BOOST_AUTO_TEST_CASE(nothing_overtakes_a_login_or_a_turn) {
  for (const auto why : {reason::login, reason::turn, reason::pace}) {
    scripted_client client{phase::logging_in, {why}};
    client.send(conversation(false));
    BOOST_TEST(client.handled.empty());
  }
  scripted_client client{phase::connected, {reason::turn}};
  client.send(conversation(false));
  BOOST_TEST(client.handled.empty());
}

BOOST_AUTO_TEST_CASE(a_ping_overtakes_a_rate_limit_once_its_turn_has_come) {
  scripted_client client{phase::connected, {reason::turn, reason::pace}};
  client.send({publish(1), pingreq()});
  client.answer(reason::turn);
  BOOST_TEST((client.handled == packets{pingreq()}));
}

BOOST_AUTO_TEST_CASE(nothing_throttles_a_leaving_client) {
  for (const auto to : {phase::draining, phase::handing_over, phase::replaced})
    for (const auto why : {reason::pace, reason::gate, reason::feeds}) {
      scripted_client client{phase::connected, {why}};
      client.send(conversation(false));
      BOOST_TEST(client.state.waits_for(why));
      client.go_to(to);
      check_once_and_in_order(client, conversation(false));
    }
}

BOOST_AUTO_TEST_CASE(
  only_a_publish_of_a_kept_session_waits_for_shards_to_leave) {
  for (const auto to :
       {phase::draining, phase::handing_over, phase::replaced}) {
    scripted_client client{phase::connected, {reason::shards}};
    client.send({subscribe(1), publish(2)});
    client.go_to(to);
    BOOST_TEST(client.handled.size() == (to == phase::replaced ? 2U : 1U));
  }
}

BOOST_AUTO_TEST_CASE(a_takeover_reaches_the_disconnect_within_its_timeout) {
  for (const auto why : {reason::shards, reason::publish_acl, reason::hook}) {
    scripted_client client{phase::draining, {why}};
    client.has_hooks = true;
    client.send({publish(1), publish(2), unsubscribe(3), disconnect()});
    BOOST_TEST((client.state.takeover_deadline(true) == never));
    client.go_to(phase::handing_over);
    client.now += 500ms;
    client.go_to(phase::handing_over); // A second claim gains no time.
    client.let_time_pass();
    BOOST_TEST((client.now == start + wait_state::takeover_timeout));
    client.answer(why);
    BOOST_TEST((client.handled == packets{unsubscribe(3), disconnect()}));
  }
}

BOOST_AUTO_TEST_CASE(a_takeover_skips_no_publish_that_waits_for_other_reasons) {
  for (const auto why : {reason::turn, reason::claim, reason::publish_acl,
                         reason::subscribe_acl, reason::hook}) {
    scripted_client client{phase::handing_over, {why}};
    client.send({publish(1), disconnect()});
    BOOST_TEST(client.state.waits_for(why));
    BOOST_TEST((client.state.takeover_deadline(false) == never));
  }
}

BOOST_AUTO_TEST_CASE(a_leaving_client_is_read_only_as_far_as_it_had_sent) {
  wait_state state;
  state.begin_login();
  state.begin_session();
  state.has_read(10);
  BOOST_TEST(state.read_budget(1'000) == 1'000U);
  state.begin_drain(30);
  BOOST_TEST((state.may_read() == wait_state::reading::unthrottled));
  state.has_read(20);
  BOOST_TEST(state.read_budget(1'000) == 10U);
  state.has_read(20);
  BOOST_TEST(state.read_budget(1'000) == 0U);
  BOOST_TEST(state.begin(reason::hook));
  BOOST_TEST((state.may_read() == wait_state::reading::nothing));
}

BOOST_AUTO_TEST_SUITE_END()
