// Leaders that die, and states that have to be the newest.

#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(succession_test)

using namespace troupe::cluster;
using namespace troupe::shard;
using namespace troupe::test;

namespace {

/// The answers to a question; nullopt: it failed.
struct answers {
  read_callback next() {
    return [this](std::optional<log_index> x) { all.push_back(x); };
  }
  std::vector<std::optional<log_index>> all;
};

/// Node 2 would be the first successor of node 1 by its number.
void rank_second_node_last(three& all) {
  for (const auto id : all.everybody()) {
    all.of(id).engine->set_ranks({{node_id{2}, 1U}, {node_id{3}, 0U}});
    all.of(id).turn();
  }
}

/// Messages arrive at once, and all disks finish a write when the time is over.
void wait_for_one_write(three& all, std::chrono::milliseconds time) {
  for (auto left = time; left > 0ms; left -= 50ms)
    for (const auto id : all.everybody()) {
      auto& one = all.of(id);
      for (auto& [to, bytes] : std::exchange(one.sent, {})) {
        all.of(to).log->step(bytes);
        all.of(to).turn();
      }
      one.now += 50ms;
      one.engine->advance(one.now);
      one.turn();
    }
  for (const auto id : all.everybody())
    all.of(id).write();
}

} // namespace

BOOST_AUTO_TEST_SUITE(raft_succession)

BOOST_AUTO_TEST_CASE(a_leader_that_is_known_to_be_dead_is_followed_at_once) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle();
  all.a.stop();
  // An ordinary election finds the other one loyal to the leader it heard.
  all.b.log->campaign();
  all.b.turn();
  all.settle({2, 3});
  BOOST_TEST(!all.b.log->leads());
  all.wait(100ms, {2, 3});
  all.b.start(2);
  all.c.start(2);
  all.a.start(2);
  all.elect(1);
  all.a.stop();
  // Both hear of its death; no time passes.
  all.c.log->leader_is_dead();
  all.c.turn();
  all.b.log->leader_is_dead();
  all.b.turn();
  all.settle({2, 3});
  BOOST_TEST(all.b.log->leads());
  BOOST_CHECK((all.c.log->leader() == node_id{2}));
}

BOOST_AUTO_TEST_CASE(a_replica_that_defers_elections_lets_another_one_win) {
  for (int round = 0; round < 10; ++round) { // election timeouts are random
    three all;
    all.elect(1);
    all.b.engine->defer_elections(true);
    all.a.stop();
    if (round == 0)
      all.b.log->leader_is_dead();
    all.b.turn();
    all.wait(6s, {2, 3});
    BOOST_TEST(all.c.log->leads());
  }
}

BOOST_AUTO_TEST_CASE(a_replica_that_defers_elections_leads_if_no_other_can) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle({1, 2});
  all.b.engine->defer_elections(true);
  all.b.turn();
  all.a.stop();
  all.wait(10s, {2, 3});
  BOOST_TEST(all.b.log->leads());
}

BOOST_AUTO_TEST_CASE(a_replica_that_is_opened_later_defers_elections_too) {
  for (int round = 0; round < 10; ++round) {
    three all;
    all.b.prepare_engine = [](raft_engine& engine) {
      engine.defer_elections(true);
    };
    all.b.start();
    all.elect(1);
    all.a.stop();
    all.wait(3s, {2, 3});
    BOOST_TEST(all.c.log->leads());
  }
}

BOOST_AUTO_TEST_CASE(the_better_rank_follows_a_dead_leader_at_once) {
  three all;
  rank_second_node_last(all);
  all.elect(1);
  all.a.stop();
  for (auto* survivor : {&all.b, &all.c}) {
    survivor->log->leader_is_dead();
    survivor->turn();
  }
  all.settle({2, 3});
  BOOST_TEST(all.c.log->leads());
}

BOOST_AUTO_TEST_CASE(the_better_rank_follows_a_silent_leader) {
  for (int round = 0; round < 10; ++round) {
    three all;
    rank_second_node_last(all);
    all.elect(1);
    all.a.stop();
    all.wait(2s, {2, 3});
    BOOST_TEST(all.c.log->leads());
  }
}

BOOST_AUTO_TEST_CASE(the_lower_rank_with_the_longest_log_leads_within_3_s) {
  for (int round = 0; round < 10; ++round) {
    three all;
    rank_second_node_last(all);
    all.elect(1);
    all.a.propose("x");
    all.settle({1, 2});
    all.a.stop();
    all.wait(3s, {2, 3});
    BOOST_TEST(all.b.log->leads());
  }
}

BOOST_AUTO_TEST_CASE(the_next_one_follows_if_the_first_does_not) {
  three all;
  all.elect(1);
  all.a.stop();
  all.c.log->leader_is_dead(); // node 2 does not know
  all.c.turn();
  all.settle({2, 3});
  BOOST_TEST(!all.c.log->leads());
  all.wait(200ms, {2, 3});
  BOOST_TEST(all.c.log->leads());
}

