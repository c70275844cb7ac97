// When a record is sent again, given up, or stops its action.

#include "rules/sinks/delivery/retry_policy.hpp"
#include "rules/sinks/delivery/sink_history.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(retry_policy_test)

using namespace troupe::rules::sinks;
using namespace std::chrono_literals;
using kind = troupe::rules::connectors::outcome::kind;
using verdict = retry_policy::verdict;

namespace {

/// One worker of a sink, on a clock that moves only by the waits.
struct worker {
  retry_policy::step fail(kind error, std::size_t records = 1) {
    seen.successes_before = seen.successes_after = history.successes();
    seen.failing = history.failed({0, true, message});
    const auto next = policy.answered(records, records, error, seen);
    seen.now += next.wait;
    message += next.what == verdict::give_up ? 1 : 0;
    return next;
  }
  void succeed() {
    history.succeeded();
    policy.answered(1, 0, kind::done, seen);
    ++message;
  }
  /// Fails until the record is given up. @returns how long that took.
  std::chrono::milliseconds give_up(kind error, bool others_succeed) {
    std::chrono::milliseconds waited{0};
    for (int i = 0; i < 1'000; ++i) {
      const auto next = fail(error);
      if (next.what == verdict::give_up)
        return waited;
      waited += next.wait;
      if (others_succeed)
        history.succeeded();
    }
    return never;
  }

  static constexpr auto never = std::chrono::milliseconds::max();
  retry_policy policy{100, {}};
  sink_history history;
  retry_policy::evidence seen;
  std::uint64_t message = 1;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(waits_grow_to_half_a_minute_and_nothing_is_given_up,
                        worker) {
  BOOST_TEST(fail(kind::unavailable).wait.count() == 100);
  BOOST_TEST(fail(kind::unavailable).wait.count() == 200);
  BOOST_TEST((give_up(kind::unavailable, false) == never));
  BOOST_TEST((give_up(kind::misconfigured, false) == never));
  BOOST_TEST(fail(kind::unavailable).wait.count() == 30'000);
  seen.chance = 10;
  BOOST_TEST(fail(kind::unavailable).wait.count() == 27'000);
  succeed();
  BOOST_TEST(fail(kind::unavailable).wait.count() == 100);
}

BOOST_FIXTURE_TEST_CASE(a_rejected_record_is_tried_three_times_with_pauses,
                        worker) {
  BOOST_TEST(fail(kind::rejected, 100).wait.count() == 0);
  BOOST_TEST(policy.next(100) == 50U);
  BOOST_TEST(fail(kind::rejected).wait.count() == 100);
  BOOST_TEST(fail(kind::rejected).wait.count() == 200);
  BOOST_TEST((fail(kind::rejected).what == verdict::give_up));
}

BOOST_FIXTURE_TEST_CASE(frequent_bad_records_get_short_pauses, worker) {
  BOOST_TEST(give_up(kind::rejected, false).count() == 300);
  succeed();
  BOOST_TEST(give_up(kind::rejected, false).count() == 6);
  succeed();
  seen.now += 1min;
  BOOST_TEST(give_up(kind::rejected, false).count() == 300);
}

BOOST_FIXTURE_TEST_CASE(the_third_rejected_message_in_a_row_stops_the_worker,
                        worker) {
  for (int i = 0; i < 2; ++i) {
    BOOST_TEST(give_up(kind::rejected, false).count() == 300);
    seen.now += 24h;
  }
  BOOST_TEST((give_up(kind::rejected, false) == never));
  const auto stopped = fail(kind::rejected);
  BOOST_TEST((stopped.what == verdict::stop));
  BOOST_TEST(stopped.wait.count() == 30'000);

  BOOST_TEST(!policy.may_retry_early(history.successes()));
  history.succeeded();
  BOOST_TEST(policy.may_retry_early(history.successes()));
  BOOST_TEST((fail(kind::rejected).what == verdict::give_up));
}

BOOST_FIXTURE_TEST_CASE(a_recovery_during_a_send_does_not_condemn_its_record,
                        worker) {
  history.failed({1, true, 1});
  history.failed({2, true, 1});
  BOOST_TEST((give_up(kind::rejected, false) == never));
  seen.successes_after = seen.successes_before + 1;
  seen.failing = 1;
  BOOST_TEST(
    (policy.answered(1, 1, kind::rejected, seen).what == verdict::stop));
}

BOOST_FIXTURE_TEST_CASE(any_error_is_given_up_after_30_seconds_beside_successes,
                        worker) {
  for (const auto error : {kind::unavailable, kind::misconfigured}) {
    const auto waited = give_up(error, true);
    BOOST_TEST((waited >= 30s && waited < 40s));
  }
}

BOOST_FIXTURE_TEST_CASE(the_time_of_an_outage_does_not_count_against_a_record,
                        worker) {
  BOOST_TEST((give_up(kind::unavailable, false) == never));
  history.succeeded();
  BOOST_TEST((give_up(kind::unavailable, true) >= 30s));
}

BOOST_FIXTURE_TEST_CASE(a_last_success_before_an_outage_is_no_evidence,
                        worker) {
  fail(kind::unavailable);
  history.succeeded();
  history.failed({1, true, 1});
  BOOST_TEST((give_up(kind::unavailable, false) == never));
}

BOOST_FIXTURE_TEST_CASE(records_for_a_part_that_is_down_are_never_given_up,
                        worker) {
  seen.partial_outage = true;
  BOOST_TEST((give_up(kind::unavailable, true) == never));
}

BOOST_FIXTURE_TEST_CASE(a_batch_stays_whole_while_the_target_is_unreachable,
                        worker) {
  seen.reachable = false;
  for (int i = 0; i < 20; ++i)
    fail(kind::unavailable, 100);
  BOOST_TEST(policy.next(100) == 100U);
  seen.reachable = true;
  fail(kind::unavailable, 100);
  BOOST_TEST(policy.next(100) == 1U);
}

BOOST_FIXTURE_TEST_CASE(another_shard_is_probed_once_if_nothing_has_succeeded,
                        worker) {
  fail(kind::unavailable);
  BOOST_TEST(policy.take_probe(history.successes()));
  BOOST_TEST(!policy.take_probe(history.successes()));
  fail(kind::unavailable);
  history.succeeded();
  BOOST_TEST(!policy.take_probe(history.successes()));
}

BOOST_AUTO_TEST_SUITE_END()
