// What one replica does, message by message and write by write.

#include "shard/log/raft_records.hpp"
#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(log_test)

using namespace troupe::cluster;
using namespace troupe::shard;
using namespace troupe::test;
using troupe::storage::storage_error;

BOOST_AUTO_TEST_SUITE(raft_logs)

BOOST_AUTO_TEST_CASE(a_single_voter_commits_what_is_on_its_disk) {
  replica one{1, 1};
  one.log->campaign();
  one.turn();
  BOOST_CHECK((one.log->role() == raft_role::candidate));
  one.write(); // its vote
  BOOST_CHECK((one.log->role() == raft_role::leader));
  BOOST_TEST(!one.log->leads()); // its first entry is not on the disk
  one.write();
  BOOST_TEST(one.log->leads());
  BOOST_CHECK((one.log->leader() == node_id{1}));
  BOOST_TEST(one.log->term() == 1U);
  const auto given = by_hand_entry("x");
  BOOST_TEST(one.log->propose(given) == 2U);
  BOOST_TEST(one.log->outstanding() == 1U);
  one.turn();
  BOOST_TEST(one.committed.size() == 1U);
  one.write();
  BOOST_CHECK(one.committed == (lines{"1 empty", "2 x"}));
  BOOST_TEST(one.given_back.back() == given); // with whom it waits for
  BOOST_TEST(one.log->outstanding() == 0U);
  BOOST_TEST(one.log->take_size() > 16U);
  BOOST_TEST(one.log->take_size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_start_goes_on_behind_what_is_applied) {
  replica one{1, 1};
  one.log->campaign();
  one.turn();
  while (one.write()) {
  }
  one.propose("x");
  one.write();
  one.propose("y");
  one.write();
  one.propose("not written");
  const auto term = one.log->term();
  // Its disk has what it was asked for when it is closed; a crash is for the
  // simulation. The last entry is there and not known to be committed.
  one.committed.clear();
  one.start(2);
  BOOST_TEST(one.log->term() == term);
  BOOST_CHECK((one.log->role() == raft_role::follower));
  BOOST_TEST(one.log->last_index() == 4U);
  one.log->campaign();
  one.turn();
  while (one.write()) {
  }
  BOOST_CHECK(one.committed == (lines{"3 y", "4 not written", "5 empty"}));
  BOOST_TEST(one.log->term() == term + 1);
}

BOOST_AUTO_TEST_CASE(only_a_leaders_entries_leave_before_they_are_written) {
  three all;
  all.elect(1);
  all.a.propose("x");
  BOOST_TEST(all.a.sent.size() == 2U); // to both, and nothing is written yet
  // A follower has it in memory and answers when it is on the disk.
  const auto [to, bytes] = all.a.sent.front();
  BOOST_REQUIRE_EQUAL(to, 2U);
  all.b.log->step(bytes);
  all.b.turn();
  BOOST_TEST(all.b.sent.empty());
  all.b.write();
  BOOST_REQUIRE_EQUAL(all.b.sent.size(), 1U);
  // Its answer is half of a majority; the other is the leader's own disk.
  all.a.log->step(all.b.sent.front().second);
  all.a.turn();
  BOOST_TEST(all.a.committed.back() != "2 x");
  all.a.write();
  BOOST_TEST(all.a.committed.back() == "2 x");
  // The followers hear of it, and apply what they read.
  all.settle();
  all.wait(100ms);
  BOOST_TEST(all.b.committed.back() == "2 x");
  BOOST_TEST(all.c.committed.back() == "2 x");
}

BOOST_AUTO_TEST_CASE(an_entry_that_is_replaced_during_a_write_is_not_applied) {
  three all;
  all.elect(1);
  all.wait(100ms);
  all.a.propose("replaced");
  all.a.write();
  all.a.propose("being written");
  all.a.sent.clear();
  // The second leader commits index 2, and the third one says so.
  for (const std::uint64_t leader : {2U, 3U}) {
    for (int timeouts = 0; timeouts < 3; ++timeouts)
      all.silence({2, 3});
    all.of(leader).log->campaign();
    for (int round = 0; round < 10; ++round)
      for (auto* from : {&all.b, &all.c}) {
        from->write();
        for (const auto& message : std::exchange(from->sent, {})) {
          all.of(message.first).log->step(message.second);
          all.of(message.first).turn();
        }
      }
    BOOST_REQUIRE(all.of(leader).log->leads());
  }
  all.wait(300ms);
  BOOST_CHECK(all.a.committed == (lines{"1 empty", "2 empty", "3 empty"}));
}

BOOST_AUTO_TEST_CASE(what_is_on_the_disk_waits_for_nothing_behind_it) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.a.write();
  all.b.log->step(all.a.sent.front().second);
  all.b.turn();
  all.a.sent.clear();
  all.b.write();
  all.a.propose("y"); // its disk is slow
  all.a.log->step(all.b.sent.front().second);
  all.a.turn();
  BOOST_TEST(all.a.committed.back() == "2 x");
  // So it is with a follower that hears of it while it writes.
  all.b.sent.clear();
  all.a.write();
  for (const auto& [to, bytes] : std::exchange(all.a.sent, {}))
    if (to == 2) {
      all.b.log->step(bytes);
      all.b.turn();
    }
  BOOST_TEST(all.b.committed.back() == "2 x");
  all.settle();
  all.wait(100ms);
  for (auto* each : {&all.a, &all.b, &all.c})
    BOOST_CHECK(each->committed == (lines{"1 empty", "2 x", "3 y"}));
}

