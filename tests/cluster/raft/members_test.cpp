// Replicas come and go.

#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(members_test)

using namespace troupe::cluster;
using namespace troupe::shard;
using namespace troupe::test;

namespace {

using what = member_change::what;

constexpr node_id n(std::uint64_t x) { return node_id{x}; }

void change(replica& leader, what kind, std::uint64_t node) {
  leader.log->change({kind, n(node)});
  leader.turn();
}

/// A cluster of one that has grown to three, with node 2 as its leader.
struct grown : by_hand {
  grown() : by_hand(1) {
    elect(1);
    for (const std::uint64_t id : {2, 3}) {
      add();
      change(of(1), what::add_learner, id);
      settle();
      wait(200ms);
      change(of(1), what::promote, id);
      settle();
      wait(200ms);
    }
    BOOST_REQUIRE(
      (of(3).log->members() == log_members{{n(1), n(2), n(3)}, {}}));
    elect(2);
  }

  /// Node 2 hands over to node 1, which has crashed meanwhile, with a state of
  /// before there were others. It starts with that message in front of the
  /// door.
  void hand_over_to_one_that_starts() {
    of(2).log->transfer(n(1));
    of(2).turn();
    BOOST_REQUIRE_EQUAL(of(2).sent.size(), 1U);
    const auto message = of(2).sent.front().second;
    of(1).stop();
    of(1).committed.clear();
    of(1).start(1, false);
    BOOST_REQUIRE((of(1).log->members() == log_members{{n(1)}, {}}));
    of(1).log->step(message);
    of(1).turn();
    while (of(1).write()) {
    }
    of(1).sent.clear();
  }
};

} // namespace

BOOST_AUTO_TEST_SUITE(raft_members)

BOOST_AUTO_TEST_CASE(a_node_learns_before_it_votes) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle();
  auto& d = all.add();
  change(all.a, what::promote, 4); // it does not even learn
  BOOST_TEST(all.a.refused == 1U);
  change(all.a, what::add_learner, 4);
  change(all.a, what::promote, 4); // one after the other
  BOOST_TEST(all.a.refused == 2U);
  all.settle();
  all.wait(200ms);
  const log_members learning{{n(1), n(2), n(3)}, {n(4)}};
  BOOST_CHECK(d.log->members() == learning);
  BOOST_CHECK(all.b.log->members() == learning);
  BOOST_CHECK(d.committed == all.a.committed);
  // Whoever learns does not count.
  all.a.propose("with d alone");
  all.settle({1, 4});
  BOOST_TEST(!all.a.committed.back().ends_with("with d alone"));
  all.settle();
  all.wait(200ms);
  change(all.a, what::promote, 4);
  all.settle();
  all.wait(200ms);
  BOOST_CHECK((d.log->members() == log_members{{n(1), n(2), n(3), n(4)}, {}}));
  BOOST_TEST(all.a.refused == 2U);
  // Three of four are a majority.
  all.a.propose("with b");
  all.settle({1, 2});
  BOOST_TEST(!all.a.committed.back().ends_with("with b"));
  all.wait(200ms, {1, 2, 4});
  BOOST_TEST(all.a.committed.back().ends_with("with b"));
  all.elect(4);
  // An index for each: a shard has nothing to do with them.
  BOOST_TEST(all.a.committed.at(2) == "3 empty");
}

BOOST_AUTO_TEST_CASE(a_change_that_would_be_none_or_end_the_log_is_refused) {
  three all;
  all.elect(1);
  change(all.b, what::remove, 3); // it does not lead
  BOOST_TEST(all.b.refused == 1U);
  change(all.a, what::add_learner, 2);
  change(all.a, what::promote, 2);
  change(all.a, what::remove, 4);
  change(all.a, what::remove, 1);
  BOOST_TEST(all.a.refused == 4U);
  BOOST_TEST(all.a.log->outstanding() == 0U);
  // What is proposed in the same turn keeps its index.
  all.a.log->change({what::remove, n(3)});
  all.a.propose("x");
  all.settle({1, 2});
  BOOST_TEST(all.a.indexes.back() == 3U);
  BOOST_TEST(all.a.committed.back() == "3 x");
  BOOST_CHECK((all.a.log->members() == log_members{{n(1), n(2)}, {}}));
  BOOST_TEST(all.a.lost.empty());
}

BOOST_AUTO_TEST_CASE(a_demoted_voter_follows_and_counts_for_no_majority) {
  three all;
  all.elect(1);
  change(all.a, what::demote, 1); // It leads.
  change(all.a, what::demote, 4); // It is no member.
  BOOST_TEST(all.a.refused == 2U);
  change(all.a, what::demote, 3);
  all.settle();
  all.wait(200ms);
  BOOST_CHECK((all.c.log->members() == log_members{{n(1), n(2)}, {n(3)}}));
  change(all.a, what::demote, 3); // It learns already.
  BOOST_TEST(all.a.refused == 3U);
  all.a.propose("x");
  all.settle({1, 3});
  BOOST_TEST(!all.a.committed.back().ends_with(" x"));
  all.wait(300ms);
  BOOST_TEST(all.c.committed.back().ends_with(" x"));
}

