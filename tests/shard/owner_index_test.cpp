// The end of a node reads only the sessions that this node owned.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(owner_index_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const shard_options one_shard{.shard = 0, .shards = 1};
constexpr std::size_t page_size = row_wants::owned_at_once;

/// Ends the incarnations of `node` before its start number `starts`.
node_ended_command end_of(std::uint32_t node, std::uint64_t starts) {
  return {life_of(node, starts), {}};
}

/// The same command in a log of version 0.2.0.
node_ended_command old_end_of(std::uint32_t node, std::uint64_t starts) {
  return {life_of(node, starts), {}, false, false};
}

/// Durable sessions, named `prefix` and a number of five digits.
void connect_clients(durable_shard& shard, node_life life,
                     const std::string& prefix, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i)
    shard(claim_command{
      prefix + std::to_string(10'000 + i), {1, 1, 0, life}, false, 100, {}});
}

/// A replica of `shard` that has no session in memory.
std::unique_ptr<durable_shard> reopened(durable_shard& shard) {
  shard.snapshot();
  return shard.started_again();
}

} // namespace

BOOST_AUTO_TEST_CASE(keys_sort_by_node_and_behind_those_without_one) {
  BOOST_TEST(owner_key(0, "c") == "c");
  BOOST_TEST(owner_key(12, "c") == std::string{"\xFF"} + "0012c");
  BOOST_TEST(owner_key(0, "\xF4\x8F\xBF\xBF") < owner_key(1, "a"));
  BOOST_TEST(owner_key(9, "z") < owner_key(10, "a"));
  for (const auto node : std::vector<std::uint16_t>{0, 1, most_nodes})
    BOOST_TEST(client_id_of_owner_key(owner_key(node, "0001c")) == "0001c");
}

BOOST_AUTO_TEST_CASE(the_end_of_a_drained_node_reads_no_session_row) {
  durable_shard before{one_shard};
  before(end_of(1, 1));
  connect_clients(before, life_of(1, 1), "a", page_size + 1);
  connect_clients(before, life_of(2, 1), "b", 3);
  connect_clients(before, life_of(3, 1), "c", page_size + 1);
  before.snapshot();
  connect_clients(before, life_of(3, 1), "b", 3); // they move to node 3
  before.wait(1s);
  before(forwarded_command{0, 3}); // It confirms their fences.
  const auto shard = reopened(before);
  (*shard)(end_of(2, 2));
  BOOST_TEST(shard->state.resident_count() == 0U);
  BOOST_TEST(shard->log.size() == 1U);
  BOOST_TEST(shard->state.offline_count() == 0U);
}

BOOST_AUTO_TEST_CASE(the_end_of_a_killed_node_reads_only_its_own_sessions) {
  constexpr std::size_t own = 2 * page_size + 7;
  durable_shard before{one_shard};
  before(end_of(1, 1));
  connect_clients(before, life_of(1, 1), "a", page_size);
  connect_clients(before, life_of(2, 1), "b", own);
  connect_clients(before, life_of(3, 1), "c", page_size);
  const auto shard = reopened(before);
  (*shard)(end_of(2, 2));
  BOOST_TEST(shard->state.resident_count() == own);
  BOOST_TEST(shard->state.offline_count() == own);
}

BOOST_AUTO_TEST_CASE(entries_of_older_programs_produce_the_rows_of_format_1) {
  durable_shard shard{one_shard};
  shard(old_end_of(1, 1));
  connect_clients(shard, life_of(1, 1), "a", 1);
  shard.snapshot();
  BOOST_TEST(!shard.rows.at.indexes_owners);
  BOOST_TEST((shard.rows.owned == std::set<std::string>{"a10000"}));
  BOOST_TEST(shard.rows.sessions.at("a10000").index_node == 0U);
}

BOOST_AUTO_TEST_CASE(owners_from_before_the_upgrade_are_released_too) {
  // One replica has flushed before the upgrade, and one has only its log.
  std::vector<lines> dumps;
  for (const bool flushes : {true, false}) {
    durable_shard shard{one_shard};
    shard(old_end_of(1, 1));
    connect_clients(shard, life_of(1, 1), "a", page_size);
    connect_clients(shard, life_of(2, 1), "z", page_size + 9);
    if (flushes)
      shard.snapshot();
    shard(end_of(1, 2));
    BOOST_TEST(shard.state.offline_count() == page_size);
    connect_clients(shard, life_of(1, 2), "a", 5);
    connect_clients(shard, life_of(2, 1), "b", page_size);
    shard.effects.leads = false; // compare the replicas after a single page
    shard(end_of(2, 2));
    shard.snapshot();
    dumps.push_back(shard.rows.dump());
    shard.effects.leads = true;
    shard.state.go_on_ending(shard.effects.proposed);
    shard.go_on();
    shard.snapshot();
    BOOST_TEST(shard.rows.owned.size() == 5U);
    BOOST_TEST(shard.rows.owned.contains(owner_key(1, "a10000")));
  }
  BOOST_TEST((dumps.front() == dumps.back()));
}

BOOST_AUTO_TEST_CASE(a_new_leader_finishes_the_ends_of_two_nodes) {
  durable_shard before{one_shard};
  before(end_of(1, 1));
  connect_clients(before, life_of(1, 1), "a", 3);
  connect_clients(before, life_of(2, 1), "b", page_size + 1);
  connect_clients(before, life_of(3, 1), "c", page_size + 1);
  before.effects.leads = false;
  for (const auto node : {2U, 3U, 1U})
    before(end_of(node, 2));
  const auto shard = reopened(before);
  shard->effects.leads = true;
  shard->state.go_on_ending(shard->effects.proposed);
  shard->go_on();
  BOOST_TEST(shard->state.offline_count() == shard->state.session_count());
}

BOOST_AUTO_TEST_CASE(a_page_of_an_earlier_pass_does_not_end_a_later_pass) {
  durable_shard shard{one_shard};
  shard(end_of(1, 1));
  connect_clients(shard, life_of(1, 1), "z", page_size + 1);
  shard.effects.leads = false;
  shard(end_of(1, 2));
  std::vector<command> delayed;
  shard.state.go_on_ending(delayed);
  connect_clients(shard, life_of(1, 2), "a", page_size + 1);
  shard(end_of(1, 3));
  shard(delayed.at(0));
  shard.effects.leads = true;
  shard.state.go_on_ending(shard.effects.proposed);
  shard.go_on();
  BOOST_TEST(shard.state.offline_count() == shard.state.session_count());
}

BOOST_AUTO_TEST_CASE(a_single_node_releases_the_owners_of_a_former_cluster) {
  durable_shard before{one_shard};
  connect_clients(before, life_of(1, 1), "z", 3);
  before(end_of(3, 1));
  connect_clients(before, life_of(1, 1), "a", page_size);
  connect_clients(before, life_of(2, 1), "b", page_size);
  const auto shard = reopened(before);
  (*shard)(restart_command{});
  connect_clients(*shard, node_life::alone, "a", 1);
  shard->snapshot();
  BOOST_TEST((shard->rows.owned == std::set<std::string>{"a10000"}));
}

BOOST_AUTO_TEST_SUITE_END()
