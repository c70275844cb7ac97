// When the shards of a reactor propose their entries in a cluster.

#include "actors/shards/proposal_pacer.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(proposal_pacer_test)

using namespace std::chrono_literals;
using namespace troupe::shard;
using troupe::actors::proposal_pacer;
using troupe::actors::proposal_urgency;
using troupe::actors::proposal_waiters;

namespace {

using shards = std::vector<std::uint16_t>;
constexpr time_point start{1h};
constexpr auto awaited = proposal_urgency::awaited;
constexpr auto deferrable = proposal_urgency::deferrable;
constexpr auto immediate = proposal_urgency::immediate;

proposal_urgency urgency(const std::vector<command>& commands,
                         proposal_waiters waiters = {}) {
  return troupe::actors::urgency_of(commands, waiters, 8);
}

command deferrable_release() {
  release_command release;
  release.deferrable = true;
  return release;
}

command forwarding(command inner) {
  return forward_command{
    1, 1, std::make_shared<boxed_command>(boxed_command{std::move(inner)})};
}

/// Shards 0 to 3 have proposed at `start`.
proposal_pacer loaded_pacer() {
  proposal_pacer pacer{16, 1};
  for (std::uint16_t shard = 0; shard < 4; ++shard)
    pacer.proposed(shard, start);
  pacer.end_round();
  return pacer;
}

} // namespace

BOOST_AUTO_TEST_CASE(only_commands_that_nobody_waits_for_are_deferrable) {
  BOOST_TEST((urgency({deferrable_release(), advance_command{},
                       checkpoint_command{}, forwarded_command{},
                       settled_command{}, forwarding(advance_command{})})
              == deferrable));
  for (const auto& other : std::vector<command>{
         release_command{}, claim_command{}, publish_command{}, fetch_read{},
         time_command{}, forwarding(hold_command{})})
    BOOST_TEST((urgency({advance_command{}, other}) == awaited));
  BOOST_TEST((urgency({deferrable_release()}, {.claim = true}) == awaited));
  BOOST_TEST((urgency({forwarded_command{}}, {.connack = true}) == awaited));
}

BOOST_AUTO_TEST_CASE(reads_and_large_entries_are_never_held_back) {
  BOOST_TEST((urgency({fetch_read{}}) == immediate));
  BOOST_TEST(
    (urgency(std::vector<command>(8, advance_command{})) == immediate));
  BOOST_TEST(loaded_pacer().may_propose(9, immediate, start));
}

BOOST_AUTO_TEST_CASE(deferred_commands_leave_20_ms_after_the_first_one) {
  proposal_pacer pacer{16, 1};
  BOOST_TEST(!pacer.may_propose(3, deferrable, start));
  BOOST_TEST(!pacer.may_propose(3, deferrable, start + 19ms));
  BOOST_TEST(pacer.take_due(start + 19ms).empty());
  BOOST_TEST((pacer.next_deadline() == start + 20ms));
  BOOST_TEST((pacer.take_due(start + 20ms) == shards{3}));
  BOOST_TEST((pacer.next_deadline() == never));
  BOOST_TEST(pacer.may_propose(3, deferrable, start + 20ms));
}

BOOST_AUTO_TEST_CASE(under_load_deferred_commands_leave_after_100_ms) {
  auto pacer = loaded_pacer();
  auto now = start;
  for (; now < start + 100ms; now += 20ms) {
    BOOST_TEST(!pacer.may_propose(8, deferrable, now));
    BOOST_TEST(!pacer.may_propose(8, deferrable, now + 1ms));
    BOOST_TEST((pacer.next_deadline() == now + 20ms));
    BOOST_TEST((pacer.take_due(now + 20ms) == shards{8}));
  }
  BOOST_TEST(pacer.may_propose(8, deferrable, now));
}

BOOST_AUTO_TEST_CASE(commands_that_left_with_another_entry_need_no_wake_up) {
  proposal_pacer pacer{16, 1};
  BOOST_TEST(!pacer.may_propose(3, deferrable, start));
  BOOST_TEST(pacer.may_propose(3, awaited, start + 1ms));
  pacer.proposed(3, start + 1ms);
  BOOST_TEST(pacer.take_due(start + 1ms).empty());
  BOOST_TEST((pacer.next_deadline() == never));
  BOOST_TEST(!pacer.may_propose(3, deferrable, start + 30ms));
}

