// The unfinished messages of a client, against a small model of the shards.

#include "actors/clients/session/inbound_messages.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

BOOST_AUTO_TEST_SUITE(inbound_messages_test)

namespace {

using troupe::actors::inbound_limits;
using troupe::actors::inbound_messages;
using troupe::actors::inbound_step;
using troupe::actors::inbound_steps;
using troupe::protocol::reason_code;
using arrival = inbound_messages::arrival;
using byte = std::uint8_t;

/// What may happen in one search. The numbers are upper limits.
struct scenario {
  bool surveys = true;
  bool is_mqtt5 = true; ///< MQTT 3 repeats PUBLISH, and is told of no refusal.
  byte identifiers = 1;
  byte messages = 2;
  byte reconnects = 2;
  byte repetitions = 1; ///< on the same connection
  byte refusals = 1;
  byte reboots = 0; ///< reconnects at which the client forgets its messages
};

/// A packet of the client, a command for a shard, or a shard's answer.
struct item {
  enum kind : byte { publish, pubrel, note, release, survey, fence };
  kind what = publish;
  byte id = 0;
  byte value = 0;                ///< a message, a shard or a result
  bool is_marked = false;        ///< It is of an earlier connection.
  std::array<byte, 2> digests{}; ///< by identifier
};

/// A queue that is cheap to copy and to compare.
struct item_queue {
  std::array<item, 7> items{};
  byte size = 0;

  void push(item x) { items.at(size++) = x; }
  item pop() {
    const auto first = items[0];
    std::move(items.begin() + 1, items.end(), items.begin());
    items.back() = {};
    --size;
    return first;
  }
};

constexpr byte home = 2; ///< the session's shard; 0 and 1 are those of topics
constexpr byte nowhere = 0xFF;

/// A message's number plus one is its digest, and 0 stands for no message.
constexpr byte digest_of(byte message) {
  return static_cast<byte>(message + 1);
}

/// The client and the shards. It has only bytes, which are its fingerprint.
struct surroundings {
  enum phase : byte { idle, awaits_pubrec, awaits_pubcomp };
  struct identifier {
    phase now = idle;
    byte message = 0;
    byte open_publishes = 0;
    byte open_pubrels = 0;
    byte noted_in = nowhere; ///< by the session's shard
    byte noted_digest = 0;
    std::array<byte, 2> digest_in_shard{};
  };
  struct message {
    byte arrivals = 0;
    bool is_refused = false;
  };

  scenario left;
  std::array<identifier, 2> ids{};
  std::array<message, 3> messages{};
  item_queue input{};
  bool is_input_held = false;
  bool has_former = false;
  bool has_forgotten = false; ///< The client has rebooted.
  std::array<item_queue, 3> commands{};
  std::array<item_queue, 3> answers{};
  std::array<item_queue, 2> late{}; ///< from a slow node, until it is fenced
  std::array<item_queue, 2> outbox{};
};

struct violation {
  std::string what;
};
void require(bool holds, const char* otherwise) {
  if (!holds)
    throw violation{otherwise};
}

struct world : surroundings {
  inbound_messages session{{.shards = 2, .is_durable = true}};

  explicit world(const scenario& limits) : surroundings{limits} {}

  // ---- the client ----------------------------------------------------------

  void send(byte id) {
    auto& one = ids[id];
    const bool releases = one.now == awaits_pubcomp;
    ++(releases ? one.open_pubrels : one.open_publishes);
    input.push({releases ? item::pubrel : item::publish, id, one.message});
  }
  void begin_message(byte id) {
    ids[id].now = awaits_pubrec;
    ids[id].message = --left.messages;
    send(id);
  }
  void on_pubrec(byte id, reason_code reason) {
    auto& one = ids[id];
    require(one.open_publishes-- != 0, "a PUBREC answers nothing");
    auto& sent = messages[one.message];
    sent.is_refused = sent.is_refused || reason != reason_code::success;
    require(sent.is_refused || sent.arrivals != 0, "a message is lost");
    one.now = reason == reason_code::success ? awaits_pubcomp : idle;
    if (one.now == awaits_pubcomp)
      send(id);
  }
  void on_pubcomp(byte id) {
    require(ids[id].open_pubrels-- != 0, "a PUBCOMP answers nothing");
    if (ids[id].now == awaits_pubcomp)
      ids[id].now = idle;
  }

