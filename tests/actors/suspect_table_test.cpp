// Which ends of connections make a message a suspect, and then poison.

#include "actors/clients/groups/suspect_table.hpp"
#include "actors/clients/groups/witness_choice.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(suspect_table_test)

using namespace std::chrono_literals;
using troupe::actors::suspect_id;
using troupe::actors::suspect_table;
using stage = suspect_table::stage;

namespace {

constexpr suspect_id head{1, 1, 1};
constexpr suspect_id follower{1, 1, 2};

struct suspect_rig {
  suspect_rig() { table.set_enabled(true); }
  void lose(const std::vector<suspect_id>& ids, suspect_table::duration age,
            bool is_hang_up = true) {
    table.blame(ids, true, {now += age, age, is_hang_up});
  }
  void accuse(const suspect_id& id) {
    for (int i = 0; i < 3; ++i)
      lose({id}, 10ms);
  }
  void fail(const suspect_id& id, bool had_witness, bool is_odd = false) {
    const auto age = ruling_on(id).min_age;
    table.fail_trial({id, id, had_witness, is_odd}, {now += age, age});
  }
  suspect_table::ruling ruling_on(const suspect_id& id) {
    return table.find(id, now).value_or(suspect_table::ruling{});
  }

  suspect_table table;
  suspect_table::time_point now;
};

/// A resumed session, whose first message is the suspect.
struct witness_rig {
  static troupe::protocol::outbound
  copy_of(std::string_view topic, std::uint64_t publisher, bool retain) {
    troupe::protocol::message_options parts;
    parts.topic = topic;
    parts.publisher = publisher;
    parts.retain = retain;
    troupe::protocol::outbound x;
    x.message = troupe::protocol::message::make(parts);
    x.qos = troupe::protocol::qos::at_least_once;
    return x;
  }
  void restore(std::string_view topic, std::uint64_t publisher,
               bool retain = false) {
    delivery.restore({copy_of(topic, publisher, retain), ++identifier});
  }
  void queue(std::string_view topic, std::uint64_t publisher,
             troupe::protocol::receiver_group* of = nullptr) {
    auto x = copy_of(topic, publisher, false);
    x.group = of;
    delivery.enqueue_accepted(std::move(x));
  }
  /// The topic and publisher of the next witness, which then fails.
  std::string choose() {
    const auto x =
      troupe::actors::choose_witness(delivery, scope, keys, failed);
    if (!x)
      return "none";
    std::erase(failed, x->origin);
    failed.push_back(x->origin);
    return std::string{x->what->message->topic()} + ' '
           + std::to_string(x->what->message->publisher());
  }

  troupe::protocol::client_session delivery;
  troupe::protocol::receiver_group group;
  troupe::actors::witness_scope scope;
  troupe::protocol::topic_keys keys{{"cmd/+"}};
  std::vector<std::uint64_t> failed;
  std::uint16_t identifier = 0;
};

} // namespace

BOOST_AUTO_TEST_CASE(each_trial_outlives_the_connection_before_it) {
  suspect_rig rig;
  suspect_table::duration age = 60s;
  for (int i = 0; i < 2; ++i)
    rig.lose({head, follower}, age);
  for (int i = 0; i < 2; ++i) {
    const auto ruling = rig.ruling_on(head);
    BOOST_CHECK(ruling.now == stage::on_trial && ruling.min_age > age);
    age = ruling.min_age + 60s;
    rig.table.fail_trial({head, head, true}, {rig.now += age, age});
  }
  BOOST_CHECK(rig.ruling_on(head).now == stage::poison);
  BOOST_CHECK(rig.ruling_on(follower).now == stage::blamed);
  rig.table.expire(rig.now + 24h);
  BOOST_TEST(!rig.table.is_active());
}

