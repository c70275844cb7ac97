// A lane between shards and a target that the test plays.

#include "protocol/origin.hpp"
#include "rules/connectors/database/cursors.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/delivery/lane.hpp"
#include "rules/sql/json.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <numeric>
#include <random>
#include <thread>

BOOST_AUTO_TEST_SUITE(lane_test)

using namespace troupe;
using namespace troupe::rules::sinks;
using namespace std::chrono_literals;
using rules::connectors::outcome;
using rules::connectors::record;

namespace {

struct shards_of_test final : shard_port {
  struct shard {
    std::vector<protocol::message_ptr> messages; ///< the first has sequence 1
    std::uint64_t cursor = 0;
    bool led = true;
    std::uint64_t term = 1;
    std::uint64_t fenced_term = 0;
  };
  std::array<shard, 2> all;
  std::size_t messages_read = 0;
  std::set<std::string> dead; ///< the last word of each published reason
  bool hears = true;          ///< of cursors
  bool takes_letters = true;
  std::vector<std::size_t> in_doubt; ///< what `publish` returns, if any
  std::vector<dead_letter> stored;
  bool store_is_full = false;
  std::uint64_t newest_revision = 0;
  int asked_for_revision = 0;

  protocol::topic_keys keys;
  std::optional<std::uint64_t> split;
  shard parked; ///< the entries of parked queues

