// Wills that a drain holds back.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(held_wills_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

std::size_t wills_in(const lines& effects) {
  return static_cast<std::size_t>(
    std::count_if(effects.begin(), effects.end(), [](const std::string& line) {
      return line.ends_with("publish will gone");
    }));
}

/// The client "c" was disconnected by a drain that holds Wills for 60 seconds.
struct drained_client {
  explicit drained_client(std::uint32_t expiry,
                          std::chrono::seconds delay = 0s) {
    const client_ref who{1, 1, 0, life_of(1, 1)};
    claim_command claim{"c", who, true, expiry,
                        std::make_shared<will_record>()};
    claim.will->message = make_message("will", "gone");
    claim.will->delay = delay;
    claim.user = user_of("ann");
    shard(claim);
    release_command release{"c", who, 1, nullptr, expiry};
    if (expiry != 0)
      release.record = std::make_shared<session_record>();
    release.will_hold_s = 60;
    BOOST_TEST(wills_in(shard(release)) == 0U);
    shard.snapshot();
  }
  /// @param user  null for an operator.
  lines connect(const char* user, bool clean_start) {
    claim_command claim{"c", {2, 1, 0, life_of(2, 1)}, clean_start, 0, nullptr};
    if (user != nullptr)
      claim.user = user_of(user);
    return shard(claim);
  }

  durable_shard shard{shard_options{.shard = 0, .shards = 1}};
};

} // namespace

BOOST_AUTO_TEST_CASE(a_held_will_is_published_once_when_the_hold_ends) {
  for (const std::uint32_t expiry : {0U, 10U, 60U, 600U}) {
    drained_client client{expiry};
    auto& shard = client.shard;
    BOOST_TEST(wills_in(shard(node_ended_command{life_of(1, 2), {}})) == 0U);
    BOOST_TEST(wills_in(shard.wait(59s)) == 0U);
    shard.snapshot();
    BOOST_TEST(wills_in(shard.wait(1s)) == 1U);
    BOOST_TEST(wills_in(shard.wait(1'000s)) == 0U);
    BOOST_TEST(shard.state.offline_count() == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_client_that_returns_discards_its_held_will) {
  for (const std::uint32_t expiry : {0U, 10U, 600U})
    for (const bool clean_start : {false, true}) {
      drained_client client{expiry};
      client.shard.wait(30s);
      BOOST_TEST(wills_in(client.connect("ann", clean_start)) == 0U);
      // The hold does not prolong the session.
      BOOST_TEST(client.shard.effects.grants.back().session_present
                 == (expiry == 600 && !clean_start));
      BOOST_TEST(wills_in(client.shard.wait(1'000s)) == 0U);
      BOOST_TEST(client.shard.state.offline_count() == 0U);
    }
}

BOOST_AUTO_TEST_CASE(a_longer_will_delay_is_kept) {
  drained_client client{600, 100s};
  BOOST_TEST(wills_in(client.shard.wait(99s)) == 0U);
  BOOST_TEST(wills_in(client.shard.wait(1s)) == 1U);
}

BOOST_AUTO_TEST_CASE(a_claim_of_somebody_else_publishes_a_held_will) {
  BOOST_TEST(wills_in(drained_client{0}.connect("bob", true)) == 1U);
  BOOST_TEST(wills_in(drained_client{0}.connect(nullptr, true)) == 1U);
  BOOST_TEST(wills_in(drained_client{600}.connect(nullptr, true)) == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
