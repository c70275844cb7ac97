// The windows, stages and records of jobs, and the decisions of the controller.

#include "devices/job_controller.hpp"
#include "devices/job_offer.hpp"
#include "devices/job_selection.hpp"
#include "devices/job_stall.hpp"
#include "devices/job_window.hpp"
#include "devices/row_keys.hpp"

#include <boost/test/unit_test.hpp>

#include <cstdlib>

BOOST_AUTO_TEST_SUITE(job_controller_test)

namespace {

using namespace troupe::devices;

constexpr std::int64_t minute_ms = 60'000;
constexpr std::int64_t hour_ms = 60 * minute_ms;
/// 1,728,000,000 s, which is midnight in UTC.
constexpr std::int64_t midnight_ms = hour_ms * 24 * 20'000;

job staged_job() {
  return {.id = "fw",
          .target = {.kind = "atm"},
          .stages = {job_stage{.share = 1'000}, job_stage{}},
          .advance_share = 9'000,
          .abort_at = abort_threshold{500, 20},
          .revision = 7};
}

stage_counts
counts_of(std::initializer_list<std::pair<execution_status, int>> numbers) {
  stage_counts counts;
  for (const auto& entry : numbers)
    counts.by_status.at(static_cast<std::size_t>(entry.first)) =
      static_cast<std::uint64_t>(entry.second);
  return counts;
}

/// The survey of one shard that has queued so many stages completely.
job_survey survey_of(const job& subject, std::uint16_t queued_stages,
                     std::vector<stage_counts> stages) {
  job_survey survey{subject};
  survey.add(job_progress{subject.revision, job_cursor{queued_stages}.text(),
                          std::move(stages)});
  return survey;
}

/// What the controller decides, as `STATE STAGE`, or `same`.
std::string decision(const job& subject, const job_survey& survey) {
  const auto next = next_job_state(subject, survey, midnight_ms);
  return next ? std::string{name_of(next->state)} + ' '
                  + std::to_string(next->stage)
              : "same";
}

/// The group 1 has the groups 2 and 3 below it.
std::vector<std::string> subtree_in_test(const std::string& id) {
  if (id == "1")
    return {"1", "2", "3"};
  return {id};
}

device device_in(const std::string& group, const std::string& kind = "atm") {
  return {.name = "d", .settings = {.kind = kind, .group = group}};
}

constexpr auto queued = execution_status::queued;
constexpr auto in_progress = execution_status::in_progress;
constexpr auto succeeded = execution_status::succeeded;
constexpr auto failed = execution_status::failed;

} // namespace

// ---- windows and stages ----------------------------------------------------

BOOST_AUTO_TEST_CASE(a_window_has_an_offset_and_may_pass_midnight) {
  const auto night = read_window("22:00-05:00+08:00");
  BOOST_TEST(!is_within(night, midnight_ms + 14 * hour_ms - 1));
  BOOST_TEST(is_within(night, midnight_ms + 14 * hour_ms));
  BOOST_TEST(is_within(night, midnight_ms + 21 * hour_ms - 1));
  BOOST_TEST(!is_within(night, midnight_ms + 21 * hour_ms));
  const auto evening = read_window("20:00-24:00-03:30");
  BOOST_TEST(is_within(evening, midnight_ms));
  BOOST_TEST(!is_within(evening, midnight_ms + 210 * minute_ms));
  BOOST_TEST(print_window(evening.value()) == "20:00-24:00-03:30");
  for (const auto* text :
       {"", "22:00-05:00", "22:00-22:00Z", "25:00-05:00Z", "22:60-05:00Z",
        "2:00-05:00+08:00", "22:00-05:00+15:00", "22:00-05:00+8"})
    BOOST_TEST(!read_window(text).has_value(), text);
}

BOOST_AUTO_TEST_CASE(percentages_are_cumulative_and_differ_between_jobs) {
  auto subject = staged_job();
  subject.stages[1].share = 5'000;
  auto other = subject;
  other.id = "other";
  const stage_selection tenth{subject, 0, subtree_in_test};
  const stage_selection half{subject, 1, subtree_in_test};
  const stage_selection other_tenth{other, 0, subtree_in_test};
  int in_tenth = 0;
  int in_half = 0;
  int in_both_jobs = 0;
  auto candidate = device_in("1");
  for (int i = 0; i < 10'000; ++i) {
    candidate.name = "atm-" + std::to_string(i);
    in_half += half.includes(candidate, false) ? 1 : 0;
    if (!tenth.includes(candidate, false))
      continue;
    ++in_tenth;
    in_both_jobs += other_tenth.includes(candidate, false) ? 1 : 0;
    BOOST_REQUIRE(half.includes(candidate, false));
  }
  BOOST_TEST(std::abs(in_tenth - 1'000) < 150);
  BOOST_TEST(std::abs(in_half - 5'000) < 250);
  BOOST_TEST(in_both_jobs < 200);
}

BOOST_AUTO_TEST_CASE(a_stage_selects_by_target_group_and_tenant) {
  job subject{.id = "fw", .target = {.group = "1", .kind = "atm"}};
  subject.stages.push_back({.groups = {"2", "8", "9"}});
  const stage_selection all{subject, 0, subtree_in_test};
  BOOST_TEST(all.prefixes().size() == 3U);
  BOOST_TEST(all.includes(device_in("3"), false));
  BOOST_TEST(!all.includes(device_in("9"), false));
  BOOST_TEST(!all.includes(device_in("3", "screen"), false));
  BOOST_TEST(all.includes(device_in("9", "screen"), true));
  auto disabled = device_in("3");
  disabled.settings.enabled = false;
  BOOST_TEST(!all.includes(disabled, false));
  BOOST_TEST(all.includes(disabled, true));

  const stage_selection outlet{subject, 1, subtree_in_test};
  BOOST_TEST(outlet.prefixes().size() == 1U);
  BOOST_TEST(outlet.prefixes().at(0) == row_prefix(row_kind::group_index, "2"));
  BOOST_TEST(outlet.includes(device_in("2"), false));
  BOOST_TEST(!outlet.includes(device_in("3"), true));
  subject.tenant = "north";
  BOOST_TEST(!all.includes(device_in("3"), true));
}

BOOST_AUTO_TEST_CASE(the_tree_is_walked_again_only_after_a_change) {
  job subject{.id = "fw", .target = {.group = "1"}};
  int walks = 0;
  const subtree_lookup counted = [&walks](const std::string& id) {
    ++walks;
    return subtree_in_test(id);
  };
  selection_cache cache;
  for (int step = 0; step < 10; ++step)
    BOOST_TEST(cache.find(subject, 0, 7, counted).prefixes().size() == 3U);
  BOOST_TEST(walks == 1);
  cache.find(subject, 0, 8, counted);
  BOOST_TEST(walks == 2);
  subject.target.group = "9";
  ++subject.revision;
  BOOST_TEST(
    !cache.find(subject, 0, 8, counted).includes(device_in("3"), false));
}

BOOST_AUTO_TEST_CASE(cursors_and_records_are_read_back) {
  const job_cursor cursor{3, 17, std::string("g\0 1\0x", 6)};
  BOOST_TEST((job_cursor::parse(cursor.text()) == cursor));
  BOOST_TEST((job_cursor::parse("") == job_cursor{}));

  const job subject{
    .id = "fw",
    .tenant = "north",
    .description = "a \"note\"",
    .target = {"1", "atm", {"a", "b", "c"}},
    .document = R"({"n":0.1})",
    .stages = {job_stage{.groups = {"2"}}, job_stage{.share = 50}},
    .advance_share = std::nullopt,
    .per_minute = 60,
    .window = read_window("22:00-05:00-03:00"),
    .abort_at = abort_threshold{500, 20},
    .timeout_s = 30,
    .retries = 2,
    .version = 3,
    .files = {file_link{"f", "id", std::string("\0\xff", 2)}},
    .file_url = "http://files",
    .url_lifetime_s = 9,
    .state = job_state::aborted,
    .stage = 1,
    .reason = "failures",
    .created_at_ms = 1,
    .ended_at_ms = 2,
    .must_announce = true,
    .offer_revision = 5,
    .cancels_running = true,
    .has_alarm = true,
    .is_deleted = true,
    .final_counts = std::vector<stage_counts>(2, counts_of({{failed, 4}})),
    .revision = 7};
  const auto record = to_record(subject);
  BOOST_TEST((job_from_record(record, 7) == subject));
  for (std::size_t size = 0; size < record.size(); size += 16)
    BOOST_TEST(!job_from_record(record.substr(0, size), 7).has_value());
  BOOST_TEST(!job_from_record(R"({"id":"fw","stage":1})", 7).has_value());
}

// ---- the controller --------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_stage_advances_when_enough_of_it_has_succeeded) {
  auto subject = staged_job();
  const auto with = [&](std::uint16_t queued_stages,
                        const stage_counts& first) {
    return decision(subject, survey_of(subject, queued_stages, {first}));
  };
  const auto enough = counts_of({{succeeded, 9}, {queued, 1}});
  BOOST_TEST(with(1, enough) == "running 1");
  BOOST_TEST(with(0, enough) == "same");
  BOOST_TEST(with(1, counts_of({{succeeded, 8}, {queued, 1}})) == "same");
  BOOST_TEST(
    with(1, counts_of({{succeeded, 1}, {execution_status::removed, 5}}))
    == "running 1");

  auto with_silent_shard = survey_of(subject, 1, {enough});
  with_silent_shard.add_silent_shard();
  BOOST_TEST(decision(subject, with_silent_shard) == "same");
  auto with_slow_shard = survey_of(subject, 1, {enough});
  with_slow_shard.add(job_progress{.revision = subject.revision});
  BOOST_TEST(decision(subject, with_slow_shard) == "same");

  BOOST_REQUIRE(!!pause_job(subject));
  BOOST_TEST(with(1, enough) == "same");
  BOOST_REQUIRE(!!resume_job(subject));
  subject.advance_share.reset();
  BOOST_TEST(with(1, enough) == "same");
}

BOOST_AUTO_TEST_CASE(a_pilot_stage_without_devices_waits_for_the_operator) {
  auto subject = staged_job();
  subject.stages[0].groups.emplace_back("2");
  subject =
    next_job_state(subject, survey_of(subject, 1, {}), midnight_ms).value();
  BOOST_TEST(subject.stage == 0);
  BOOST_TEST(subject.reason.starts_with("stage 1 selects no device"));
  BOOST_TEST(decision(subject, survey_of(subject, 1, {})) == "same");
  BOOST_REQUIRE(!!advance_job(subject, 0));
  BOOST_TEST(subject.reason.empty());
}

BOOST_AUTO_TEST_CASE(empty_percentages_do_not_lead_to_the_last_stage) {
  auto subject = staged_job();
  subject.stages.insert(subject.stages.begin(), job_stage{.share = 100});
  subject =
    next_job_state(subject, survey_of(subject, 1, {}), midnight_ms).value();
  BOOST_TEST(subject.stage == 1);
  BOOST_TEST(
    decision(subject, survey_of(subject, 2, {counts_of({{succeeded, 1}})}))
    == "running 2");
  subject =
    next_job_state(subject, survey_of(subject, 2, {}), midnight_ms).value();
  BOOST_TEST(subject.stage == 1);
  BOOST_TEST(subject.reason.starts_with("stage 2 selects no device"));
}

BOOST_AUTO_TEST_CASE(a_stage_that_cannot_succeed_any_more_says_so) {
  auto subject = staged_job();
  const auto with = [&](const stage_counts& first) {
    return next_job_state(subject, survey_of(subject, 1, {first}), midnight_ms);
  };
  BOOST_TEST(!with(counts_of({{queued, 9}, {failed, 1}})).has_value());
  const auto short_of_share = counts_of({{succeeded, 8}, {failed, 1}});
  subject = with(short_of_share).value();
  BOOST_TEST(subject.stage == 0);
  BOOST_TEST(subject.reason.starts_with("too many executions of stage 1"));
  BOOST_TEST(!with(short_of_share).has_value());

  subject.advance_share = 8'000;
  subject = with(short_of_share).value();
  BOOST_TEST(subject.reason.empty());
  BOOST_TEST(with(short_of_share).value().stage == 1);
}

BOOST_AUTO_TEST_CASE(a_stage_without_progress_names_the_devices_that_it_needs) {
  using std::chrono::minutes;
  constexpr auto never = job_stall::time_point::max();
  const job_stall::time_point start{minutes{60}};
  auto subject = staged_job();
  const auto with = [&](int successes, int waiting) {
    return survey_of(subject, 1,
                     {counts_of({{succeeded, successes}, {queued, waiting}})});
  };
  job_stall stall{minutes{5}};
  stall.observe(subject, with(1, 2), true, start);
  BOOST_TEST((stall.deadline() == never));
  stall.observe(subject, with(1, 2), false, start);
  stall.observe(subject, with(2, 1), false, start + minutes{1});
  stall.observe(subject, with(2, 1), false, start + minutes{2});
  BOOST_TEST((stall.deadline() == start + minutes{6}));
  stall.declare(subject, with(2, 1), {device_in("1")});
  subject =
    next_job_state(subject, with(2, 1), midnight_ms, stall.reason()).value();
  BOOST_TEST(
    subject.reason.find("stage 1 has 1 device left: d (never connected)")
    != std::string::npos);

  job_stall successor{minutes{5}};
  successor.observe(subject, with(2, 1), false, start);
  BOOST_TEST(successor.reason() == subject.reason);
  successor.observe(subject, with(3, 0), false, start);
  BOOST_TEST(successor.reason().empty());
  BOOST_TEST((successor.deadline() == never));

  subject.advance_share = 5'000;
  BOOST_TEST(next_job_state(subject, with(2, 1), midnight_ms, stall.reason())
               .value()
               .reason.empty());
}

BOOST_AUTO_TEST_CASE(only_the_offers_since_the_last_pause_hold) {
  auto subject = staged_job();
  const auto store = [&](std::uint64_t revision) {
    subject = job_from_record(to_record(subject), revision).value();
  };
  const auto holds = [&](std::uint64_t revision, bool has_started = false) {
    return !is_withdrawn({"fw", revision, has_started}, terms_of(subject),
                         midnight_ms);
  };
  store(7);
  store(8);
  BOOST_TEST(holds(7));
  BOOST_TEST(!holds(6)); // It is of a deleted job with this ID.
  BOOST_REQUIRE(!!pause_job(subject));
  store(9);
  BOOST_TEST(!holds(8));
  BOOST_TEST(holds(8, true));
  BOOST_TEST(holds(10));
  BOOST_REQUIRE(!!resume_job(subject));
  store(10);
  BOOST_TEST(!holds(8));
  BOOST_TEST(holds(10));
  subject.window = read_window("01:00-02:00Z");
  BOOST_TEST(!holds(10));
  subject.window.reset();
  BOOST_REQUIRE(!!cancel_job(subject, false, 5));
  BOOST_TEST(!holds(10));
  BOOST_TEST(holds(10, true));
  BOOST_REQUIRE(!!cancel_job(subject, true, 5));
  BOOST_TEST(!holds(10, true));
}

BOOST_AUTO_TEST_CASE(a_job_is_aborted_at_its_threshold) {
  const auto subject = staged_job();
  const auto with = [&](const stage_counts& first) {
    auto survey = survey_of(subject, 0, {first});
    survey.add_silent_shard();
    return decision(subject, survey);
  };
  BOOST_TEST(with(counts_of({{failed, 19}, {queued, 50}})) == "same");
  BOOST_TEST(with(counts_of({{failed, 1}, {succeeded, 20}})) == "same");
  for (const auto status :
       {failed, execution_status::rejected, execution_status::timed_out})
    BOOST_TEST(with(counts_of({{status, 1}, {succeeded, 19}})) == "aborted 0");
  auto broken = counts_of({{queued, 20}});
  broken.retrying = 20;
  BOOST_TEST(with(broken) == "aborted 0");
  const auto aborted =
    next_job_state(subject, survey_of(subject, 0, {broken}), 5).value();
  BOOST_TEST(aborted.reason == "20 of 20 ended executions have failed");
  BOOST_TEST(aborted.has_alarm);
  BOOST_TEST(aborted.ended_at_ms == 5);
}

BOOST_AUTO_TEST_CASE(a_job_that_completes_without_devices_says_so) {
  auto subject = staged_job();
  subject.stage = 1;
  const auto reason_with = [&](const stage_counts& first) {
    return next_job_state(subject, survey_of(subject, 2, {first}), midnight_ms)
      .value()
      .reason;
  };
  BOOST_TEST(reason_with(stage_counts{}).starts_with("no device matched"));
  BOOST_TEST(reason_with(counts_of({{succeeded, 1}})).empty());
}

BOOST_AUTO_TEST_CASE(counts_are_final_when_no_shard_can_change_them) {
  auto subject = staged_job();
  subject.stage = 1;
  const auto done = counts_of({{succeeded, 3}, {failed, 1}});
  const auto busy = counts_of({{in_progress, 1}});
  const auto bad = counts_of({{failed, 20}});
  BOOST_TEST(decision(subject, survey_of(subject, 2, {busy, done})) == "same");
  BOOST_TEST(decision(subject, survey_of(subject, 1, {done, done})) == "same");
  BOOST_TEST(decision(subject, survey_of(subject, 2, {done, done}))
             == "completed 1");
  BOOST_TEST(decision(subject, survey_of(subject, 2, {done, bad}))
             == "aborted 1");

  BOOST_REQUIRE(!!cancel_job(subject, false, 5));
  BOOST_TEST(decision(subject, survey_of(subject, 0, {busy})) == "same");
  auto with_old_plan = survey_of(subject, 0, {done});
  with_old_plan.add(job_progress{.revision = subject.revision - 1});
  BOOST_TEST(decision(subject, with_old_plan) == "same");
  const auto settled =
    next_job_state(subject, survey_of(subject, 0, {done}), 9).value();
  BOOST_TEST((settled.final_counts.value().at(0) == done));
  BOOST_TEST(settled.ended_at_ms == 5);
}

BOOST_AUTO_TEST_CASE(a_closed_window_is_remembered_and_opens_a_little_late) {
  auto subject = staged_job();
  subject.window = read_window("01:00-02:00Z");
  subject =
    next_job_state(subject, survey_of(subject, 0, {}), midnight_ms).value();
  BOOST_TEST(subject.must_announce);
  BOOST_TEST(decision(subject, survey_of(subject, 0, {})) == "same");
  BOOST_TEST(!is_rolling_out(subject, midnight_ms + hour_ms));
  BOOST_TEST(is_rolling_out(subject, midnight_ms + hour_ms + 5'000));
  BOOST_TEST(!is_rolling_out(subject, midnight_ms + 2 * hour_ms));
}

BOOST_AUTO_TEST_CASE(the_state_limits_what_operators_may_do) {
  auto subject = staged_job();
  BOOST_CHECK(!delete_job(subject));
  BOOST_CHECK(!!advance_job(subject, 0));
  BOOST_TEST(advance_job(subject, 0).error().message
             == "the job fw is in stage 2, and not in stage 1");
  BOOST_CHECK(!advance_job(subject, 1));
  subject.state = job_state::aborted;
  subject.has_alarm = true;
  BOOST_CHECK(!pause_job(subject));
  BOOST_CHECK(!resume_job(subject));
  BOOST_CHECK(!!cancel_job(subject, true, 5));
  BOOST_TEST(name_of(subject.state) == "aborted");
  BOOST_TEST(!subject.has_alarm);
  subject.state = job_state::completed;
  BOOST_CHECK(!cancel_job(subject, false, 5));
  BOOST_CHECK(!!delete_job(subject));
}

BOOST_AUTO_TEST_SUITE_END()
