// Batches of due timers in which some timers remove others.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(timer_batch_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

constexpr std::uint32_t session_count = 1'000;

/// The first 100 sessions expire after 10 seconds, which removes the timers of
/// their Wills at 11 seconds. The others expire after 12 seconds.
void add_offline_sessions(durable_shard& shard) {
  for (std::uint32_t i = 0; i < session_count; ++i) {
    const auto client_id = "c" + std::to_string(i);
    const client_ref who{i + 1, 1, 0};
    const std::uint32_t expiry = i < 100 ? 10 : 12;
    claim_command claim{client_id, who, true, expiry, nullptr};
    if (i < 100) {
      claim.will = std::make_shared<will_record>();
      claim.will->message = make_message("will", "gone");
      claim.will->delay = 11s;
    }
    shard(claim);
    shard(release_command{client_id, who, i + 1,
                          std::make_shared<session_record>(), expiry});
  }
  shard.snapshot();
}

} // namespace

BOOST_AUTO_TEST_CASE(a_restarted_and_a_running_replica_fire_the_same_batch) {
  durable_shard running{shard_options{.shard = 0, .shards = 1}};
  running(time_command{}); // From now on, it keeps new timers in memory.
  add_offline_sessions(running);
  const auto restarted = running.started_again();
  for (auto* replica : {restarted.get(), &running}) {
    replica->disk_is_slow =
      true; // The next batch is proposed, but not applied.
    replica->wait(60s);
    BOOST_TEST(replica->state.session_count()
               == session_count - timer_window::batch);
  }
}

BOOST_AUTO_TEST_SUITE_END()
