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

/// Shard 0 has once committed in `shortest`, and takes `usual` since.
proposal_pacer pacer_with(std::chrono::milliseconds shortest,
                          std::chrono::milliseconds usual) {
  proposal_pacer pacer{16, 2ms};
  for (int i = 0; i < 100; ++i)
    pacer.committed(0, start - (i == 0 ? shortest : usual), start);
  return pacer;
}

/// Commits queue, and shards 0 to 3 have proposed at `start`.
proposal_pacer loaded_pacer() {
  auto pacer = pacer_with(1ms, 50ms);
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
  proposal_pacer pacer{16, 2ms};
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

BOOST_AUTO_TEST_CASE(a_deferral_begins_anew_after_an_entry) {
  proposal_pacer pacer{16, 2ms};
  BOOST_TEST(!pacer.may_propose(3, deferrable, start));
  BOOST_TEST(pacer.may_propose(3, awaited, start + 1ms));
  pacer.proposed(3, start + 1ms);
  pacer.finished(3);
  BOOST_TEST(!pacer.may_propose(3, deferrable, start + 30ms));
}

BOOST_AUTO_TEST_CASE(a_single_client_never_waits_for_a_round) {
  auto pacer = pacer_with(1ms, 50ms);
  for (std::uint16_t shard = 0; shard < 16; ++shard) {
    BOOST_TEST(pacer.may_propose(shard, awaited, start));
    pacer.proposed(shard, start);
    pacer.end_round();
    pacer.finished(shard);
  }
}

BOOST_AUTO_TEST_CASE(a_long_round_trip_makes_a_pipeline_and_no_rounds) {
  auto pacer = pacer_with(20ms, 20ms);
  pacer.proposed(0, start);
  pacer.end_round();
  BOOST_TEST(pacer.may_propose(1, awaited, start));
  BOOST_TEST(pacer.pipelines(0));
  BOOST_TEST(!pacer.may_propose(0, awaited, start + 1ms));
  BOOST_TEST((pacer.next_deadline() == start + 5ms));
  BOOST_TEST((pacer.take_due(start + 5ms) == shards{0}));
  BOOST_TEST(pacer.may_propose(0, awaited, start + 5ms));
}

BOOST_AUTO_TEST_CASE(a_slow_disk_is_not_taken_for_busy_processors) {
  // An entry waits for the write that is under way, and then for its own.
  auto pacer = pacer_with(4ms, 8ms);
  pacer.proposed(0, start);
  pacer.end_round();
  BOOST_TEST(pacer.may_propose(1, awaited, start));
  BOOST_TEST(pacer.pipelines(0));
  BOOST_TEST(pacer.may_propose(0, awaited, start + 1ms));
  BOOST_TEST(!pacer.is_processor_bound(0));
}

BOOST_AUTO_TEST_CASE(quick_commits_and_long_queues_are_processor_bound) {
  proposal_pacer quick{16, 2ms};
  quick.committed(0, start - 300us, start);
  BOOST_TEST(quick.is_processor_bound(0));
  BOOST_TEST(pacer_with(4ms, 12ms).is_processor_bound(0));
  BOOST_TEST(quick.pipelines(0));
  for (int i = 0; i < 100; ++i)
    quick.committed(0, start - 2ms, start);
  BOOST_TEST(!quick.pipelines(0));
}

BOOST_AUTO_TEST_CASE(busy_processors_gather_for_less_than_a_slow_commit) {
  auto pacer = pacer_with(4ms, 12ms);
  pacer.proposed(0, start);
  pacer.end_round();
  BOOST_TEST(pacer.pipelines(0));
  BOOST_TEST(!pacer.may_propose(0, awaited, start + 1ms));
  BOOST_TEST((pacer.next_deadline() == start + 2ms));
  BOOST_TEST(pacer.may_propose(0, awaited, start + 2ms));
}

BOOST_AUTO_TEST_CASE(a_wildcard_subscription_reaches_all_shards_in_one_round) {
  proposal_pacer pacer{16, 2ms};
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
  for (const auto shard : shards{0, 1, 2, 3})
    pacer.finished(shard);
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

BOOST_AUTO_TEST_CASE(a_fleet_waits_for_no_clock_except_at_qos_0) {
  proposal_pacer pacer{16, 4ms};
  for (std::uint64_t device = 0; device < 20; ++device)
    pacer.note_request(device, start);
  BOOST_TEST(pacer.may_propose(1, awaited, start));
  BOOST_TEST(!pacer.may_propose(3, deferrable, start));
  BOOST_TEST((pacer.next_deadline() == start + 250ms));
  BOOST_TEST(pacer.may_relay(2, start));
  BOOST_TEST(pacer.may_relay(2, start + 1ms));
  for (std::uint64_t device = 0; device < 20; ++device)
    pacer.note_message(device, start + 1ms);
  BOOST_TEST(!pacer.may_relay(2, start + 2ms));
  BOOST_TEST((pacer.take_due(start + 5ms) == shards{2}));
  BOOST_TEST(pacer.may_relay(2, start + 5ms));
  BOOST_TEST(pacer.may_relay(4, start + 5ms));
}

BOOST_AUTO_TEST_CASE(clients_that_wait_for_their_answers_are_no_fleet) {
  proposal_pacer few{16, 4ms};
  for (std::uint64_t i = 0; i < 2'000; ++i) {
    const auto now = start + static_cast<int>(i) * 200us;
    few.note_request(i % 10, now);
    BOOST_TEST_REQUIRE(!few.serves_fleet(now));
  }
}

BOOST_AUTO_TEST_SUITE_END()