  std::size_t shards() const override { return all.size(); }
  const protocol::topic_keys& topic_keys() const override { return keys; }
  std::optional<std::uint64_t> split_sequence() const override { return split; }
  bool leads(std::uint16_t x) const override { return all[x].led; }
  std::uint64_t term_of(std::uint16_t x) const override { return all[x].term; }
  std::vector<page> read(const std::string& holder, std::span<const place> from,
                         std::size_t limit, std::stop_token) override {
    std::vector<page> pages;
    for (const auto& at : from) {
      const auto& its = holder.ends_with("/parked") ? parked : all[at.shard];
      auto& made =
        pages.emplace_back(page{at.shard, {}, std::max(at.after, its.cursor)});
      while (made.up_to < its.messages.size() && made.messages.size() < limit) {
        made.messages.emplace_back().message = its.messages[made.up_to];
        made.messages.back().position = {at.shard, ++made.up_to};
        ++messages_read;
      }
      made.complete = made.up_to == its.messages.size();
    }
    return pages;
  }
  void advance(const std::string&, std::uint16_t x, std::uint64_t to) override {
    if (hears)
      all[x].cursor = std::max(all[x].cursor, to);
  }
  bool fence_own_shard(troupe::shard::leader_term leader,
                       const std::stop_token&) override {
    auto& fenced = all[leader.shard].fenced_term;
    fenced = std::max(fenced, leader.term);
    return true;
  }
  void advance_as(troupe::shard::leader_term leader, const std::string& holder,
                  std::uint64_t to) override {
    if (!leader || leader.term >= all[leader.shard].fenced_term)
      advance(holder, leader.shard, to);
  }
  std::vector<std::size_t> publish(std::span<publication> what,
                                   std::stop_token) override {
    for (const auto& x : what)
      if (x.message->topic().find("$parked") != std::string_view::npos)
        parked.messages.push_back(x.message);
    if (!parked.messages.empty())
      return {};
    if (!in_doubt.empty())
      return in_doubt;
    std::vector<std::size_t> left;
    while (!takes_letters && left.size() != what.size())
      left.push_back(left.size());
    rules::sql::arena memory;
    for (const auto& x : what.subspan(left.size())) {
      const std::string text{x.message->payload().begin(),
                             x.message->payload().end()};
      const auto reason = parse_json(text, memory)->find("reason").as_text();
      dead.emplace(reason.substr(reason.rfind(' ') + 1));
    }
    return left;
  }
  base::result<void> store_dead_letters(std::span<const dead_letter> letters,
                                        const std::stop_token&) override {
    if (store_is_full)
      return base::error{base::error_kind::exhausted, "the store is full"};
    stored.insert(stored.end(), letters.begin(), letters.end());
    return {};
  }
  bool is_newest(const std::string&, std::uint64_t revision,
                 std::stop_token) override {
    ++asked_for_revision;
    return revision == newest_revision;
  }
  protocol::time_point now() const override { return {}; }
  std::int64_t received_ms(const protocol::message& x) const override {
    return 1 + x.received_at().time_since_epoch() / 1ms;
  }
  protocol::origin new_origin() const override { return {}; }
  void log(bool, std::string_view, std::string_view) override {}
};

using answerer = std::function<outcome(std::span<const record>)>;

struct target final : rules::connectors::connector,
                      rules::connectors::connection,
                      rules::connectors::action {
  explicit target(answerer& x) : answer(x) {}
  std::unique_ptr<connection> open() const override {
    return std::make_unique<target>(answer);
  }
  std::unique_ptr<action> make_action(const boost::json::object&,
                                      std::size_t) const override {
    return nullptr;
  }
  outcome check(std::stop_token) override { return {}; }
  outcome check(const action&, std::stop_token) override { return {}; }
  outcome send(const action&, std::string_view, std::span<const record> what,
               std::stop_token) override {
    return answer(what);
  }
  void render(const rules::sql::value& output, rules::sql::arena&,
              record& to) const override {
    to.parts.emplace_back(to_text(output.find("item")));
  }
  answerer& answer;
};

std::vector<std::size_t> places_of(std::span<const record> all) {
  std::vector<std::size_t> places(all.size());
  std::iota(places.begin(), places.end(), std::size_t{0});
  return places;
}

struct stage {
  explicit stage(const retry_options& retries = {0ms, 0ms, 0ms}) {
    plan.action = std::make_shared<running_action>(
      running_action{.id = "x",
                     .pool = std::make_shared<connection_pool>(
                       std::make_unique<target>(answer), 1, 1h),
                     .templates = std::make_unique<target>(answer),
                     .dead_letter_topic = "dead",
                     .batch_size = 8,
                     .retries = retries});
    // What a lane reports depends on the pool's first health check.
    while (!plan.action->pool->health())
      std::this_thread::yield();
    follow_rule("'t'");
  }
  void follow_rule(const std::string& from) {
    const auto statement =
      rules::sql::statement::parse("FOREACH payload DO item FROM " + from);
    plan.rule = std::make_shared<running_rule>(
      "r", inputs{statement.from()}, std::make_shared<rule_counters>(2));
    plan.rule->statement = statement;
    plan.rule->revision = port.newest_revision;
    start();
  }
  void start() {
    its.emplace(plan, inbox, history, port, world,
                std::array<std::uint16_t, 2>{0, 1}, 1, std::stop_token{});
  }
  void store(std::uint16_t shard, const std::string& list,
             protocol::message_options made = {.topic = "t"}) {
    made.payload = {reinterpret_cast<const std::uint8_t*>(list.data()),
                    list.size()};
    port.all[shard].messages.push_back(protocol::message::make(made));
    inbox.stored(shard, 1);
  }
  void run(int times) {
    while (times-- != 0)
      its->run();
  }
  void run_until(const std::function<bool()>& is_done) {
    const auto deadline = clock::now() + 2min;
    while (!is_done()) {
      if (clock::now() > deadline)
        BOOST_FAIL("the lane does not get there: " + its->look().trouble);
      if (its->run() > clock::now())
        std::this_thread::sleep_for(1ms);
    }
  }
  /// The target takes everything but the items in `bad`, all or nothing.
  void fail_with(outcome::kind error) {
    answer = [this, error](std::span<const record> all) {
      for (const auto& x : all)
        if (bad.contains(*x.parts[0]))
          return outcome{error, "bad " + *x.parts[0]};
      for (const auto& x : all)
        taken += *x.parts[0];
      return outcome{};
    };
  }
  /// Stores one message for each digit.
  void store_each(std::uint16_t shard, std::string_view digits) {
    for (const char digit : digits)
      store(shard, {'[', digit, ']'});
  }

  std::set<std::string> bad;
  std::string taken;