BOOST_AUTO_TEST_CASE(an_election_succeeds_if_each_write_is_within_the_timeout) {
  for (int round = 0; round < 10; ++round) { // election timeouts are random
    three all;
    all.elect(1);
    const auto term = all.a.log->term();
    all.a.log->transfer(node_id{2});
    all.a.turn();
    for (int writes = 0; writes < 10; ++writes)
      wait_for_one_write(all, 800ms);
    BOOST_TEST(all.b.log->leads());
    BOOST_TEST(all.b.log->term() == term + 1);
  }
}

BOOST_AUTO_TEST_CASE(what_is_on_the_disk_does_not_wait_for_the_next_entries) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle();
  const auto before = all.b.committed.size();
  // Node 2 has the entry on its disk, and hears that it is committed together
  // with the next one.
  all.a.propose("y");
  for (const auto& [to, bytes] : std::exchange(all.a.sent, {}))
    if (to == 2)
      all.b.log->step(bytes);
  all.b.turn();
  all.b.write();
  for (const auto& [to, bytes] : std::exchange(all.b.sent, {}))
    all.a.log->step(bytes);
  all.a.turn();
  all.a.write(); // "y" is committed
  all.a.sent.clear();
  all.a.propose("z");
  for (const auto& [to, bytes] : std::exchange(all.a.sent, {}))
    if (to == 2)
      all.b.log->step(bytes);
  all.b.turn();
  BOOST_TEST(all.b.committed.back() == "3 y"); // "z" is not written
  BOOST_TEST(all.b.committed.size() > before);
}

BOOST_AUTO_TEST_CASE(a_state_is_told_how_new_it_has_to_be) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle({1, 2}); // committed, and node 3 does not know it
  BOOST_TEST(all.c.committed.size() < 2U);
  answers of_c;
  answers of_a;
  all.c.log->read_index(of_c.next());
  all.a.log->read_index(of_a.next());
  all.c.turn();
  all.a.turn();
  BOOST_TEST(of_c.all.empty());
  BOOST_TEST(of_a.all.empty()); // somebody else may lead by now
  all.settle();
  all.wait(200ms);
  BOOST_REQUIRE_EQUAL(of_a.all.size(), 1U);
  BOOST_TEST(of_a.all[0].value() == 2U);
  BOOST_REQUIRE_EQUAL(of_c.all.size(), 1U);
  BOOST_TEST(of_c.all[0].value() == 2U);
  BOOST_TEST(all.c.committed.back() == "2 x");
  // A question that is lost is asked again.
  all.c.log->read_index(of_c.next());
  all.c.turn();
  all.c.sent.clear();
  all.wait(600ms);
  BOOST_REQUIRE_EQUAL(of_c.all.size(), 2U);
  BOOST_TEST(of_c.all[1].value() == 2U);
}

BOOST_AUTO_TEST_CASE(a_late_heartbeat_response_confirms_no_newer_read) {
  three all;
  all.elect(1);
  const auto carry = [](const auto& messages, std::uint64_t id, replica& to) {
    for (const auto& [receiver, bytes] : messages)
      if (receiver == id)
        to.log->step(bytes);
    to.turn();
  };
  // Node 3 confirms the leader for a read of node 2. The response of node 2 is
  // delayed, and so is a repetition of its request.
  answers first;
  all.b.log->read_index(first.next());
  all.b.turn();
  const auto request = std::exchange(all.b.sent, {});
  carry(request, 1, all.a);
  carry(all.a.sent, 2, all.b);
  const auto late_response = std::exchange(all.b.sent, {});
  all.settle({1, 3});
  // The other two go on without node 1, which still believes that it leads.
  all.elect(2, {2, 3});
  all.b.propose("x");
  all.settle({2, 3});
  BOOST_REQUIRE(all.a.log->leads());
  answers stale;
  all.a.log->read_index(stale.next());
  all.a.turn();
  carry(request, 1, all.a);
  carry(late_response, 1, all.a);
  BOOST_TEST(stale.all.empty());
}

BOOST_AUTO_TEST_CASE(without_a_majority_a_question_fails_in_time) {
  three all;
  all.elect(1);
  answers of_a;
  answers of_c;
  all.a.log->read_index(of_a.next());
  all.c.log->read_index(of_c.next());
  all.wait(1'900ms, {1});
  all.wait(1'900ms, {3});
  BOOST_TEST(of_a.all.empty());
  BOOST_TEST(of_c.all.empty());
  all.wait(200ms, {1});
  all.wait(200ms, {3});
  BOOST_REQUIRE_EQUAL(of_a.all.size(), 1U);
  BOOST_TEST(!of_a.all[0]);
  BOOST_REQUIRE_EQUAL(of_c.all.size(), 1U);
  BOOST_TEST(!of_c.all[0]);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