  // ---- the connection ------------------------------------------------------

  void to_topic_shard(byte shard, item command) {
    if (!session.pending().fence(shard).to_send.empty())
      commands[shard].push({item::fence});
    commands[shard].push(command);
  }
  void carry_out(const inbound_steps& steps) {
    using kind = inbound_step::kind;
    for (const auto& step : steps) {
      const auto id = static_cast<byte>(step.packet_identifier);
      const auto shard = static_cast<byte>(step.shard);
      const auto digest = static_cast<byte>(step.digest);
      if (step.what == kind::pubrec)
        on_pubrec(id, step.reason);
      else if (step.what == kind::pubcomp)
        on_pubcomp(id);
      else if (step.what == kind::note)
        commands[home].push({item::note, id, shard, false, {digest, digest}});
      else if (step.what == kind::release)
        commands[home].push({item::release, id});
      else if (step.what == kind::survey)
        to_topic_shard(shard, {item::survey});
      else if (step.what == kind::resume)
        is_input_held = false;
    }
  }
  arrival classify(item next) const {
    return session.classify(next.id, digest_of(next.value));
  }
  bool has_fresh_input() const {
    return input.items[0].what == item::publish
           && classify(input.items[0]) == arrival::fresh;
  }
  void read_other_packet() {
    const auto next = input.items[0];
    if (next.what == item::pubrel) {
      carry_out(session.on_pubrel(input.pop().id));
    } else if (session.is_reused(next.id, digest_of(next.value))) {
      carry_out(session.abandon(next.id));
    } else if (classify(next) == arrival::repeated) {
      carry_out(session.repeat(input.pop().id));
    } else {
      is_input_held = true;
      carry_out(session.wait());
    }
  }
  void accept(byte shard) {
    const auto next = input.pop();
    session.propose(next.id, digest_of(next.value));
    to_topic_shard(shard, {item::publish, next.id, next.value});
  }
  void refuse() {
    --left.refusals;
    const auto next = input.pop();
    const auto told =
      left.is_mqtt5 ? reason_code::not_authorized : reason_code::success;
    messages[next.value].is_refused = true;
    carry_out(session.answer(next.id, digest_of(next.value), told));
  }
  void take_answer(byte from) {
    const auto x = answers[from].pop();
    std::vector<troupe::shard::inbound_place> found;
    for (byte id = 0; id < 2; ++id)
      if (x.digests[id] != 0)
        found.push_back({id, 0, x.digests[id]});
    if (x.what == item::publish)
      carry_out(session.on_published(
        x.id, from,
        x.value != 0 ? reason_code::success : reason_code::quota_exceeded));
    else if (x.what == item::survey)
      carry_out(session.on_surveyed(from, found));
    else
      carry_out(session.on_noted(x.id, x.what == item::note));
  }
  /// After a crash, the messages of the old connection may still arrive.
  void reconnect(bool has_crashed, bool has_rebooted) {
    --left.reconnects;
    if (has_rebooted) {
      --left.reboots;
      has_forgotten = true;
      for (auto& one : ids)
        one.now = idle;
    }
    const bool knows_all = !has_crashed && session.knows_all();
    while (!has_crashed && commands[home].size != 0)
      apply_at_home();
    for (byte shard = 0; shard < 2; ++shard) {
      while (commands[shard].size != 0)
        if (const auto x = commands[shard].pop(); x.what == item::publish)
          late[shard].push(x);
      has_former = has_former || late[shard].size != 0;
      for (byte i = 0; i < outbox[shard].size; ++i)
        outbox[shard].items[i].is_marked = true;
    }
    commands = answers = {};
    input = {};
    is_input_held = false;
    session = inbound_messages{{{}, 2, true, true, !knows_all && left.surveys}};
    std::vector<troupe::shard::inbound_place> noted;
    for (byte id = 0; id < 2; ++id) {
      if (ids[id].noted_in != nowhere)
        noted.push_back({id, ids[id].noted_in, ids[id].noted_digest});
      ids[id].open_publishes = ids[id].open_pubrels = 0;
      if (ids[id].now != idle)
        send(id);
    }
    session.restore(noted);
    if (has_former)
      session.pending().set_former({troupe::shard::client_ref{}});
  }

