// Who may approve a job, and how many devices a job may reach without that.

#include "devices/job_approval.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_proposal.hpp"
#include "devices/job_window.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(job_approval_test)

namespace {

using namespace troupe::devices;

constexpr std::int64_t approval_day_ms = 86'400'000;
constexpr std::uint64_t ten_devices = 10;

person_list user_named(const std::string& name) {
  return person_list(1, "user " + name);
}

/// A job that was counted under a limit of ten devices.
job counted_job(std::string id, person_list requesters, std::uint64_t count,
                const std::vector<job>& others = {}) {
  job subject{.id = std::move(id)};
  subject.approval.requesters = std::move(requesters);
  conclude_count(subject, count, ten_devices,
                 exempt_devices_beside(subject, others, 0));
  return subject;
}

bool is_approval_taken(job& subject, person_list by,
                       std::optional<std::uint64_t> max_devices = {}) {
  return static_cast<bool>(
    approve_job(subject, {approval_code(subject), std::move(by), max_devices}));
}

/// Ann's job with all safeguards, which waits with the roster `first`.
job guarded_job() {
  job subject{.id = "a"};
  subject.stages.resize(2);
  subject.advance_share = 9'000;
  subject.per_minute = 60;
  subject.window = read_window("22:00-05:00+08:00");
  subject.abort_at = abort_threshold{500, 10};
  subject.approval.requesters = user_named("ann");
  conclude_roster(subject, {"first", 11}, ten_devices, 0);
  return subject;
}

} // namespace

BOOST_AUTO_TEST_CASE(only_another_person_approves_a_job_above_the_limit) {
  BOOST_TEST(!counted_job("a", user_named("ann"), 10).awaits_approval());
  auto subject = counted_job("a", user_named("ann"), 11);
  BOOST_TEST(shown_status(subject) == "awaiting_approval");
  BOOST_TEST(!resume_job(subject));
  BOOST_TEST(!is_approval_taken(subject, user_named("ann")));
  BOOST_TEST(!is_approval_taken(subject, {"user puppet", "user ann"}));
  BOOST_TEST(!is_approval_taken(subject, {}));
  BOOST_TEST(!is_approval_taken(subject, user_named("bob"), 10));
  BOOST_TEST(is_approval_taken(subject, user_named("bob")));
  BOOST_TEST(shown_status(subject) == "running");
  BOOST_TEST(subject.approval.approved_by == "user bob");
}

BOOST_AUTO_TEST_CASE(a_code_fits_only_the_job_that_was_reviewed) {
  const auto reviewed = counted_job("a", user_named("ann"), 11);
  std::vector<job> changed(4, reviewed);
  ++changed[0].created_at_ms;
  ++changed[1].version;
  ++changed[2].stage;
  ++changed[3].approval.devices;
  for (auto& subject : changed)
    BOOST_TEST(!approve_job(subject, {approval_code(reviewed), ctl_persons()}));
}

BOOST_AUTO_TEST_CASE(a_job_of_an_unknown_person_needs_two_approvers) {
  auto subject = counted_job("a", {}, 11);
  BOOST_TEST(is_approval_taken(subject, user_named("ann")));
  BOOST_TEST(subject.awaits_approval());
  BOOST_TEST(!is_approval_taken(subject, user_named("ann")));
  BOOST_TEST(is_approval_taken(subject, user_named("bob")));
  BOOST_TEST(!subject.awaits_approval());

  auto restored = subject;
  withdraw_approval(restored);
  BOOST_TEST(is_approval_taken(restored, user_named("bob")));
  BOOST_TEST(restored.awaits_approval());

  // Neither of them allows more devices alone.
  conclude_count(subject, 12, ten_devices, 0);
  BOOST_TEST(is_approval_taken(subject, user_named("bob")));
  BOOST_TEST(subject.awaits_approval());
  BOOST_TEST(is_approval_taken(subject, user_named("ann"), 99));
  BOOST_TEST(subject.awaits_approval());
  BOOST_TEST(is_approval_taken(subject, user_named("bob")));
  BOOST_TEST(!subject.awaits_approval());
}