BOOST_AUTO_TEST_CASE(a_receiver_that_takes_nothing_proves_nothing) {
  suspect_rig rig;
  rig.accuse(head);
  for (std::uint64_t i = 0; i < 1'000; ++i) {
    BOOST_TEST(!rig.ruling_on(head).wants_witness);
    rig.fail(head, false, true);
    BOOST_TEST(rig.ruling_on(head).wants_witness);
    rig.table.fail_witness(head, i);
  }
  BOOST_CHECK(rig.ruling_on(head).now == stage::on_trial);
  BOOST_CHECK(rig.ruling_on(head).min_age == 1s); // Its repair is seen soon.
  BOOST_CHECK(rig.ruling_on(follower).now == stage::blamed);
}

BOOST_AUTO_TEST_CASE(only_the_first_failure_of_a_witness_undoes_the_proof) {
  suspect_rig rig;
  rig.accuse(head);
  for (int round = 0; round < 2; ++round) {
    rig.fail(head, true);
    rig.fail(head, true);
    BOOST_CHECK(rig.ruling_on(head).now == stage::on_trial);
    rig.table.fail_witness(head, 7);
  }
  rig.fail(head, true);
  BOOST_CHECK(rig.ruling_on(head).now == stage::poison);
}

BOOST_AUTO_TEST_CASE(an_odd_topic_is_poison_after_two_proofs_and_for_a_while) {
  suspect_rig rig;
  rig.accuse(head);
  for (int i = 0; i < 3; ++i)
    rig.fail(head, true, true);
  BOOST_CHECK(rig.ruling_on(head).now == stage::poison);
  for (const bool had_witness : {false, false, false, true, true}) {
    BOOST_CHECK(rig.ruling_on(follower).now == stage::on_trial);
    rig.fail(follower, had_witness, true);
  }
  BOOST_TEST(rig.ruling_on({1, 1, 3}).is_by_topic);
  BOOST_CHECK(rig.ruling_on({2, 1, 3}).now == stage::blamed);
  rig.now += 5min;
  BOOST_CHECK(rig.ruling_on({1, 1, 4}).now == stage::on_trial);
  rig.table.pardon_topic(head);
  BOOST_CHECK(rig.ruling_on({1, 1, 5}).now == stage::blamed);
}

BOOST_AUTO_TEST_CASE(a_groups_witness_has_another_topic_and_hash_key) {
  witness_rig rig;
  rig.scope = {.needs_group = true};
  rig.queue("cmd/7/lock", 1, &rig.group);
  rig.queue("cmd/7/lock", 2, &rig.group);
  rig.queue("cmd/7/unlock", 3, &rig.group); // It has the same topic key.
  rig.queue("own", 4);
  BOOST_TEST(rig.choose() == "none");
  rig.queue("a", 2, &rig.group);
  BOOST_TEST(rig.choose() == "a 2");
  rig.scope.hashes_publishers = true;
  BOOST_TEST(rig.choose() == "none");
  rig.queue("b", 5, &rig.group);
  BOOST_TEST(rig.choose() == "b 5");
}

BOOST_AUTO_TEST_CASE(an_own_witness_passes_only_messages_with_odd_text) {
  witness_rig rig;
  rig.restore("a\r", 1);
  rig.queue("a\r", 2);
  BOOST_TEST(rig.choose() == "none");
  for (const auto* topic : {"b\r", "unlock", "lock"})
    rig.queue(topic, 1);
  for (const auto* next : {"b\r 1", "unlock 1", "b\r 1", "unlock 1"})
    BOOST_TEST(rig.choose() == next);
}

BOOST_AUTO_TEST_CASE(the_texts_of_properties_may_be_odd) {
  using namespace std::string_view_literals;
  const auto is_odd = [](std::string_view encoded, bool is_sent = true) {
    troupe::protocol::message_options parts;
    parts.topic = "t";
    parts.properties[0] = {
      reinterpret_cast<const std::uint8_t*>(encoded.data()), encoded.size()};
    return troupe::actors::has_odd_text(*troupe::protocol::message::make(parts),
                                        is_sent);
  };
  for (const auto odd : {"\3\0\1\r"sv, "\10\0\1\r"sv, "\46\0\1\r\0\1v"sv,
                         "\1\1\46\0\1k\0\1\r"sv}) {
    BOOST_TEST(is_odd(odd));
    BOOST_TEST(!is_odd(odd, false));
  }
  // Correlation Data is binary.
  BOOST_TEST(!is_odd("\11\0\1\r\3\0\1x\46\0\1k\0\1v"sv));
}