BOOST_AUTO_TEST_CASE(a_leader_that_is_removed_gives_up) {
  three all;
  all.elect(1);
  change(all.a, what::remove, 2);
  all.b.log->step(all.a.sent.front().second);
  all.b.turn();
  all.a.sent.clear();
  all.b.write();
  all.b.sent.clear();
  // Nobody else has it. Node 2 is elected, and finishes what removes it.
  all.silence({2, 3});
  all.b.log->campaign();
  all.b.turn();
  all.settle({2, 3});
  BOOST_CHECK((all.b.log->members() == log_members{{n(1), n(3)}, {}}));
  BOOST_CHECK((all.b.log->role() == raft_role::follower));
  all.wait(5s);
  BOOST_CHECK((all.b.log->role() == raft_role::follower));
  BOOST_TEST((all.a.log->leads() || all.c.log->leads()));
}

BOOST_AUTO_TEST_CASE(nobody_stands_for_election_by_members_of_the_past) {
  grown all;
  all.hand_over_to_one_that_starts();
  // It knows by now that it needs others.
  BOOST_CHECK((all.of(1).log->role() != raft_role::leader));
  all.silence({2, 3}); // the leader gives up
  all.elect(3, {2, 3});
  BOOST_CHECK((all.of(1).log->role() != raft_role::leader));
  all.wait(2s);
  BOOST_CHECK(all.of(1).committed.back() == all.of(3).committed.back());
  // Nor if it is asked to by its owner.
  all.of(1).start(1, false);
  all.of(1).log->campaign();
  all.of(1).turn();
  BOOST_CHECK((all.of(1).log->role() == raft_role::follower));
}

// By members from before two changes it could win beside a leader of those
// after them; and from before the last one, it could wait for a node that is
// not needed.
BOOST_AUTO_TEST_CASE(a_start_knows_all_committed_changes) {
  three all;
  all.elect(1);
  all.add();
  for (const auto kind : {what::add_learner, what::promote}) {
    change(all.a, kind, 4);
    all.settle();
    all.wait(200ms);
  }
  const log_members four{{n(1), n(2), n(3), n(4)}, {}};
  BOOST_REQUIRE(all.b.log->members() == four);
  all.b.start();
  BOOST_CHECK(all.b.log->members() == four);
}

// The two that are left of three knew only while they ran that node 3 votes.
BOOST_AUTO_TEST_CASE(a_majority_of_the_last_members_is_enough_after_a_crash) {
  by_hand all{1};
  all.elect(1);
  for (const std::uint64_t id : {2, 3}) {
    all.add();
    for (const auto kind : {what::add_learner, what::promote}) {
      change(all.of(1), kind, id);
      all.settle();
      all.wait(200ms);
    }
  }
  for (const std::uint64_t id : {1, 2, 3})
    all.of(id).start();
  all.wait(5s, {2, 3});
  BOOST_TEST((all.of(2).log->leads() || all.of(3).log->leads()));
}

BOOST_AUTO_TEST_CASE(a_learner_applies_nothing_that_no_voter_has_on_its_disk) {
  by_hand all{1};
  all.elect(1);
  auto& b = all.add();
  change(all.of(1), what::add_learner, 2);
  all.settle();
  all.wait(200ms);
  const auto before = b.committed.size();
  all.of(1).propose("x");
  for (const auto& [to, bytes] : std::exchange(all.of(1).sent, {}))
    b.log->step(bytes);
  b.turn();
  while (b.write()) {
  }
  BOOST_TEST(b.committed.size() == before);
  all.settle();
  all.wait(200ms);
  BOOST_TEST(b.committed.size() == before + 1);
}

BOOST_AUTO_TEST_CASE(who_is_told_to_stand_applies_a_committed_change_first) {
  three all;
  all.elect(1);
  const auto hear = [](replica& to, const auto& messages) {
    for (const auto& bytes : messages)
      to.log->step(bytes);
    to.turn();
  };
  // What a node has to say to another one.
  const auto take = [](replica& from, std::uint64_t to) {
    std::vector<std::vector<std::uint8_t>> made;
    for (auto& x : std::exchange(from.sent, {}))
      if (x.first == to)
        made.push_back(std::move(x.second));
    return made;
  };
  change(all.a, what::remove, 3);
  hear(all.b, take(all.a, 2));
  all.a.write();
  all.b.write();
  all.a.log->transfer(n(2));
  all.a.turn();
  hear(all.a, take(all.b, 1));
  // That the change is committed, and that it is to stand at once, in one turn.
  all.a.write();
  hear(all.b, take(all.a, 2));
  BOOST_CHECK((all.b.log->members() == log_members{{n(1), n(2)}, {}}));
  BOOST_CHECK((all.b.log->role() == raft_role::candidate));
  all.b.sent.clear();
  all.b.write(); // the commit of the change, and its vote
  BOOST_REQUIRE_EQUAL(all.b.sent.size(), 1U);
  BOOST_TEST(all.b.sent.front().first == 1U);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