BOOST_AUTO_TEST_CASE(the_small_jobs_of_one_person_count_together) {
  std::vector<job> jobs(1, counted_job("a", user_named("ann"), 6));
  BOOST_TEST(!counted_job("b", user_named("ann"), 4, jobs).awaits_approval());
  const auto next = counted_job("b", user_named("ann"), 5, jobs);
  BOOST_TEST(next.awaits_approval());
  BOOST_TEST(shown_reason(job_from_record(to_record(next), 0).value())
               .ends_with("jobs count toward the limit too"));
  BOOST_TEST(shown_reason(counted_job("b", user_named("ann"), 11, jobs))
               .ends_with("its 11 devices"));
  BOOST_TEST(!counted_job("b", user_named("bob"), 5, jobs).awaits_approval());

  // A job that has outgrown the limit keeps what it has had.
  conclude_count(jobs[0], 11, ten_devices, 0);
  BOOST_TEST(exempt_devices_beside(next, jobs, 9 * approval_day_ms) == 6U);
  BOOST_TEST(static_cast<bool>(cancel_job(jobs[0], true, 0)));
  BOOST_TEST(exempt_devices_beside(next, jobs, approval_day_ms - 1) == 6U);
  BOOST_TEST(exempt_devices_beside(next, jobs, approval_day_ms) == 0U);
}

BOOST_AUTO_TEST_CASE(a_job_from_before_the_rule_counts_with_its_executions) {
  job early{.id = "a"};
  BOOST_TEST(!predates_rule(early, std::nullopt, 0));
  BOOST_TEST(predates_rule(early, ten_devices, 9 * approval_day_ms));
  auto outgrown = early;
  begin_count(outgrown, 4);
  conclude_count(outgrown, 11, ten_devices, 0);
  BOOST_TEST(exempt_devices_of(outgrown, 0) == 4U);

  BOOST_TEST(static_cast<bool>(cancel_job(early, true, 0)));
  BOOST_TEST(counts_toward_limit(early, ten_devices, approval_day_ms - 1));
  BOOST_TEST(!counts_toward_limit(early, ten_devices, approval_day_ms));
  BOOST_TEST(!counts_toward_limit(early, std::nullopt, 0));

  job without_devices{.id = "b"};
  conclude_count(without_devices, 0, ten_devices, 11);
  BOOST_TEST(!without_devices.awaits_approval());
}

BOOST_AUTO_TEST_CASE(keys_without_a_user_count_together_within_a_tenant) {
  for (const auto& requesters : {ctl_persons(), person_list{}}) {
    const std::vector<job> jobs(1, counted_job("a", requesters, 6));
    auto next = counted_job("b", requesters, 1);
    BOOST_TEST(exempt_devices_beside(next, jobs, 0) == 6U);
    next.approval.requester_tenant = "north";
    BOOST_TEST(exempt_devices_beside(next, jobs, 0) == 0U);
  }
  auto promoted = ctl_persons();
  add_persons(promoted, user_named("ann"));
  const std::vector<job> earlier(1, counted_job("a", promoted, 6));
  auto later = counted_job("b", promoted, 1);
  later.approval.requester_tenant = "north";
  BOOST_TEST(exempt_devices_beside(later, earlier, 0) == 6U);
}

BOOST_AUTO_TEST_CASE(an_approval_ends_with_growth_and_with_a_restore) {
  auto subject = counted_job("a", user_named("ann"), 11);
  BOOST_TEST(is_approval_taken(subject, user_named("bob"), 12));
  auto restored = job_from_record(to_record(subject), 0).value();
  BOOST_TEST((restored == subject));
  conclude_count(subject, 12, ten_devices, 0);
  BOOST_TEST(!subject.awaits_approval());
  conclude_count(subject, 13, ten_devices, 0);
  BOOST_TEST(subject.awaits_approval());
  withdraw_approval(restored);
  BOOST_TEST(!resume_job(restored));
}

BOOST_AUTO_TEST_CASE(each_looser_setting_waits_for_another_approval) {
  auto approved = guarded_job();
  BOOST_REQUIRE(is_approval_taken(approved, user_named("bob")));
  std::vector<job> edits(9, approved);
  edits[0].advance_share = 8'999;
  edits[1].per_minute = 61;
  edits[2].per_minute = 0;
  edits[3].window.reset();
  edits[4].window = read_window("22:00-05:01+08:00");
  edits[5].window = read_window("22:00-05:00Z");
  edits[6].abort_at.reset();
  edits[7].abort_at = abort_threshold{501, 1};
  edits[8].abort_at = abort_threshold{100, 11};
  for (auto& edited : edits) {
    const auto asked = safeguards_of(edited);
    BOOST_TEST(!hold_looser_settings(approved, edited, {}));
    BOOST_REQUIRE(!!hold_looser_settings(approved, edited, user_named("cy")));
    auto stored = job_from_record(to_record(edited), 0).value();
    BOOST_TEST((safeguards_of(stored) == safeguards_of(approved)));
    BOOST_TEST(!proposed_changes(stored).empty());
    BOOST_TEST(!is_approval_taken(stored, user_named("ann")));
    BOOST_TEST(!is_approval_taken(stored, user_named("cy")));
    BOOST_TEST(is_approval_taken(stored, user_named("bob")));
    BOOST_TEST((safeguards_of(stored) == asked));
  }
}