BOOST_AUTO_TEST_CASE(what_is_only_told_to_be_committed_has_no_reply) {
  three all;
  all.elect(1);
  all.wait(100ms);
  all.a.propose("x");
  all.a.write();
  const auto carry = [](replica& from, replica& to, std::uint64_t id) {
    for (const auto& [peer, bytes] : std::exchange(from.sent, {}))
      if (peer == id)
        to.log->step(bytes);
    to.turn();
  };
  carry(all.a, all.b, 2);
  all.b.write();
  const auto reply = all.b.sent;
  BOOST_REQUIRE_EQUAL(reply.size(), 1U);
  carry(all.b, all.a, 1);
  BOOST_TEST(all.a.committed.back() == "2 x");
  carry(all.a, all.b, 2);
  BOOST_TEST(all.b.committed.back() == "2 x");
  BOOST_TEST(all.b.sent.empty());
}

BOOST_AUTO_TEST_CASE(a_leader_that_has_missed_a_reply_gets_another_one) {
  three all;
  all.elect(1);
  all.wait(100ms);
  all.a.propose("x");
  all.b.log->step(all.a.sent.front().second);
  all.b.turn();
  all.b.write();
  all.b.sent.clear();
  all.settle({1, 3}); // b hears nothing of it
  all.wait(300ms);
  // As c is gone, nothing is committed without b.
  all.a.propose("y");
  all.settle({1, 2});
  all.wait(200ms, {1, 2});
  for (auto* each : {&all.a, &all.b})
    BOOST_TEST(each->committed.back() == "3 y");
}

