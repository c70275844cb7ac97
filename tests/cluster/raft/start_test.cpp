// Logs that begin later than with their first entry.

#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(start_test)

using namespace troupe::shard;
using namespace troupe::test;
using troupe::storage::storage_error;

namespace {

/// Entries "x1" to "x`count`" of a replica that is alone.
void commit(replica& one, int count) {
  for (int i = 1; i <= count; ++i) {
    one.propose(text('x', i));
    one.write();
  }
}

void lead(replica& one) {
  one.log->campaign();
  one.turn();
  while (one.write()) {
  }
}

auto says(const std::string& part) {
  return [part](const storage_error& e) {
    return std::string{e.what()}.find(part) != std::string::npos;
  };
}

} // namespace

BOOST_AUTO_TEST_SUITE(raft_starts)

BOOST_AUTO_TEST_CASE(a_trimmed_log_goes_on_behind_what_is_gone) {
  replica one{1, 1};
  lead(one);
  commit(one, 9); // 2 to 10
  one.log->trim(6);
  one.turn();
  BOOST_TEST(one.log->trimmed() == 6U);
  one.committed.clear();
  one.start(8);
  BOOST_TEST(one.store->first_index(by_hand_shard) == 7U);
  BOOST_TEST(one.log->trimmed() == 6U);
  BOOST_CHECK((one.log->at(6) == log_start{6, 1, one.options.start.members}));
  BOOST_TEST(one.log->last_index() == 10U);
  lead(one);
  BOOST_CHECK(one.committed == (lines{"9 x8", "10 x9", "11 empty"}));
  // All of it.
  one.log->trim(11);
  one.turn();
  one.start(11);
  BOOST_TEST(one.store->last_index(by_hand_shard) == 0U);
  BOOST_TEST(one.log->last_index() == 11U);
  BOOST_TEST(one.log->term() == 2U);
  one.committed.clear();
  lead(one);
  BOOST_CHECK(one.committed == lines{"12 empty"});
}

BOOST_AUTO_TEST_CASE(what_is_not_applied_is_not_trimmed) {
  replica one{1, 1};
  lead(one);
  commit(one, 2);
  one.propose("not written");
  one.log->trim(100);
  one.turn();
  BOOST_TEST(one.log->trimmed() == 3U);
  while (one.write()) {
  }
  BOOST_TEST(one.committed.back() == "4 not written");
}

BOOST_AUTO_TEST_CASE(a_state_behind_the_start_of_its_log_is_refused) {
  replica one{1, 1};
  lead(one);
  commit(one, 5);
  one.log->trim(4);
  one.turn();
  BOOST_CHECK_EXCEPTION(one.start(3), storage_error,
                        says("its log begins after 4"));
}

BOOST_AUTO_TEST_CASE(the_log_of_a_single_node_becomes_that_of_a_cluster) {
  replica one{1, 1};
  one.stop();
  one.start();
  // As `local_log` writes it: without terms, nor a hard state.
  for (log_index i = 1; i <= 20; ++i)
    one.store->append(by_hand_shard, i,
                      encode_entry(*by_hand_entry("old"), test_times));
  one.store->step();
  BOOST_CHECK_EXCEPTION(one.start(), storage_error, says("a single node"));
  one.options.start = {20, 1, {{node_id{1}}, {}}};
  // Power fails before anything of it is written, and after.
  for (int start = 0; start < 3; ++start) {
    one.start(20);
    BOOST_TEST(one.log->last_index() == 20U);
    BOOST_TEST(one.log->term() == 1U);
    if (start == 1)
      one.write();
    one.cut_power();
  }
  one.start(20);
  lead(one);
  commit(one, 1);
  BOOST_CHECK(one.committed == (lines{"21 empty", "22 x1"}));
  BOOST_TEST(one.log->term() == 2U);
  one.start(22);
  BOOST_TEST(one.store->first_index(by_hand_shard) == 21U);
}

BOOST_AUTO_TEST_CASE(members_are_those_of_what_is_applied) {
  replica one{1, 1};
  one.stop();
  one.start();
  const auto change = [](char kind, char node) {
    return std::string{'\x08', '\0', '\x10', kind, '\x18', node};
  };
  const auto add = [&](log_index index, const std::string& bytes) {
    one.store->append(
      by_hand_shard, index,
      encode_raft_entry(
        {1,
         entry_type::members,
         {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()}}));
  };
  one.store->set_hard(by_hand_shard, encode_hard_state({1, 0, 0}));
  add(1, change(3, 2));
  add(2, change(0, 2));
  add(3, change(3, 3));
  const auto members = [&](log_index applied) {
    one.start(applied);
    return one.log->members();
  };
  BOOST_CHECK((members(1) == log_members{{node_id{1}}, {node_id{2}}}));
  BOOST_CHECK((members(2) == log_members{{node_id{1}, node_id{2}}, {}}));
  BOOST_CHECK(
    (members(3) == log_members{{node_id{1}, node_id{2}}, {node_id{3}}}));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
