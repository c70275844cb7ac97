// How a node paces the messages of shared groups, and their publishers.

#include "actors/clients/groups/consumer_relief.hpp"
#include "actors/clients/groups/line_credit.hpp"
#include "actors/clients/groups/stall_detector.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(group_flow_test)

using namespace std::chrono_literals;
using troupe::actors::consumer_relief;
using troupe::actors::line_credit;
using troupe::actors::stall_detector;

namespace {

const line_credit::time_point flow_start{100h};

/// Messages a second. A pause takes effect after 100 ms.
struct flow_model {
  double offered = 0;
  double taken_in_flood = 0;
  double taken_in_pause = 0;
  double busy = 1;
  bool passes_gate = true;
};
struct flow_result {
  double stored = 0;
  double finished = 0;
  double paused = 0; ///< part of the time
};

flow_result run_flow(const flow_model& model, std::chrono::seconds length) {
  consumer_relief relief;
  flow_result sum;
  std::vector<bool> pauses(10, false);
  for (auto now = flow_start; now < flow_start + length; now += 10ms) {
    const bool is_quiet = model.passes_gate && pauses[pauses.size() - 10];
    const auto stored = is_quiet ? 0 : model.offered / 100;
    const auto finished =
      std::min((is_quiet ? model.taken_in_pause : model.taken_in_flood) / 100,
               sum.stored + stored - sum.finished);
    sum.stored += stored;
    sum.finished += finished;
    relief.note_flow(static_cast<std::size_t>(stored),
                     static_cast<std::size_t>(finished));
    relief.note_work(
      std::chrono::microseconds{static_cast<int>(10'000 * model.busy)});
    relief.update(now);
    pauses.push_back(relief.pauses_publishers());
  }
  sum.paused =
    static_cast<double>(std::count(pauses.begin(), pauses.end(), true))
    / static_cast<double>(pauses.size());
  return sum;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_limit_grows_once_in_a_round_and_only_for_idle_members) {
  line_credit credit;
  credit.note_arrival({.limit = 64, .is_pressed = true});
  BOOST_TEST(!credit.decide({.wanted = 100}, 1, flow_start));
  BOOST_TEST(credit.is_owing());
  const line_credit::facts idle{.has_idle = true, .wanted = 100};
  BOOST_TEST(credit.decide(idle, 2, flow_start).value().room == 128U);
  credit.note_arrival({.limit = 64, .is_pressed = true});
  BOOST_TEST(!credit.decide(idle, 3, flow_start));
  credit.note_arrival({.limit = 190});
  BOOST_TEST(!credit.is_owing());
}

BOOST_AUTO_TEST_CASE(a_limit_grows_beyond_two_windows_only_for_quick_members) {
  for (const std::uint64_t acks : {4, 64}) {
    line_credit credit;
    line_credit::facts idle{
      .has_idle = true, .wanted = 32, .acknowledged = 900};
    credit.note_arrival({.limit = 64, .is_pressed = true});
    BOOST_TEST(!credit.decide(idle, 1, flow_start));
    idle.acknowledged += acks;
    BOOST_TEST(credit.decide(idle, 2, flow_start + 200ms).has_value()
               == (acks == 64));
  }
}

BOOST_AUTO_TEST_CASE(an_idle_member_gets_room_while_others_hold_the_leases) {
  line_credit credit;
  const line_credit::facts idle{.has_idle = true, .wanted = 4};
  for (const auto now : {flow_start, flow_start + 1s}) {
    credit.note_arrival({.limit = 64, .is_pressed = true});
    BOOST_TEST(!credit.decide(idle, 1, now));
    BOOST_TEST(credit.decide(idle, 2, now + 500ms).value().room == 8U);
    BOOST_TEST(!credit.is_owing());
  }
}

BOOST_AUTO_TEST_CASE(a_silent_line_is_closed_before_it_is_offered_back) {
  line_credit credit;
  const line_credit::facts line{.waiting = 100, .first_came = flow_start};
  BOOST_TEST(!credit.decide(line, 1, flow_start + 400ms));
  const auto closing = credit.decide(line, 2, flow_start + 500ms).value();
  BOOST_TEST((closing.room == 0 && closing.recall == 0));
  BOOST_TEST(!credit.decide(line, 3, flow_start + 1400ms));
  BOOST_TEST(credit.decide(line, 3, flow_start + 1500ms).value().recall == 3U);
  BOOST_TEST(credit.decide(line, 4, flow_start + 2s).value().recall == 3U);
  BOOST_TEST(credit.accepts_recall(3));
  BOOST_TEST(!credit.decide({.queued = 48}, 5, flow_start + 1h)); // It hangs.
  BOOST_TEST(credit.decide({.has_idle = true}, 6, flow_start + 1h).value().room
             == 2U);
  BOOST_TEST(!credit.accepts_recall(3));
}

BOOST_AUTO_TEST_CASE(members_that_go_on_acknowledging_keep_their_line) {
  line_credit credit;
  line_credit::facts line{.waiting = 100, .first_came = flow_start};
  auto now = flow_start + 500ms;
  BOOST_TEST(credit.decide(line, 1, now).value().room == 0U);
  for (int i = 0; i < 1'000; ++i) {
    line.acknowledged += i % 14 == 0 ? 1 : 0;
    BOOST_REQUIRE(!credit.decide(line, 2, now += 100ms));
  }
  BOOST_TEST(credit.decide(line, 3, now += 2s).value().recall == 3U);
  ++line.acknowledged; // before the shard's answer
  BOOST_TEST(!credit.decide(line, 4, now += 100ms));
  BOOST_TEST(!credit.accepts_recall(3));
  BOOST_TEST(credit.accepts_recall(troupe::shard::lease_terms::unasked));
}

BOOST_AUTO_TEST_CASE(a_slow_line_reopens_when_its_members_have_little_left) {
  line_credit credit;
  auto now = flow_start + 500ms;
  credit.decide({.waiting = 100, .first_came = flow_start}, 1, now);
  for (int i = 0; i < 100; ++i)
    credit.note_taken();
  // Other groups keep the queue full, and the member needs 50 ms a message.
  line_credit::facts line{.wanted = 32, .queued = 60};
  for (; line.acknowledged < 50; line.acknowledged += 2)
    BOOST_REQUIRE(!credit.decide(line, 2, now += 100ms));
  BOOST_TEST(credit.decide(line, 3, now += 100ms).value().room == 10U);
}

BOOST_AUTO_TEST_CASE(a_hashed_line_is_offered_back_after_a_second) {
  line_credit credit;
  line_credit::facts line{
    .waiting = 100, .first_came = flow_start, .is_hashed = true};
  credit.decide(line, 1, flow_start + 500ms);
  line.first_came += 300ms;
  BOOST_TEST(!credit.decide(line, 2, flow_start + 1s));
  ++line.acknowledged;
  BOOST_TEST(credit.decide(line, 3, flow_start + 1300ms).value().recall == 3U);
}

BOOST_AUTO_TEST_CASE(a_reopened_line_ignores_a_late_recall) {
  line_credit credit;
  const line_credit::facts line{.waiting = 100, .first_came = flow_start};
  credit.decide(line, 1, flow_start + 500ms);
  BOOST_TEST(credit.decide(line, 2, flow_start + 1500ms).value().recall == 2U);
  BOOST_TEST(credit.decide({}, 3, flow_start + 1600ms).value().room != 0U);
  BOOST_TEST(!credit.accepts_recall(troupe::shard::lease_terms::unasked));
  credit.decide(line, 4, flow_start + 2s);
  BOOST_TEST(!credit.accepts_recall(2));
}

BOOST_AUTO_TEST_CASE(a_stalled_line_stays_closed_and_is_offered_when_overdue) {
  line_credit credit;
  const auto closing = credit.stall(false, 1).value();
  BOOST_TEST((closing.room == 0 && closing.recall == 0));
  BOOST_TEST(!credit.stall(false, 2));
  BOOST_TEST(credit.stall(true, 3).value().recall == 3U);
  BOOST_TEST(!credit.decide({.is_stalled = true}, 4, flow_start));
  BOOST_TEST(credit.decide({.has_idle = true}, 5, flow_start).value().room
             != 0U);
}

BOOST_AUTO_TEST_CASE(a_member_may_pause_twice_as_long_as_it_has_lately) {
  using enum stall_detector::verdict;
  stall_detector stalls;
  stall_detector::facts member{.window = 4, .is_window_full = true};
  const auto after = [&](auto time) { return stalls.judge(member, time); };
  BOOST_TEST((after(900ms) == busy));
  BOOST_TEST((after(100ms) == stalled));
  BOOST_TEST((after(500ms) == overdue));
  BOOST_TEST((after(1'500ms) == overdue));
  for (int i = 0; i < 100; ++i) {
    ++member.acknowledged;
    BOOST_TEST((after(100ms) == busy));
    BOOST_TEST((after(3s) == busy));
  }
  BOOST_TEST((after(3s) == overdue));
  BOOST_TEST((after(9s) == hung));
  for (int i = 0; i < 2; ++i) { // It recovers, and works quickly.
    member.acknowledged += 32;
    BOOST_TEST((after(100ms) == busy));
  }
  BOOST_TEST((after(1'500ms) == overdue));
}

BOOST_AUTO_TEST_CASE(qos_0_is_progress_only_while_the_window_has_room) {
  using enum stall_detector::verdict;
  for (const bool is_window_full : {false, true}) {
    stall_detector stalls;
    const stall_detector::facts member{
      .is_window_full = is_window_full, .is_socket_full = true, .finished = 1};
    BOOST_TEST((stalls.judge(member, 2s) == (is_window_full ? overdue : busy)));
  }
}

BOOST_AUTO_TEST_CASE(a_prompt_member_is_reported_once_a_second) {
  line_credit credit;
  BOOST_TEST(!credit.decide({}, 1, flow_start + 1s));
  const line_credit::facts line{.has_prompt = true};
  const auto report = credit.decide(line, 2, flow_start + 1s).value();
  BOOST_TEST((report.is_prompt && report.room == report.same_room));
  BOOST_TEST(!credit.decide(line, 3, flow_start + 1500ms));
  BOOST_TEST(credit.decide(line, 4, flow_start + 2s).has_value());
  BOOST_TEST(!credit.is_owing());
}

BOOST_AUTO_TEST_CASE(a_pause_ends_although_no_more_messages_come) {
  consumer_relief relief;
  auto now = flow_start;
  while (!relief.pauses_publishers()) {
    BOOST_REQUIRE((now < flow_start + 10s));
    BOOST_TEST((relief.next_update() == consumer_relief::time_point::max()));
    relief.note_flow(800, 100);
    relief.note_work(10ms);
    relief.update(now += 10ms);
  }
  while (relief.pauses_publishers()) {
    BOOST_REQUIRE((relief.next_update() <= now + consumer_relief::period));
    BOOST_REQUIRE((now < flow_start + 20s));
    relief.update(now = relief.next_update());
  }
}

BOOST_AUTO_TEST_CASE(starved_members_get_nine_tenths_of_what_is_stored) {
  for (const auto& model :
       {flow_model{25'000, 12'000, 50'000}, flow_model{80'000, 3'000, 50'000},
        flow_model{16'000, 1'300, 20'000}}) {
    const auto result = run_flow(model, 30s);
    BOOST_TEST(result.finished >= 0.9 * result.stored);
  }
}

BOOST_AUTO_TEST_CASE(members_that_are_the_limit_do_not_slow_the_publishers) {
  BOOST_TEST(run_flow({30'000, 0, 0}, 60s).paused == 0);
  BOOST_TEST(run_flow({30'000, 500, 500}, 60s).paused == 0);
  BOOST_TEST(run_flow({5'000, 2'000, 2'000, 0.2}, 60s).paused == 0);
  // These cost a few experiments.
  BOOST_TEST(run_flow({30'000, 20'000, 20'000}, 600s).paused < 0.02);
  BOOST_TEST(run_flow({30'000, 1'500, 5'000}, 600s).paused < 0.02);
  BOOST_TEST(run_flow({30'000, 9'000, 50'000, 1, false}, 600s).paused < 0.03);
}

BOOST_AUTO_TEST_SUITE_END()