  // ---- the shards ----------------------------------------------------------

  void store(byte shard, item x) {
    if (std::exchange(ids[x.id].digest_in_shard[shard], digest_of(x.value))
        != digest_of(x.value))
      require(++messages[x.value].arrivals == 1, "a message arrives twice");
  }
  void apply_in(byte shard, bool is_full) {
    const auto x = commands[shard].pop();
    const byte held = ids[x.id].digest_in_shard[shard];
    const bool is_known = held == digest_of(x.value);
    if (x.what == item::fence) {
      late[shard] = {};
    } else if (x.what == item::survey) {
      answers[shard].push(
        {x.what,
         0,
         0,
         false,
         {ids[0].digest_in_shard[shard], ids[1].digest_in_shard[shard]}});
    } else if (is_full) {
      answers[shard].push({x.what, x.id, is_known});
    } else {
      store(shard, x);
      answers[shard].push({x.what, x.id, 1});
    }
  }
  void apply_at_home() {
    auto x = commands[home].pop();
    auto& noted_in = ids[x.id].noted_in;
    if (x.what == item::release && noted_in != nowhere) {
      x.digests[x.id] = std::exchange(ids[x.id].noted_digest, 0);
      return outbox[std::exchange(noted_in, nowhere)].push(x);
    }
    bool is_in_use = x.what == item::note;
    if (is_in_use && noted_in == nowhere) {
      noted_in = x.value;
      ids[x.id].noted_digest = x.digests[x.id];
    }
    for (const auto& box : outbox)
      for (byte i = 0; i < box.size; ++i)
        is_in_use = is_in_use || box.items[i].id == x.id;
    answers[home].push({is_in_use ? item::note : item::release, x.id});
  }
  void forward_to(byte shard) {
    const auto x = outbox[shard].pop();
    if (auto& held = ids[x.id].digest_in_shard[shard]; held == x.digests[x.id])
      held = 0;
    if (!x.is_marked)
      answers[shard].push(x);
  }

  void check_at_rest() const {
    for (const auto& one : ids) {
      require(one.now == idle && one.open_publishes + one.open_pubrels == 0,
              "a packet has no answer");
      require(has_forgotten
                || (one.noted_in == nowhere && one.digest_in_shard[0] == 0
                    && one.digest_in_shard[1] == 0),
              "an identifier stays in use");
    }
    for (const auto& one : messages)
      require(!one.is_refused || one.arrivals == 0, "a refused one arrives");
    require(!session.awaits_shards() && (has_forgotten || session.open() == 0),
            "it still waits");
  }
  std::string fingerprint() const {
    std::string made(
      reinterpret_cast<const char*>(static_cast<const surroundings*>(this)),
      sizeof(surroundings));
    for (const auto fact :
         {session.open(), static_cast<std::size_t>(session.classify(0, 0)),
          static_cast<std::size_t>(session.classify(1, 0)),
          std::size_t{session.has_postponed()},
          std::size_t{session.knows_all()}})
      made += static_cast<char>(fact);
    return made;
  }
};

/// Tries every order of the events of a scenario.
class search {
public:
  /// @returns the first violation; empty if there is none.
  std::string run(const scenario& limits) {
    try {
      open_.emplace_back(limits);
      while (!open_.empty()) {
        const auto now = std::move(open_.back());
        open_.pop_back();
        has_moved_ = false;
        move_connection(now);
        move_shards(now);
        if (!has_moved_) {
          now.check_at_rest();
          ++rests_;
        }
        move_client(now);
      }
    } catch (const violation& found) {
      return found.what;
    }
    BOOST_TEST_MESSAGE(seen_.size() << " states");
    return rests_ > 1 ? "" : "the search has not reached an end";
  }

private:
  template <class Event>
  void branch(const world& from, bool is_possible, const Event& event) {
    if (!is_possible)
      return;
    has_moved_ = true;
    auto next = from;
    event(next);
    if (seen_.insert(std::hash<std::string>{}(next.fingerprint())).second)
      open_.push_back(std::move(next));
  }
  void move_client(const world& now) {
    for (byte id = 0; id < now.left.identifiers; ++id) {
      const auto phase = now.ids[id].now;
      branch(now, phase == world::idle && now.left.messages != 0,
             [&](world& x) { x.begin_message(id); });
      branch(now,
             now.left.repetitions != 0 && phase != world::idle
               && (phase == world::awaits_pubcomp || !now.left.is_mqtt5),
             [&](world& x) {
               --x.left.repetitions;
               x.send(id);
             });
    }
    for (const bool has_crashed : {false, true}) {
      branch(now, now.left.reconnects != 0,
             [&](world& x) { x.reconnect(has_crashed, false); });
      branch(now, now.left.reconnects != 0 && now.left.reboots != 0,
             [&](world& x) { x.reconnect(has_crashed, true); });
    }
  }
  void move_connection(const world& now) {
    branch(now, now.session.has_postponed(),
           [](world& x) { x.carry_out(x.session.ask_again()); });
    for (byte from = 0; from <= home; ++from)
      branch(now, now.answers[from].size != 0,
             [&](world& x) { x.take_answer(from); });
    if (now.input.size == 0 || now.is_input_held)
      return;
    if (!now.has_fresh_input())
      return branch(now, true, [](world& x) { x.read_other_packet(); });
    for (byte shard = 0; shard < 2; ++shard)
      branch(now, true, [&](world& x) { x.accept(shard); });
    branch(now, now.left.refusals != 0, [](world& x) { x.refuse(); });
  }
  void move_shards(const world& now) {
    branch(now, now.commands[home].size != 0,
           [](world& x) { x.apply_at_home(); });
    for (byte shard = 0; shard < 2; ++shard) {
      const auto& commands = now.commands[shard];
      branch(now, commands.size != 0,
             [&](world& x) { x.apply_in(shard, false); });
      branch(now,
             commands.size != 0 && commands.items[0].what == item::publish
               && now.left.refusals != 0 && now.left.is_mqtt5,
             [&](world& x) {
               --x.left.refusals;
               x.apply_in(shard, true);
             });
      branch(now, now.late[shard].size != 0,
             [&](world& x) { x.store(shard, x.late[shard].pop()); });
      branch(now, now.outbox[shard].size != 0,
             [&](world& x) { x.forward_to(shard); });
    }
  }