  shards_of_test port;
  sink_inbox inbox{2};
  sink_history history;
  rules::sql::system_context world;
  answerer answer = [](auto) {
    return outcome{outcome::kind::unavailable, "away"};
  };
  sink_plan plan;
  std::optional<lane> its;
};

/// One shard, and an action with a connector.
struct four_workers : stage {
  four_workers() {
    its.reset();
    pool = std::make_shared<connection_pool>(std::make_unique<target>(answer),
                                             8, 1h);
    while (!pool->health())
      std::this_thread::yield();
    follow_rule("'t/+'");
    start_with(4, 1);
  }
  void start_with(std::size_t workers, std::size_t batch_size,
                  std::chrono::milliseconds dead_letter_after = 1h) {
    its.reset();
    plan.action = std::make_shared<running_action>(
      running_action{.id = "x",
                     .pool = pool,
                     .templates = std::make_unique<target>(answer),
                     .dead_letter_topic = "dead",
                     .batch_size = batch_size,
                     .retries = {0ms, 0ms, dead_letter_after},
                     .connector_id = "c"});
    its.emplace(plan, inbox, history, port, world,
                std::array<std::uint16_t, 1>{0}, workers, std::stop_token{});
  }
  void store_in(int topic, int n) {
    const auto name = "t/" + std::to_string(topic);
    store(0, '[' + std::to_string(n) + ']', {.topic = name});
    owed[name].push_back(std::to_string(n));
  }