BOOST_AUTO_TEST_CASE(a_single_client_never_waits_for_a_round) {
  for (const std::size_t reactors : {1U, 4U, 16U}) {
    proposal_pacer pacer{16, reactors};
    pacer.proposed(15, start); // its deferred commands
    for (std::uint16_t shard = 0; shard < 15; ++shard) {
      pacer.end_round();
      BOOST_TEST(pacer.may_propose(shard, awaited, start));
      pacer.proposed(shard, start);
      pacer.finished(shard);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_wildcard_subscription_reaches_all_shards_in_one_round) {
  proposal_pacer pacer{16, 1};
  for (std::uint16_t shard = 0; shard < 16; ++shard) {
    BOOST_TEST(pacer.may_propose(shard, awaited, start));
    pacer.proposed(shard, start);
  }
}

BOOST_AUTO_TEST_CASE(under_load_shards_propose_together_every_2_ms) {
  auto pacer = loaded_pacer();
  BOOST_TEST(!pacer.may_propose(7, awaited, start));
  BOOST_TEST(!pacer.may_propose(8, awaited, start + 1ms));
  BOOST_TEST(!pacer.may_propose(7, awaited, start + 1ms));
  BOOST_TEST(pacer.take_due(start + 1ms).empty());
  BOOST_TEST((pacer.next_deadline() == start + 2ms));
  BOOST_TEST((pacer.take_due(start + 2ms) == shards{7, 8}));
  for (const auto shard : shards{7, 8}) {
    BOOST_TEST(pacer.may_propose(shard, awaited, start + 2ms));
    pacer.proposed(shard, start + 2ms);
  }
  pacer.end_round();
  BOOST_TEST(!pacer.may_propose(9, awaited, start + 3ms));
}

BOOST_AUTO_TEST_CASE(the_next_round_begins_early_when_the_load_ends) {
  auto pacer = loaded_pacer();
  BOOST_TEST(!pacer.may_propose(7, awaited, start));
  pacer.finished(9); // it had nothing in flight
  BOOST_TEST(pacer.take_due(start).empty());
  pacer.finished(0);
  BOOST_TEST((pacer.take_due(start) == shards{7}));
}

BOOST_AUTO_TEST_CASE(a_shutdown_takes_every_waiting_shard) {
  auto pacer = loaded_pacer();
  BOOST_TEST(!pacer.may_propose(7, awaited, start));
  BOOST_TEST(!pacer.may_propose(8, deferrable, start));
  BOOST_TEST((pacer.take_due(never) == shards{7, 8}));
}

BOOST_AUTO_TEST_CASE(an_acknowledgement_of_a_group_joins_another_entry) {
  BOOST_TEST((urgency({group_done_command{}}) == deferrable));
  BOOST_TEST((urgency({group_done_command{}}, {.leases = true}) == awaited));
  BOOST_TEST((urgency({group_done_command{"g", "t", 1, {1, 1}}}) == awaited));
}

BOOST_AUTO_TEST_CASE(a_fleet_is_proposed_at_multiples_of_the_wall_clock) {
  proposal_pacer pacer{16, 1, 4ms};
  pacer.align(1'001ms, start);
  for (std::uint64_t device = 0; device < 20; ++device)
    pacer.note_message(device, start);
  BOOST_TEST(pacer.begin_batch(start));
  pacer.end_round();
  pacer.end_round();
  BOOST_TEST(!pacer.may_propose(1, awaited, start));
  BOOST_TEST(!pacer.may_relay(2, start + 2ms));
  BOOST_TEST(pacer.take_due(start + 2ms).empty());
  BOOST_TEST((pacer.next_deadline(start + 2ms) == start + 3ms));
  BOOST_TEST(!pacer.begin_batch(start + 2ms));
  BOOST_TEST(pacer.begin_batch(start + 3100us));
  BOOST_TEST((pacer.take_due(start + 3100us) == shards{1, 2}));
  BOOST_TEST(pacer.may_propose(1, awaited, start + 3100us));
  BOOST_TEST(pacer.may_relay(2, start + 3100us));
  pacer.end_round();
  pacer.end_round();
  BOOST_TEST(!pacer.may_propose(3, awaited, start + 4ms));
  BOOST_TEST((pacer.next_deadline(start + 4ms) == start + 7ms));
  BOOST_TEST(!pacer.batches(start + 1s));
}

BOOST_AUTO_TEST_CASE(clients_that_wait_for_their_answers_are_no_fleet) {
  proposal_pacer lone{16, 1, 4ms};
  proposal_pacer few{16, 1, 4ms};
  few.proposed(0, start);
  for (std::uint64_t i = 0; i < 2'000; ++i) {
    const auto now = start + static_cast<int>(i) * 200us;
    lone.note_request(i, now); // to many topics, one after the other
    few.note_request(i % 10, now);
    BOOST_TEST_REQUIRE(!lone.batches(now));
    BOOST_TEST_REQUIRE(!few.batches(now));
  }
}

BOOST_AUTO_TEST_SUITE_END()