  std::vector<world> open_;
  std::unordered_set<std::size_t> seen_;
  std::size_t rests_ = 0;
  bool has_moved_ = false;
};

/// A transient session whose messages take the direct path.
struct direct_client {
  explicit direct_client(inbound_limits limits, bool is_resumed = false)
    : session({.limits = limits, .is_resumed = is_resumed}) {}

  bool takes(std::uint16_t id) {
    const bool is_fresh = session.classify(id, 0) == arrival::fresh;
    return is_fresh && session.answer(id, 0, reason_code::success).size() == 1;
  }
  inbound_messages session;
};

} // namespace

BOOST_AUTO_TEST_CASE(each_message_arrives_once_whatever_its_topic_becomes) {
  BOOST_TEST(search{}.run({}) == "");
  BOOST_TEST(search{}.run({.is_mqtt5 = false}) == "");
}

BOOST_AUTO_TEST_CASE(
  a_message_after_a_reboot_arrives_once_with_any_identifier) {
  BOOST_TEST(search{}.run(
               {.reconnects = 4, .repetitions = 0, .refusals = 0, .reboots = 1})
             == "");
  BOOST_TEST(search{}.run({.is_mqtt5 = false, .messages = 3, .reboots = 2})
             == "");
}

BOOST_AUTO_TEST_CASE(another_message_waits_until_the_first_has_its_pubrec) {
  inbound_messages session{{.is_durable = true}};
  session.propose(7, 1);
  BOOST_TEST(!session.is_reused(7, 1));
  BOOST_TEST_REQUIRE(session.is_reused(7, 2));
  BOOST_TEST(session.abandon(7).empty());
  session.wait();
  BOOST_TEST(session.on_published(7, 0, reason_code::success).at(0).digest
             == 1U);
  const auto steps = session.on_noted(7, true);
  BOOST_TEST_REQUIRE(steps.size() == 2U);
  BOOST_TEST((steps[0].what == inbound_step::kind::pubrec));
  BOOST_TEST((steps[1].what == inbound_step::kind::release));
  BOOST_TEST((session.classify(7, 2) == arrival::too_early));
  const auto last = session.on_noted(7, false);
  BOOST_TEST_REQUIRE(last.size() == 1U); // no PUBCOMP
  BOOST_TEST((last[0].what == inbound_step::kind::resume));
  BOOST_TEST((session.classify(7, 2) == arrival::fresh));
}