  std::shared_ptr<connection_pool> pool;
  std::mutex mutex;
  std::map<std::string, std::vector<std::string>> owed;
  std::map<std::string, std::vector<std::string>> arrived;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(i10_each_output_arrives_in_order_or_is_a_dead_letter,
                        stage) {
  const auto seed = test::test_seed();
  BOOST_TEST_INFO_SCOPE(test::say_seed(seed));
  std::minstd_rand random{seed};
  std::array<std::vector<int>, 2> owed;
  std::array<std::vector<int>, 2> arrived;
  std::set<std::string> poison;
  // As SQL targets: all or nothing, and what is behind its cursor is passed
  // over.
  answer = [&](std::span<const record> all) {
    if (random() % 20 == 0) // no record is at fault
      return outcome{outcome::kind::unavailable, "away", 0, places_of(all)};
    auto next = arrived;
    for (const auto& x : all) {
      auto& to = next[x.at.shard];
      if (!to.empty() && std::stoi(*x.parts[0]) <= to.back())
        continue;
      if (poison.contains(*x.parts[0]))
        return outcome{outcome::kind::rejected, *x.parts[0]};
      to.push_back(std::stoi(*x.parts[0]));
    }
    arrived = next;
    return outcome{};
  };
  const auto live_and_crash = [&] {
    port.hears = random() % 2 == 0;
    port.takes_letters = random() % 4 != 0;
    port.store_is_full = random() % 4 == 0;
    for (auto& x : port.all)
      x.led = random() % 5 != 0;
    run(static_cast<int>(random() % 12));
    if (random() % 3 == 0)
      start();
    // Several bad records in a row stop the worker until an operator skips.
    if (its->look().trouble.starts_with("the target has rejected")) {
      its->skip(std::make_shared<skip_request>(1));
      run(1);
    }
  };
  for (int n = 0; n < 1'500; n += 3) {
    const auto shard = static_cast<std::uint16_t>(random() % 2);
    for (int i = n; i < n + 3; ++i)
      if (random() % 25 == 0)
        poison.insert(std::to_string(i));
      else
        owed[shard].push_back(i);
    store(shard, '[' + std::to_string(n) + ',' + std::to_string(n + 1) + ','
                   + std::to_string(n + 2) + ']');
    if (random() % 4 == 0)
      live_and_crash();
  }
  for (int i = 0; i < 100'000 && port.all[0].cursor + port.all[1].cursor != 500;
       ++i)
    live_and_crash();
  BOOST_TEST(port.all[0].cursor + port.all[1].cursor == 500U);
  BOOST_TEST((arrived == owed));
  std::set<std::string> stored;
  for (const auto& letter : port.stored) {
    const std::string list{letter.message->payload().begin(),
                           letter.message->payload().end()};
    stored.insert(
      std::to_string(std::stoul(list.substr(1)) + letter.first_item));
  }
  BOOST_TEST(stored == poison, boost::test_tools::per_element());
  BOOST_TEST(port.dead == poison, boost::test_tools::per_element());
}

BOOST_FIXTURE_TEST_CASE(for_a_target_that_is_away_one_page_is_read, stage) {
  for (int i = 0; i < 5'000; ++i)
    store(static_cast<std::uint16_t>(i % 2), "[1]");
  run(4);
  BOOST_TEST(port.messages_read == 1'000U);
  BOOST_TEST(its->look().trouble == "the last send failed: away");
  BOOST_TEST((its->look().alarm_at > clock::now()));
  its.reset();
  BOOST_TEST(port.all[0].cursor + port.all[1].cursor == 0U);
}

BOOST_FIXTURE_TEST_CASE(what_another_node_leads_by_now_is_left_to_it, stage) {
  store(0, "[1]");
  run(1);
  BOOST_TEST(its->look().inflight == 1U);
  port.all[0].led = false;
  run(1);
  BOOST_TEST(its->look().inflight == 0U);
  BOOST_TEST(its->look().trouble == "");
  port.all[0].led = true;
  run(1);
  BOOST_TEST(its->look().inflight == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_later_term_sends_nothing_of_an_earlier_one, stage) {
  store(0, "[1]");
  run(1);
  BOOST_TEST(its->look().inflight == 1U);
  port.all[0].cursor = 1; // by the leader of term 2
  port.all[0].term = 3;
  store(0, "[2]");
  std::string arrived;
  answer = [&](std::span<const record> all) {
    for (const auto& x : all)
      arrived += *x.parts[0] + " in " + std::to_string(x.at.leader_term);
    return outcome{};
  };
  run(3);
  BOOST_TEST(arrived == "2 in 3");
}

BOOST_FIXTURE_TEST_CASE(a_superseded_republisher_moves_no_cursor, stage) {
  its.reset();
  plan.action = std::make_shared<running_action>(
    running_action{.id = "x",
                   .pool = plan.action->pool,
                   .templates = std::make_unique<target>(answer),
                   .publishes = true});
  start();
  fail_with(outcome::kind::rejected);
  run(3);
  BOOST_TEST(port.all[0].fenced_term == 1U);
  port.all[0].fenced_term = 2;
  store_each(0, "12");
  run(5);
  port.all[0].term = 3; // The leader of term 2 may have repeated only the 1.
  run(5);
  BOOST_TEST(taken == "1212");
  its.reset();
  BOOST_TEST(port.all[0].cursor == 2U);
}

BOOST_FIXTURE_TEST_CASE(a_republished_topic_ends_with_its_newest, stage) {
  std::vector<record> outputs;
  for (const auto* topic : {"a", "a", "b", "a"})
    outputs.emplace_back().parts = {topic, "x", "1", "false", "60", "", ""};
  port.in_doubt = {1};
  const auto sent = republish_connector(port)->open()->send(
    *plan.action->templates, "", outputs, {});
  BOOST_TEST((sent.culprits == std::vector<std::size_t>{1, 3}));
}

BOOST_FIXTURE_TEST_CASE(a_message_for_a_newer_from_waits_for_it, stage) {
  std::string arrived;
  answer = [&](std::span<const record> all) {
    for (const auto& x : all)
      arrived += *x.parts[0];
    return outcome{};
  };
  store(0, "[0]", {.topic = "old"});
  store(0, "[0]", {.topic = "old"});
  store(0, "[1]");
  run(9);
  BOOST_TEST(port.asked_for_revision == 1);
  ++port.newest_revision;
  store(0, "[2]", {.topic = "new"});
  store(0, "[3]");
  run(9);
  BOOST_TEST(arrived == "1");
  follow_rule("'t', 'new'");
  run(9);
  BOOST_TEST(arrived == "123");
}

BOOST_FIXTURE_TEST_CASE(a_rejected_row_that_comes_again_doubles_none, stage) {
  rules::connectors::cursors committed{"ab", {}};
  std::string rows;
  std::string poison = "1";
  answer = [&](std::span<const record> all) {
    if (*all.front().parts[0] == poison)
      return outcome{outcome::kind::rejected};
    for (const auto* x : committed.advance(all))
      rows += *x->parts[0];
    return outcome{};
  };
  // From two nodes, so the first is the later one.
  store(0, "[1]", {.topic = "t", .received_at = protocol::time_point{9ms}});
  store(0, "[2]", {.topic = "t", .received_at = protocol::time_point{8ms}});
  port.hears = false;
  run(20);
  BOOST_TEST(rows == "2");
  poison.clear();
  start();
  run(20);
  BOOST_TEST(rows == "2");
}

BOOST_FIXTURE_TEST_CASE(qos_0_in_a_batch_waits_for_the_next_sink, stage) {
  store(0, "[1,2]");
  port.all[0].cursor = 1;
  inbox.pass({port.all[0].messages[0], 0, false, 1});
  run(1);
  start();
  run(1);
  BOOST_TEST(its->look().inflight == 2U);
}

BOOST_FIXTURE_TEST_CASE(a_whole_batch_does_not_wait_for_more, stage) {
  run(1);
  std::string told;
  inbox.listen([&](auto, bool enough) { told += enough ? "now " : "soon "; },
               8);
  for (int i = 0; i < 9; ++i)
    store(0, "[1]");
  BOOST_TEST(told == "soon now ");
}

BOOST_FIXTURE_TEST_CASE(a_backlog_waits_for_a_target_that_rejects_everything,
                        stage) {
  fail_with(outcome::kind::rejected);
  bad = {"1", "2", "3", "4", "5", "6"};
  store_each(0, "1234");
  store_each(1, "56");
  run(200);
  BOOST_TEST(port.stored.size() == 1U);
  BOOST_TEST(its->look().trouble.starts_with("the target has rejected 3"));
  BOOST_TEST((its->look().alarm_at <= clock::now() + lane::stop_alarm_delay));
  bad.clear();
  run(50);
  BOOST_TEST(taken.size() == 5U);
  BOOST_TEST(its->look().trouble == "");
}

BOOST_FIXTURE_TEST_CASE(one_record_now_and_then_stops_the_action_too, stage) {
  fail_with(outcome::kind::rejected);
  bad = {"1", "2", "3", "4", "5"};
  for (const auto* digit : {"1", "2", "3", "4", "5"}) {
    store_each(0, digit);
    run(50);
  }
  BOOST_TEST(port.stored.size() == 2U);
  bad.clear();
  run(50);
  BOOST_TEST(taken == "345");
}

BOOST_FIXTURE_TEST_CASE(the_outputs_of_one_message_count_as_one_failure,
                        stage) {
  fail_with(outcome::kind::rejected);
  bad = {"1", "2", "3", "4"};
  store(0, "[1,2,3,4]");
  store_each(0, "5");
  run(100);
  BOOST_TEST(port.stored.size() == 4U);
  BOOST_TEST(taken == "5");
}

BOOST_FIXTURE_TEST_CASE(
  a_record_that_fails_while_another_shard_works_is_isolated, stage) {
  fail_with(outcome::kind::unavailable);
  bad = {"2"};
  store_each(0, "123");
  run(200);
  // Only later records of its shard wait, and they must not overtake it.
  BOOST_TEST(taken == "1");
  BOOST_TEST(port.stored.empty());
  store_each(1, "7");
  run(50);
  BOOST_TEST(taken == "173");
  BOOST_TEST_REQUIRE(port.stored.size() == 1U);
  BOOST_TEST(port.stored[0].reason == "bad 2");
}

BOOST_FIXTURE_TEST_CASE(nothing_passes_a_dead_letter_that_finds_no_room,
                        stage) {
  fail_with(outcome::kind::rejected);
  bad = {"1"};
  port.store_is_full = true;
  store_each(0, "12");
  run(50);
  BOOST_TEST(its->look().trouble == "the store is full");
  BOOST_TEST((its->look().alarm_at <= clock::now()));
  its.reset();
  BOOST_TEST(taken == "");
  BOOST_TEST(port.all[0].cursor == 0U);
  port.store_is_full = false;
  start();
  run(50);
  BOOST_TEST(port.stored.size() == 1U);
  BOOST_TEST(taken == "2");
}

BOOST_FIXTURE_TEST_CASE(a_skip_ends_at_its_count_or_at_the_first_success,
                        stage) {
  fail_with(outcome::kind::misconfigured);
  bad = {"1", "2", "3", "5"};
  store_each(0, "12345");
  const auto skip = [&](std::size_t count) {
    run(50);
    const auto request = std::make_shared<skip_request>(count);
    its->skip(request);
    run(50);
    BOOST_TEST(request->done.load());
    return request->skipped.load();
  };
  BOOST_TEST(skip(1) == 1U);
  BOOST_TEST(skip(100) == 2U);
  BOOST_TEST(taken == "4");
  BOOST_TEST_REQUIRE(port.stored.size() == 3U);
  BOOST_TEST(port.stored[2].reason == "skipped by an operator: bad 3");
}

BOOST_FIXTURE_TEST_CASE(named_records_are_given_up_only_if_others_succeed,
                        stage) {
  answer = [](std::span<const record> all) {
    return outcome{outcome::kind::rejected, "read-only", 0, places_of(all)};
  };
  store_each(0, "123456");
  run(200);
  BOOST_TEST(port.stored.size() == 2U);
  BOOST_TEST(its->look().inflight == 4U);
}

BOOST_FIXTURE_TEST_CASE(new_shards_wait_for_the_backlog_from_before_a_split,
                        stage) {
  store_each(0, "12");
  port.split = 3;
  port.all[1].messages.resize(3);
  port.all[1].cursor = 3;
  store_each(1, "4");
  fail_with(outcome::kind::unavailable);
  bad = {"2"};
  start();
  run(200);
  BOOST_TEST(taken == "1");
  bad.clear();
  run_until([&] { return taken.size() == 3; });
  BOOST_TEST(taken == "124");
}

BOOST_FIXTURE_TEST_CASE(new_shards_wait_for_what_was_parked_before_a_split,
                        stage) {
  store_each(0, "1");
  port.all[0].cursor = 1;
  port.split = 2;
  plan.rule->parking = {plan.id};
  const auto opens_with = [&](std::uint64_t sequence) {
    const auto entry = encode_parking_entry(
      {.label = {.id = "q"},
       .outputs = {{port.all[0].messages[0], {.sequence = sequence}}},
       .waiting = 1});
    port.parked.messages = {protocol::message::make(
      {.topic = "p",
       .payload = {reinterpret_cast<const std::uint8_t*>(entry.data()),
                   entry.size()}})};
    split_gate gate{plan, port, std::array<std::uint16_t, 1>{1}, {}};
    gate.review();
    return gate.admits(1);
  };
  BOOST_TEST(!opens_with(1));
  BOOST_TEST(opens_with(3));
}

BOOST_FIXTURE_TEST_CASE(one_shard_has_as_many_requests_in_flight_as_workers,
                        four_workers) {
  std::condition_variable has_changed;
  int in_flight = 0;
  int most_in_flight = 0;
  answer = [&](std::span<const record> all) {
    std::unique_lock lock(mutex);
    most_in_flight = std::max(most_in_flight, ++in_flight);
    has_changed.notify_all();
    has_changed.wait_for(lock, 20ms, [&] { return most_in_flight >= 4; });
    arrived[std::string{all.front().topic}].push_back(*all.front().parts[0]);
    --in_flight;
    return outcome{};
  };
  for (int n = 0; n < 200 || (most_in_flight < 4 && n < 1'000);) {
    for (const auto end = n + 100; n < end; ++n)
      store_in(n % 10, n);
    run_until(
      [&] { return port.all[0].cursor == port.all[0].messages.size(); });
  }
  BOOST_TEST(most_in_flight == 4);
  BOOST_TEST((arrived == owed));
}

BOOST_FIXTURE_TEST_CASE(i10_workers_keep_the_order_of_each_topic_in_failures,
                        four_workers) {
  const auto seed = test::test_seed();
  BOOST_TEST_INFO_SCOPE(test::say_seed(seed));
  std::minstd_rand random{seed};
  std::set<std::string> seen;
  answer = [&](std::span<const record> all) {
    const std::lock_guard lock(mutex);
    const auto count = random() % 8 == 0 ? random() % all.size() : all.size();
    for (const auto& x : all.first(count))
      if (seen.insert(*x.parts[0]).second)
        arrived[std::string{x.topic}].push_back(*x.parts[0]);
    return count == all.size()
             ? outcome{}
             : outcome{outcome::kind::unavailable, "away", count};
  };
  for (int n = 0; n < 2'000; ++n)
    store_in(static_cast<int>(random() % 12), n);
  run_until([&] {
    if (random() % 10 == 0) // a crash, and a change of the action
      start_with(1 + random() % 6, 1 + random() % 4);
    port.hears = random() % 2 == 0;
    return seen.size() == 2'000;
  });
  BOOST_TEST((arrived == owed));
}

BOOST_FIXTURE_TEST_CASE(a_request_that_fails_is_repeated_with_the_same_records,
                        four_workers) {
  std::set<std::string> failed;
  std::set<std::string> repeated;
  answer = [&](std::span<const record> all) {
    std::string request;
    for (const auto& x : all)
      request += *x.parts[0] + ' ';
    const std::lock_guard lock(mutex);
    if (failed.insert(request).second)
      return outcome{outcome::kind::unavailable, "away", 0, places_of(all)};
    repeated.insert(request);
    return outcome{};
  };
  for (int n = 0; n < 40; ++n)
    store_in(n % 10, n);
  start_with(4, 3);
  run_until([&] { return port.all[0].cursor == 40; });
  BOOST_TEST(failed == repeated, boost::test_tools::per_element());
}

BOOST_FIXTURE_TEST_CASE(a_record_that_fails_while_other_topics_work_is_isolated,
                        four_workers) {
  start_with(4, 1, 0ms);
  answer = [&](std::span<const record> all) {
    if (*all.front().parts[0] == "0")
      return outcome{outcome::kind::unavailable, "bad"};
    const std::lock_guard lock(mutex);
    arrived[std::string{all.front().topic}].push_back(*all.front().parts[0]);
    return outcome{};
  };
  store_in(0, 0);
  store_in(0, 1);
  run(200);
  BOOST_TEST(arrived.empty());
  for (int n = 2; n < 10; ++n)
    store_in(n, n);
  run_until([&] { return port.all[0].cursor == 10; });
  owed["t/0"].erase(owed["t/0"].begin());
  BOOST_TEST((arrived == owed));
  BOOST_TEST(port.stored.size() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_queue_begins_with_what_another_worker_has_not_sent,
                        four_workers) {
  its.reset();
  plan.rule->parking = {plan.id};
  parking queues{plan, history, port, world, std::array<std::uint16_t, 1>{0},
                 4,    {}};
  batch waiting{plan, port, world, 4};
  for (int n = 0; n < 3; ++n) {
    store_in(n % 2, n);
    const auto& stored = port.all[0].messages;
    waiting.add({stored.back(), 0, true, stored.size(), 1}, nullptr);
  }
  BOOST_TEST(!!queues.divert(waiting));
  waiting.records()[1].blocked_among = 1;
  BOOST_TEST(queues.open_queues(waiting, 1, outcome::kind::unavailable, {}));
  BOOST_TEST(!!queues.divert(waiting));
  BOOST_TEST(waiting.empty());
}

BOOST_FIXTURE_TEST_CASE(a_parked_key_keeps_its_topics_when_the_keys_change,
                        four_workers) {
  port.keys = protocol::topic_keys{{"t/+"}};
  const auto is_parked = [&](parking_log& log, std::string_view topic) {
    return log.queue_for({{.sequence = 9}, topic, {}}) != nullptr;
  };
  parking_log before{plan, port, {0, 1}, {}};
  BOOST_TEST_REQUIRE(before.load());
  const auto* queue = before.open_for_topic({{.sequence = 1}, "t/1/a", {}});
  BOOST_TEST_REQUIRE(queue != nullptr);
  store_in(1, 1);
  auto entry =
    before.entry_for(*queue, {{port.all[0].messages[0], {.sequence = 1}}});
  port.publish({&entry, 1}, {});
  BOOST_TEST(is_parked(before, "t/1/b"));
  port.keys = {};
  parking_log after{plan, port, {0, 1}, {}};
  BOOST_TEST_REQUIRE(after.load());
  BOOST_TEST(is_parked(after, "t/1/b"));
  BOOST_TEST(!is_parked(after, "t/2/a"));
}

BOOST_FIXTURE_TEST_CASE(the_topics_of_one_key_have_one_worker, four_workers) {
  port.keys = protocol::topic_keys{{"t"}};
  std::vector<std::string> order;
  answer = [&](std::span<const record> all) {
    const std::lock_guard lock(mutex);
    BOOST_TEST(all.front().order_key
               == static_cast<std::uint32_t>(port.keys.hash_of("t/0") >> 16U));
    order.push_back(*all.front().parts[0]);
    return outcome{};
  };
  for (int n = 10; n < 99; ++n)
    store_in(n, n);
  run_until([&] { return order.size() == 89; });
  BOOST_TEST(std::ranges::is_sorted(order));
}

BOOST_FIXTURE_TEST_CASE(slow_sql_is_evaluated_by_several_workers_at_a_time,
                        four_workers) {
  struct slow_world final : rules::sql::system_context {
    std::chrono::system_clock::time_point now() override {
      if (++inside > 1)
        has_met = true;
      std::this_thread::sleep_for(1ms);
      --inside;
      return {};
    }
    std::atomic<int> inside{0};
    std::atomic<bool> has_met{false};
  };
  answer = [&](std::span<const record> all) {
    const std::lock_guard lock(mutex);
    arrived[std::string{all.front().topic}].push_back(*all.front().parts[0]);
    return outcome{};
  };
  const auto meets_with = [&](const std::string& field) {
    slow_world slow;
    its.reset();
    plan.rule->statement = rules::sql::statement::parse(
      "FOREACH payload DO item, now_timestamp() AS a" + field + " FROM 't/+'");
    its.emplace(plan, inbox, history, port, slow,
                std::array<std::uint16_t, 1>{0}, 4, std::stop_token{});
    for (int round = 0; round < (field.empty() ? 1'000 : 2) && !slow.has_met;
         ++round) {
      for (int n = 0; n < 30; ++n)
        store_in(n % 5, static_cast<int>(port.all[0].messages.size()));
      run_until(
        [&] { return port.all[0].cursor == port.all[0].messages.size(); });
    }
    its.reset();
    return slow.has_met.load();
  };
  BOOST_TEST(meets_with(""));
  BOOST_TEST(!meets_with(", kv_store_put('k', item) AS b"));
  BOOST_TEST((arrived == owed));
  BOOST_TEST(plan.rule->counters->passed.load() == port.all[0].cursor);
}

BOOST_AUTO_TEST_CASE(a_stored_dead_letter_has_all_parts_of_its_message) {
  const std::string payload{"\xff\0x", 3};
  const auto origin =
    protocol::encode_origin({.client_id = "c", .rules = "r "});
  const dead_letter given{
    .kind = dead_letter_kind::group,
    .name = "billing",
    .reason = "not \xff UTF-8",
    .message = protocol::message::make(
      {.topic = "$\xFE/r",
       .payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), 3},
       .qos = protocol::qos::exactly_once,
       .retain = true,
       .origin = origin}),
    .filter = "cash/#",
    .received_ms = 17};
  const auto stored = encode_dead_letter(given, "queue", {});
  BOOST_TEST(!stored->retain());
  const auto read = decode_dead_letter(*stored, 9);
  BOOST_TEST(read.queue() == "group:billing");
  BOOST_TEST(read.filter == "cash/#");
  BOOST_TEST(read.reason == "not \\xff UTF-8");
  BOOST_TEST(read.last_item == dead_letter::all_items);
  BOOST_TEST(read.received_ms == 17);
  BOOST_TEST(read.message->topic() == "$\xFE/r");
  BOOST_TEST(read.message->origin() == origin);
  BOOST_TEST(read.message->retain());
  BOOST_TEST((read.message->qos() == protocol::qos::exactly_once));
  BOOST_TEST(
    std::ranges::equal(read.message->payload(), given.message->payload()));
}

BOOST_AUTO_TEST_CASE(
  an_origin_has_the_bytes_of_its_format_and_may_end_anywhere) {
  using namespace std::string_literals;
  const std::string long_name(200, 'n');
  const auto bytes = protocol::encode_origin({.client_id = "c",
                                              .user_name = "",
                                              .peer = "[::1]:7",
                                              .node = long_name,
                                              .dup = true,
                                              .serial = 258});
  BOOST_TEST(bytes
             == "\1\1c\2\0\3\7[::1]:7\4\310\1"s + long_name
                  + "\5\0\11\10\0\0\0\0\0\0\1\2"s);
  const auto with_unknown = "\77\1x" + bytes;
  const auto read = protocol::decode_origin(with_unknown);
  BOOST_TEST(encode_origin(read) == bytes);
  BOOST_TEST(read.address() == "::1");
  for (std::size_t i = 0; i < bytes.size(); ++i)
    BOOST_TEST(bytes.starts_with(
      encode_origin(protocol::decode_origin(bytes.substr(0, i)))));
}

BOOST_AUTO_TEST_SUITE_END()