BOOST_AUTO_TEST_CASE(stricter_settings_and_the_way_back_need_no_approval) {
  auto approved = guarded_job();
  BOOST_REQUIRE(is_approval_taken(approved, user_named("bob")));
  auto strict = approved;
  strict.advance_share.reset();
  strict.per_minute = 1;
  strict.window = read_window("15:00-20:00Z");
  strict.abort_at = abort_threshold{100, 1};
  const auto asked = safeguards_of(strict);
  BOOST_REQUIRE(!!hold_looser_settings(approved, strict, {}));
  BOOST_TEST((safeguards_of(strict) == asked));
  auto back = approved;
  BOOST_REQUIRE(!!hold_looser_settings(strict, back, {}));
  BOOST_TEST((safeguards_of(back) == safeguards_of(approved)));
  BOOST_TEST(!needs_approver(back));
}

BOOST_AUTO_TEST_CASE(nobody_loosens_a_waiting_job_and_approves_it_too) {
  const auto waiting = guarded_job();
  auto by_author = waiting;
  by_author.window.reset();
  auto by_approver = by_author;
  BOOST_REQUIRE(!!hold_looser_settings(waiting, by_author, user_named("ann")));
  BOOST_TEST(!by_author.window);
  BOOST_REQUIRE(
    !!hold_looser_settings(waiting, by_approver, user_named("bob")));
  BOOST_TEST(!is_approval_taken(by_approver, user_named("bob")));
  BOOST_REQUIRE(!!reject_changes(by_approver));
  BOOST_TEST((by_approver == waiting));
}

BOOST_AUTO_TEST_CASE(a_rejection_returns_to_no_approval_from_before_a_restore) {
  auto subject = guarded_job();
  BOOST_REQUIRE(is_approval_taken(subject, user_named("bob")));
  conclude_roster(subject, {"second", 5, 1}, ten_devices, 0);
  BOOST_TEST(subject.awaits_approval());
  auto restored = job_from_record(to_record(subject), 0).value();
  BOOST_TEST((restored == subject));
  withdraw_approval(restored);
  BOOST_TEST(!reject_changes(restored));
  BOOST_REQUIRE(!!reject_changes(subject));
  BOOST_TEST(subject.approval.roster == "first");
  BOOST_TEST(!needs_approver(subject));
}

BOOST_AUTO_TEST_CASE(an_approval_of_a_number_gets_a_roster_and_keeps_its_room) {
  auto subject = counted_job("a", user_named("ann"), 11);
  BOOST_REQUIRE(is_approval_taken(subject, user_named("bob"), 15));
  begin_count(subject, 0);
  conclude_roster(subject, {"first", 12}, ten_devices, 0);
  BOOST_TEST(!needs_approver(subject));
  BOOST_TEST(subject.approval.roster == "first");
  BOOST_TEST(subject.approval.spare_devices == 3U);
}

BOOST_AUTO_TEST_CASE(a_new_or_stricter_rule_counts_a_job_again) {
  BOOST_TEST(!needs_count(job{}, std::nullopt));
  BOOST_TEST(needs_count(job{}, ten_devices));
  const auto small = counted_job("a", user_named("ann"), 8);
  BOOST_TEST(!needs_count(small, ten_devices));
  BOOST_TEST(needs_count(small, ten_devices - 1));
}

BOOST_AUTO_TEST_CASE(a_looser_rule_needs_two_persons_who_ask_for_the_same) {
  approval_rule rule;
  const auto limit_after = [&rule](device_limit wanted, const person_list& by) {
    static_cast<void>(change_approval_rule(rule, wanted, by));
    rule = approval_rule_from_record(to_record(rule));
    return rule.max_devices ? std::to_string(*rule.max_devices) : "off";
  };
  BOOST_TEST(limit_after(ten_devices, {}) == "10");
  BOOST_TEST(limit_after(std::nullopt, user_named("ann")) == "10");
  BOOST_TEST(limit_after(std::nullopt, user_named("ann")) == "10");
  BOOST_TEST(limit_after(std::nullopt, {}) == "10");
  BOOST_TEST(limit_after(2 * ten_devices, user_named("bob")) == "10");
  BOOST_TEST(limit_after(2 * ten_devices, user_named("ann")) == "20");
  BOOST_TEST(approval_rule_from_record("{").max_devices.value() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