BOOST_AUTO_TEST_CASE(an_operator_condemns_a_message_also_without_trials) {
  suspect_rig rig;
  rig.table.set_enabled(false);
  rig.accuse(head);
  auto& failing = rig.table.failing();
  failing.note_failure(1, {"group", "t", true, head, 7}, rig.now, 1s);
  failing.note_taken(follower, 8); // Another member goes on.
  BOOST_TEST(!failing.find(handle_of(follower)));
  BOOST_TEST(!failing.find(""));
  BOOST_REQUIRE(failing.find(handle_of(head)));
  rig.table.condemn(head, rig.now);
  BOOST_CHECK(rig.ruling_on(head).now == stage::poison);
  failing.note_taken(head, 8);
  BOOST_TEST(!failing.find(handle_of(head)));
  rig.table.forget(head);
  BOOST_TEST(!rig.table.is_active());
}

BOOST_AUTO_TEST_CASE(no_witness_passes_a_retained_message_of_its_topic) {
  witness_rig rig;
  rig.restore("state", 1, true);
  rig.queue("state", 2);
  BOOST_TEST(rig.choose() == "none");
}

BOOST_AUTO_TEST_CASE(a_failing_receiver_is_reported_until_it_takes_or_leaves) {
  troupe::actors::failing_receivers failing;
  const suspect_table::time_point start{1h};
  for (std::uint64_t i = 0; i < 2'000; ++i)
    for (const auto at : {start, start + 5s})
      failing.note_failure(i, {"device", "t"}, at, 1s);
  failing.note_failure(5'000, {"group", "t", true}, start + 1s, 1s);
  BOOST_TEST(failing.report(start + 5s).front().name == "device");
  failing.note_failure(5'000, {"group", "t", true}, start + 6s, 1s);
  BOOST_TEST(failing.report(start + 6s).size() == 10U);
  BOOST_TEST(failing.report(start + 6s).front().name == "group");
  failing.note_taken({5'000}, 0);
  BOOST_TEST(failing.report(start + 6s).front().name == "device");
  BOOST_TEST(failing.report(start + 2min).empty());
  BOOST_TEST(!failing.is_active());
}

BOOST_AUTO_TEST_CASE(a_session_that_makes_progress_has_no_trial) {
  suspect_rig rig;
  for (std::uint64_t i = 10; i < 30; ++i)
    rig.lose({{1, 1, i}, follower}, 1s);
  BOOST_TEST(!rig.table.is_active());
}

BOOST_AUTO_TEST_CASE(a_line_may_fall_silent_five_times) {
  suspect_rig rig;
  for (int i = 0; i < 6; ++i) {
    BOOST_TEST(!rig.table.is_active());
    rig.lose({head}, 90s, false);
  }
  BOOST_CHECK(rig.ruling_on(head).now == stage::on_trial);
  rig.table.acquit_all(head.receiver);
  BOOST_TEST(!rig.table.is_active());
}

BOOST_AUTO_TEST_CASE(odd_topics_are_those_that_libraries_reject) {
  for (const auto* topic : {"a\r\n", "a\xC2\x85", "\xEF\xBF\xBF", "a/𠮷/b"})
    BOOST_TEST(troupe::actors::is_odd_topic(topic));
  for (const auto* topic : {"a b/~", "温度/°C"})
    BOOST_TEST(!troupe::actors::is_odd_topic(topic));
  BOOST_TEST(
    troupe::actors::without_odd_characters("a\r\n\xC2\x85温\xEF\xBF\xBF𠮷°")
    == "a___温__°");
}

BOOST_AUTO_TEST_SUITE_END()
