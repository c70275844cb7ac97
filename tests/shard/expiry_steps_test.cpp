// Expired sessions are removed in steps, which the other timers pass.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(expiry_steps_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

using scope = time_command::scope;

/// Adds the offline sessions c0, c1, ..., which expire after 10 seconds.
void add_expiring(durable_shard& shard, std::uint32_t count,
                  std::uint32_t subscriptions) {
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto client_id = "c" + std::to_string(i);
    const client_ref who{i + 1, 1, 0};
    shard(claim_command{client_id, who, true, 10, nullptr});
    for (std::uint32_t n = 0; n < subscriptions; ++n) {
      subscribe_command subscribe;
      subscribe.client_id = client_id;
      subscribe.epoch = i + 1;
      subscribe.subscription.filter = "t/" + std::to_string(n);
      subscribe.subscription.options.maximum_qos =
        troupe::protocol::qos::at_least_once;
      shard(subscribe);
    }
    shard(release_command{client_id, who, i + 1,
                          std::make_shared<session_record>(), 10});
  }
}

bool resumes_after(std::chrono::seconds time,
                   troupe::base::cluster_version version) {
  durable_shard shard{{.shard = 0, .shards = 1, .max_version = version}};
  add_expiring(shard, 1, 1);
  shard.now += time;
  shard(claim_command{"c0", client_ref{9, 1, 0}, false, 10, nullptr});
  BOOST_TEST(shard.state.session_count() == 1U);
  return shard.effects.grants.back().session_present;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_claim_does_not_resume_an_expired_session) {
  BOOST_TEST(resumes_after(9s, 12));
  BOOST_TEST(!resumes_after(10s, 12));
  BOOST_TEST(resumes_after(10s, 11)); // An older log has its older result.
}

BOOST_AUTO_TEST_CASE(a_full_tenant_has_room_in_place_of_an_expired_session) {
  durable_shard shard{{.shard = 0, .shards = 1}};
  add_expiring(shard, 1, 0);
  shard.now += 10s;
  claim_command claim{"c0", client_ref{9, 1, 0}, false, 10, nullptr};
  claim.tenant_is_full = true;
  shard(claim);
  BOOST_REQUIRE(shard.effects.grants.size() == 2U);
  BOOST_TEST(!shard.effects.grants.back().session_present);
}

BOOST_AUTO_TEST_CASE(a_step_counts_subscriptions_and_is_equal_on_all_replicas) {
  durable_shard running{{.shard = 0, .shards = 1}};
  running(time_command{}); // From now on, it keeps new timers in memory.
  add_expiring(running, 300, 3);
  running.snapshot();
  const auto restarted = running.started_again();
  for (auto* replica : {restarted.get(), &running}) {
    replica->now += 60s;
    (*replica)(time_command{scope::with_expiries});
    BOOST_TEST(replica->state.session_count() == 300 - timer_window::batch / 4);
  }
}

BOOST_AUTO_TEST_CASE(a_delayed_message_passes_all_expired_sessions) {
  constexpr std::uint32_t count = 20 * timer_window::batch; // several reads
  durable_shard running{{.shard = 0, .shards = 1}};
  add_expiring(running, count, 0);
  running(publish_command{make_message("late", "x"), {}, 0, 20, true});
  running.snapshot();
  const auto restarted = running.started_again();
  auto& state = restarted->state;
  BOOST_REQUIRE(state.delayed_count() == 1U);
  restarted->now += 60s;
  (*restarted)(time_command{scope::punctual});
  BOOST_TEST(state.delayed_count() == 0U);
  BOOST_TEST(state.session_count() == count);
  BOOST_TEST(!state.next_due(timer_kinds::punctual));
  while (state.next_due(timer_kinds::expiries))
    (*restarted)(time_command{scope::with_expiries});
  BOOST_TEST(state.session_count() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