BOOST_AUTO_TEST_CASE(a_survey_does_not_revive_a_released_identifier) {
  BOOST_TEST(search{}.run({.identifiers = 2,
                           .messages = 3,
                           .reconnects = 1,
                           .repetitions = 0,
                           .refusals = 0})
             == "");
}

BOOST_AUTO_TEST_CASE(the_search_finds_a_fault_if_no_shard_is_surveyed) {
  BOOST_TEST(search{}.run({.surveys = false, .refusals = 0}) != "");
}

BOOST_AUTO_TEST_CASE(mqtt5_4_3_3_11_each_pubrel_has_its_own_pubcomp) {
  inbound_messages session{{.is_durable = true}};
  session.propose(7, 0);
  session.on_published(7, 0, reason_code::success);
  session.on_noted(7, true);
  BOOST_TEST(session.on_pubrel(7).size() == 1U);
  BOOST_TEST(session.on_pubrel(7).empty());
  const auto steps = session.on_noted(7, false);
  BOOST_TEST_REQUIRE(steps.size() == 2U);
  BOOST_TEST((steps[0].reason == reason_code::success));
  BOOST_TEST((steps[1].reason == reason_code::packet_identifier_not_found));
  BOOST_TEST(session.is_idle());
}

BOOST_AUTO_TEST_CASE(a_pubrel_before_its_pubrec_still_frees_the_identifier) {
  inbound_messages session{{.is_durable = true}};
  session.propose(7, 0);
  BOOST_TEST(session.on_pubrel(7).empty());
  BOOST_TEST((session.classify(7, 0) == arrival::too_early));
  session.on_published(7, 0, reason_code::success);
  const auto steps = session.on_noted(7, true);
  BOOST_TEST_REQUIRE(steps.size() == 2U);
  BOOST_TEST((steps[0].what == inbound_step::kind::pubrec));
  BOOST_TEST((steps[1].what == inbound_step::kind::release));
}

BOOST_AUTO_TEST_CASE(mqtt5_3_3_4_7_no_more_than_the_client_was_told) {
  direct_client client{{.receive_maximum = 2}};
  BOOST_TEST((client.takes(1) && client.takes(2)));
  BOOST_TEST((client.session.classify(3, 0) == arrival::too_many));
  BOOST_TEST((client.session.classify(2, 0) == arrival::repeated));
  client.session.on_pubrel(1);
  BOOST_TEST(client.session.has_room());
  client.session.pending().add(0, 10, std::chrono::steady_clock::time_point{});
  BOOST_TEST(!client.takes(3)); // QoS 1 and 2 count together.
  client.session.pending().remove(0, true);
  BOOST_TEST(client.takes(3));
}

BOOST_AUTO_TEST_CASE(messages_that_await_release_have_a_bound_of_their_own) {
  direct_client client{{.receive_maximum = 9, .awaiting_release_max = 2}};
  BOOST_TEST((client.takes(1) && client.takes(2) && !client.takes(3)));
  BOOST_TEST(client.session.has_room());
}

BOOST_AUTO_TEST_CASE(a_client_that_was_told_nothing_may_use_all_identifiers) {
  direct_client client{{}};
  std::size_t taken = 0;
  for (std::uint16_t id = 65'535; id != 0; --id)
    taken += client.takes(id) ? 1U : 0U;
  BOOST_TEST(taken == 65'535U);
  for (std::uint16_t id = 1; id != 0; ++id)
    client.session.on_pubrel(id);
  BOOST_TEST(client.session.is_idle());
}

BOOST_AUTO_TEST_CASE(what_an_earlier_connection_began_uses_no_quota) {
  direct_client client{{.receive_maximum = 2}, true};
  const std::vector<troupe::shard::inbound_place> noted{{7, 0}, {3, 0}, {5, 0}};
  client.session.restore(noted);
  BOOST_TEST((client.session.classify(5, 0) == arrival::repeated));
  BOOST_TEST((client.takes(8) && client.takes(9) && !client.takes(10)));
}

BOOST_AUTO_TEST_SUITE_END()