BOOST_AUTO_TEST_CASE(a_vote_leaves_when_it_is_written) {
  three all;
  all.wait(1'000ms, {});
  all.a.log->campaign();
  all.a.turn();
  BOOST_REQUIRE_EQUAL(all.a.sent.size(), 2U); // asks whether it could win
  all.b.log->step(all.a.sent.front().second);
  all.b.turn();
  BOOST_REQUIRE_EQUAL(all.b.sent.size(), 1U); // promises nothing
  all.a.sent.clear();
  all.a.log->step(all.b.sent.front().second);
  all.a.turn();
  all.b.sent.clear();
  BOOST_TEST(all.a.sent.empty()); // it votes for itself first
  all.a.write();
  BOOST_REQUIRE_EQUAL(all.a.sent.size(), 2U);
  all.b.log->step(all.a.sent.front().second);
  all.b.turn();
  BOOST_TEST(all.b.sent.empty());
  all.b.write();
  BOOST_REQUIRE_EQUAL(all.b.sent.size(), 1U);
  all.a.log->step(all.b.sent.front().second);
  all.a.turn();
  BOOST_CHECK((all.a.log->role() == raft_role::leader));
}

BOOST_AUTO_TEST_CASE(a_proposal_to_a_follower_is_lost) {
  three all;
  all.elect(1);
  all.b.log->propose(by_hand_entry("x"));
  BOOST_TEST(all.b.log->outstanding() == 1U);
  BOOST_TEST(all.b.lost.empty()); // never from within `propose`
  all.b.turn();
  BOOST_CHECK(all.b.lost == lines{"x"});
  BOOST_TEST(all.b.log->outstanding() == 0U);
  // It counts for nothing when that replica is the leader.
  all.elect(2);
  all.b.propose("y");
  all.settle();
  BOOST_TEST(all.b.committed.back() == text(all.b.indexes.back(), ' ', 'y'));
}

BOOST_AUTO_TEST_CASE(what_a_deposed_leader_proposed_is_lost_or_committed) {
  three all;
  all.elect(1);
  all.a.propose("reaches c");
  all.c.log->step(all.a.sent.back().second);
  all.c.turn();
  all.a.sent.clear();
  all.a.propose("reaches nobody");
  all.settle({1});
  all.settle({3});
  BOOST_TEST(all.a.log->outstanding() == 2U);
  all.elect(3, {2, 3});
  all.c.propose("of c");
  all.settle({2, 3});
  // Nobody has told the first leader: all is open.
  BOOST_TEST(all.a.log->outstanding() == 2U);
  BOOST_TEST(all.a.lost.empty());
  all.wait(500ms);
  BOOST_TEST(all.a.log->outstanding() == 0U);
  BOOST_CHECK(all.a.lost == lines{"reaches nobody"});
  const lines wanted{"1 empty", "2 reaches c", "3 empty", "4 of c"};
  BOOST_CHECK(all.a.committed == wanted);
  BOOST_CHECK(all.b.committed == wanted);
  BOOST_CHECK(all.c.committed == wanted);
  // Its disk has the others' entries in place of its own.
  all.a.start();
  BOOST_TEST(all.a.log->last_index() == 4U);
}

BOOST_AUTO_TEST_CASE(a_leader_hands_over_and_what_it_refuses_takes_no_index) {
  three all;
  all.elect(1);
  all.a.propose("before");
  all.settle();
  all.a.log->transfer(node_id{2});
  for (const auto* topic : {"while", "it hands over"}) {
    all.a.propose(topic);
    BOOST_TEST(all.a.indexes.back() == 3U);
  }
  BOOST_TEST(all.a.lost == (lines{"while", "it hands over"}));
  all.settle();
  BOOST_REQUIRE((all.b.log->role() == raft_role::leader));
  BOOST_TEST(!all.a.log->leads());
  all.b.propose("of the next");
  all.settle();
  const lines expected{"1 empty", "2 before", "3 empty", "4 of the next"};
  BOOST_TEST(all.a.committed == expected);
  BOOST_TEST(all.b.indexes == (std::vector<log_index>{4}));
  // To one that cannot be reached: after an election's time it goes on.
  all.b.log->transfer(node_id{3});
  all.b.turn();
  auto too_early = by_hand_entry("too early");
  all.b.log->propose(too_early);
  all.wait(2'500ms, {1, 2});
  BOOST_TEST(all.b.lost == (lines{"too early"}));
  BOOST_REQUIRE(all.b.log->leads());
  all.b.propose("again");
  BOOST_TEST(all.b.indexes.back() == 5U);
  all.settle();
  BOOST_TEST(all.c.committed.back() == "5 again");
}

BOOST_AUTO_TEST_CASE(one_that_follows_hands_nothing_over) {
  three all;
  all.elect(1);
  all.b.log->transfer(node_id{3});
  all.b.turn();
  all.settle();
  BOOST_TEST(all.a.log->leads());
}

BOOST_AUTO_TEST_CASE(time_is_the_clocks_and_not_the_number_of_calls) {
  three all;
  all.elect(1);
  for (int call = 0; call < 10'000; ++call)
    all.b.engine->advance(all.b.now);
  BOOST_TEST(!all.b.engine->pending());
  BOOST_CHECK((all.b.engine->next_tick() > all.b.now));
  // A leader that was away for as long as two elections is none any more.
  all.a.now += 10min;
  all.a.engine->advance(all.a.now);
  all.a.turn();
  BOOST_CHECK((all.a.log->role() != raft_role::leader));
  BOOST_TEST(!all.a.log->leads());
  // And the time that nobody was looking is not made up for.
  all.a.engine->advance(all.a.now + 50ms);
  BOOST_TEST(!all.a.engine->pending());
}

BOOST_AUTO_TEST_CASE(followers_without_a_leader_elect_one) {
  three all;
  all.wait(5s);
  int leaders = 0;
  for (std::uint64_t id = 1; id <= 3; ++id)
    leaders += all.of(id).log->leads() ? 1 : 0;
  BOOST_TEST(leaders == 1);
}

BOOST_AUTO_TEST_CASE(a_message_of_another_library_version_is_accepted) {
  three all;
  all.elect(1);
  all.a.propose("x");
  BOOST_REQUIRE(!all.a.sent.empty());
  for (auto& message : all.a.sent) {
    // What etcd 3.4 adds to each: an empty snapshot, `reject` and its hint.
    // Then the unknown field 15.
    message.second.insert(message.second.end(),
                          {0x4a, 8, 0x12, 6, 0x0a, 0, 0x10, 0, 0x18, 0, 0x50, 0,
                           0x58, 0, 0x78, 0x80, 1});
  }
  all.settle();
  BOOST_TEST(all.a.committed.back() == "2 x");
}

BOOST_AUTO_TEST_CASE(a_message_that_cannot_be_read_is_dropped) {
  three all;
  all.elect(1);
  all.a.propose("x");
  const auto hear = [&](const std::vector<std::uint8_t>& bytes) {
    all.b.log->step(bytes);
    all.b.turn();
    return !all.b.sent.empty() || all.b.write();
  };
  for (const auto& [to, bytes] : all.a.sent) {
    auto part = bytes;
    part.pop_back(); // It ends inside a field.
    BOOST_REQUIRE(!hear(part));
    if (to != 2) {
      BOOST_TEST(!hear(bytes)); // somebody else's
    }
  }
  std::minstd_rand random{test_seed()};
  for (int i = 0; i < 1'000; ++i) {
    std::vector<std::uint8_t> noise(random() % 60);
    for (auto& x : noise)
      x = static_cast<std::uint8_t>(random());
    BOOST_REQUIRE(!hear(noise));
  }
  all.settle();
  all.wait(100ms);
  BOOST_TEST(all.b.committed.back() == "2 x");
}

BOOST_AUTO_TEST_CASE(a_log_that_lost_what_it_had_stops_the_engine) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle();
  all.b.stop();
  { // entry 2, which it has confirmed, is gone
    replica other{2, 3};
    BOOST_TEST(other.log->last_index() == 0U);
    all.wait(100ms, {1, 3});
    all.a.engine->advance(all.a.now += 100ms);
    all.a.turn();
    BOOST_REQUIRE(!all.a.sent.empty());
    const auto hear = [&] {
      for (const auto& [to, bytes] : all.a.sent)
        if (to == 2)
          other.log->step(bytes);
      other.turn();
    };
    BOOST_CHECK_THROW(hear(), raft_failure);
  }
}

BOOST_AUTO_TEST_CASE(a_leader_of_another_history_is_a_conflict) {
  // The lost entries have a lower term than the leader, the same, or a higher.
  for (const std::uint64_t term : {1U, 2U, 3U}) {
    three lost;
    lost.elect(1);
    for (std::uint64_t next = 2; next <= term; ++next) {
      lost.silence({1, 3});
      lost.elect(1, {1, 3});
    }
    lost.wait(100ms, {1, 3});
    for (const auto* topic : {"x", "y"}) {
      lost.a.propose(topic);
      lost.settle({1, 3});
    }
    BOOST_REQUIRE(lost.a.log->term() == term);
    lost.a.cut_power();
    lost.a.start();

    three rolled_back;
    rolled_back.elect(1);
    rolled_back.silence({2, 3});
    rolled_back.elect(2, {2, 3});
    auto& leader = rolled_back.b;
    leader.propose("other");
    rolled_back.settle({2, 3});
    const auto carry = [](replica& from, replica& to, std::uint64_t number) {
      for (const auto& message : std::exchange(from.sent, {}))
        if (message.first == number)
          to.log->step(message.second);
      to.turn();
      while (to.write())
        to.turn();
    };
    const auto meet = [&] {
      for (int round = 0; round < 3; ++round) {
        leader.engine->advance(leader.now += 100ms);
        carry(lost.a, leader, 2);
        carry(leader, lost.a, 1);
      }
    };
    BOOST_CHECK_THROW(meet(), raft_conflict);
  }
}

BOOST_AUTO_TEST_CASE(a_log_that_is_not_the_states_is_refused) {
  replica one{1, 1};
  one.log->campaign();
  one.turn();
  while (one.write()) {
  }
  const auto refused = [](const std::string& part) {
    return [part](const storage_error& e) {
      return std::string{e.what()}.find(part) != std::string::npos;
    };
  };
  BOOST_CHECK_EXCEPTION(one.start(2), storage_error,
                        refused("its state is at entry 2"));
  one.start(1);
  one.store->append(by_hand_shard, 2, encode_raft_entry({}));
  one.store->step();
  BOOST_CHECK_EXCEPTION(one.start(1), storage_error,
                        refused("come from different logs"));
  one.store->append(by_hand_shard, 3, "short");
  one.store->step();
  one.store->trim(by_hand_shard, 1);
  BOOST_CHECK_EXCEPTION(one.start(1), storage_error,
                        refused("begins with entry 2"));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
