// When the next step of expiry may begin.

#include "actors/shards/expiry_pacer.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(expiry_pacer_test)

using namespace std::chrono_literals;
using troupe::actors::expiry_pacer;

namespace {

struct paced_shard {
  expiry_pacer pacer;
  expiry_pacer::time_point now{1h};

  /// Takes a step that leaves `stored` sessions, and returns the rest after it.
  auto rest_after(std::chrono::milliseconds duration, std::size_t stored) {
    pacer.proposed(now);
    BOOST_TEST((pacer.earliest() == expiry_pacer::time_point::max()));
    pacer.applied({});
    BOOST_TEST((pacer.earliest() == expiry_pacer::time_point::max()));
    now += duration;
    pacer.finished(now, stored);
    return pacer.earliest() - now;
  }
};

} // namespace

BOOST_FIXTURE_TEST_CASE(expiry_takes_a_third_of_the_time, paced_shard) {
  rest_after(10ms, 1'000);
  BOOST_TEST((rest_after(10ms, 900) == 20ms));
  BOOST_TEST((rest_after(5s, 800) == expiry_pacer::rest_max));
}

BOOST_FIXTURE_TEST_CASE(it_does_not_rest_while_it_falls_behind, paced_shard) {
  rest_after(10ms, 1'000);
  BOOST_TEST((rest_after(10ms, 1'050) == 0ms));
  BOOST_TEST((rest_after(10ms, 1'000) == 20ms));
}

BOOST_FIXTURE_TEST_CASE(a_step_awaits_shards_but_no_hook_server, paced_shard) {
  pacer.proposed(now);
  BOOST_TEST(pacer.awaited() == nullptr);
  pacer.applied({{0, 7}, {troupe::shard::will_queue, 3}});
  BOOST_REQUIRE(pacer.awaited()->size() == 1U);
  BOOST_TEST(pacer.awaited()->front().sequence == 7U);
}

BOOST_AUTO_TEST_SUITE_END()
