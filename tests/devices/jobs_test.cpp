// The plain logic of jobs: requests of devices, stages, windows and decisions.

#include "devices/execution_policy.hpp"
#include "devices/job_controller.hpp"
#include "devices/job_document.hpp"
#include "devices/job_payload.hpp"
#include "devices/job_selection.hpp"
#include "devices/job_window.hpp"
#include "devices/row_keys.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

#include <cstdlib>
#include <map>

BOOST_AUTO_TEST_SUITE(jobs_test)

namespace {

using namespace troupe::devices;
namespace json = boost::json;

constexpr std::int64_t minute_ms = 60'000;
constexpr std::int64_t hour_ms = 60 * minute_ms;
/// 1,728,000,000 s, which is midnight in UTC.
constexpr std::int64_t midnight_ms = hour_ms * 24 * 20'000;

/// The executions of the device `atm-1`, as a shard would keep them.
struct job_device {
  job_device() {
    executions.device = "atm-1";
    executions.now_ms = midnight_ms;
    executions.plan_of = [this](std::string_view id) -> const job_plan* {
      const auto found = plans.find(id);
      return found == plans.end() ? nullptr : &found->second;
    };
  }
  job_device(const job_device&) = delete;
  job_device& operator=(const job_device&) = delete;

  job_plan& plan(const std::string& id) {
    return plans.try_emplace(id, job_plan{.id = id, .document = R"({"n":0.1})"})
      .first->second;
  }
  /// Keeps the messages, and returns the last levels of their topics.
  std::string take(std::vector<answer> sent) {
    messages = std::move(sent);
    std::string names;
    for (const auto& message : messages) {
      const auto topic = answer_topic("atm-1", "", message.kind);
      names += (names.empty() ? "" : " ") + topic.substr(topic.rfind('/') + 1);
    }
    return names;
  }
  std::string queue(const std::string& id) {
    return take(queue_execution(executions, plan(id), 0));
  }
  std::string ask(const std::string& suffix, std::string_view payload = "") {
    const auto topic = "$aws/things/atm-1/jobs/" + suffix;
    return take(handle_job_request(
      executions, {parse_topic(topic), payload, is_throttled, exists}));
  }
  std::string report(const std::string& id, const std::string& status) {
    return ask(id + "/update", R"({"status":")" + status + R"("})");
  }
  /// Returns the code of a refusal, which must change nothing.
  std::string refusal(const std::string& suffix, std::string_view payload) {
    const auto before = executions.all;
    BOOST_TEST(ask(suffix, payload) == "rejected");
    BOOST_TEST((executions.all == before));
    BOOST_TEST(!at("/message").empty());
    return at("/code");
  }
  /// The value at a JSON pointer in one of the last messages; empty: none.
  std::string at(std::string_view pointer, std::size_t message = 0) const {
    const auto document = json::parse(messages.at(message).payload);
    boost::system::error_code error;
    const auto* value = document.find_pointer(pointer, error);
    if (value == nullptr)
      return {};
    return value->is_string() ? json::value_to<std::string>(*value)
                              : json::serialize(*value);
  }
  const execution& only() const { return executions.all.at(0); }

  std::map<std::string, job_plan, std::less<>> plans;
  device_executions executions;
  std::vector<answer> messages;
  bool is_throttled = false;
  bool exists = true;
};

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

// ---- requests --------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(an_execution_is_notified_started_and_ended,
                        job_device) {
  BOOST_TEST(queue("fw") == "notify notify-next");
  BOOST_TEST(at("/jobs")
             == R"({"QUEUED":[{"jobId":"fw","queuedAt":1728000000,)"
                R"("lastUpdatedAt":1728000000,"executionNumber":1,)"
                R"("versionNumber":1}]})");
  BOOST_TEST(at("/execution/thingName", 1) == "atm-1");
  BOOST_TEST(messages[1].payload.find(R"("jobDocument":{"n":0.1})")
             != std::string::npos);

  executions.now_ms += 5'000;
  BOOST_TEST(
    ask("start-next", R"({"clientToken":"a\"b","statusDetails":{"s":"1"}})")
    == "accepted");
  BOOST_TEST(at("/clientToken") == "a\"b");
  BOOST_TEST(at("/timestamp") == "1728000005");
  BOOST_TEST(at("/execution/status") == "IN_PROGRESS");
  BOOST_TEST(at("/execution/startedAt") == "1728000005");
  BOOST_TEST(at("/execution/versionNumber") == "2");

  const auto started = only();
  BOOST_TEST(ask("start-next", R"({"statusDetails":{"s":"2"}})") == "accepted");
  BOOST_TEST((only() == started));
  BOOST_TEST(report("fw", "IN_PROGRESS") == "accepted");
  BOOST_TEST(at("") == R"({"timestamp":1728000005})");

  BOOST_TEST(ask("fw/update", R"({"status":"SUCCEEDED","expectedVersion":"3",)"
                              R"("includeJobExecutionState":true,)"
                              R"("includeJobDocument":true})")
             == "accepted notify notify-next");
  BOOST_TEST(
    at("/executionState")
    == R"({"status":"SUCCEEDED","statusDetails":{"s":"1"},"versionNumber":4})");
  BOOST_TEST(!at("/jobDocument/n").empty());
  BOOST_TEST(at("/jobs", 1) == "{}");
  BOOST_TEST(at("", 2) == R"({"timestamp":1728000005})");
}

BOOST_FIXTURE_TEST_CASE(the_next_is_the_oldest_in_progress_or_queued,
                        job_device) {
  BOOST_TEST(ask("$next/get") == "accepted");
  BOOST_TEST(at("/execution").empty());
  BOOST_TEST(ask("start-next") == "accepted");
  BOOST_TEST(at("/execution").empty());
  queue("first");
  BOOST_TEST(queue("second") == "notify");
  ask("$next/get", R"({"includeJobDocument":false})");
  BOOST_TEST(at("/execution/jobId") == "first");
  BOOST_TEST(at("/execution/jobDocument").empty());

  BOOST_TEST(report("second", "IN_PROGRESS") == "accepted notify-next");
  BOOST_TEST(at("/execution/jobId", 1) == "second");
  ask("get");
  BOOST_TEST(at("/inProgressJobs/0/jobId") == "second");
  BOOST_TEST(at("/queuedJobs/0/jobId") == "first");
  BOOST_TEST(report("first", "REJECTED") == "accepted notify");
  ask("first/get");
  BOOST_TEST(at("/execution/status") == "REJECTED");
  BOOST_TEST(!at("/execution/jobDocument").empty());
}

BOOST_FIXTURE_TEST_CASE(a_notification_has_at_most_ten_summaries, job_device) {
  for (int i = 0; i < 11; ++i)
    queue("j" + std::to_string(i));
  report("j10", "IN_PROGRESS");
  queue("last");
  BOOST_TEST(at("/jobs/IN_PROGRESS/0/jobId") == "j10");
  BOOST_TEST(at("/jobs/QUEUED/8/jobId") == "j8");
  BOOST_TEST(at("/jobs/QUEUED/9").empty());
  ask("get");
  BOOST_TEST(at("/queuedJobs/10/jobId") == "last");
}

BOOST_FIXTURE_TEST_CASE(a_refusal_has_its_code_and_changes_nothing,
                        job_device) {
  queue("fw");
  BOOST_TEST(refusal("fw/delete", "{}") == "InvalidTopic");
  BOOST_TEST(refusal("$next/update", "{}") == "InvalidTopic");
  for (const auto* payload : {"{", "[]", "{\"a\":\"\xff\"}"})
    BOOST_TEST(refusal("get", payload) == "InvalidJson");
  for (const auto* payload :
       {"", R"({"status":"QUEUED"})", R"({"status":"TIMED_OUT"})",
        R"({"status":1})", R"({"status":"FAILED","statusDetails":{"a":1}})",
        R"({"status":"FAILED","expectedVersion":1.5})",
        R"({"status":"FAILED","stepTimeoutInMinutes":10081})",
        R"({"status":"FAILED","includeJobDocument":"yes"})"})
    BOOST_TEST(refusal("fw/update", payload) == "InvalidRequest", payload);
  const auto with_text = [](const char* start, std::size_t bytes,
                            const char* end) {
    return start + std::string(bytes, 'x') + end;
  };
  for (const auto& payload :
       {with_text(R"({"clientToken":")", 65, R"("})"),
        with_text(R"({"statusDetails":{"a":")", 4'096, R"("}})"),
        with_text(R"({"a":")", job_payload_bytes_max, R"("})")})
    BOOST_TEST(refusal("start-next", payload) == "InvalidRequest");
  BOOST_TEST(refusal("other/get", "") == "ResourceNotFound");
  BOOST_TEST(refusal("fw/get", R"({"executionNumber":2})")
             == "ResourceNotFound");
  BOOST_TEST(refusal("fw/update", R"({"status":"FAILED","expectedVersion":2})")
             == "VersionMismatch");
  BOOST_TEST(at("/executionState/versionNumber") == "1");
  report("fw", "FAILED");
  BOOST_TEST(refusal("fw/update", R"({"status":"SUCCEEDED"})")
             == "InvalidStateTransition");
  BOOST_TEST(at("/executionState/status") == "FAILED");
}

BOOST_FIXTURE_TEST_CASE(every_refusal_repeats_the_client_token, job_device) {
  const auto code = [&](const std::string& suffix) {
    auto found = refusal(suffix, R"({"clientToken":"t","status":null})");
    BOOST_TEST(at("/clientToken") == "t");
    return found;
  };
  BOOST_TEST(code("fw/update") == "InvalidRequest");
  BOOST_TEST(code("unknown") == "InvalidTopic");
  exists = false;
  BOOST_TEST(code("get") == "ResourceNotFound");
  is_throttled = true;
  BOOST_TEST(code("get") == "RequestThrottled");
}

BOOST_FIXTURE_TEST_CASE(a_step_timeout_cannot_extend_that_of_the_job,
                        job_device) {
  plan("fw").timeout_s = 600;
  queue("fw");
  BOOST_TEST(only().timeout_at_ms == 0);
  // A report comes each minute, and the deadlines count from the first.
  for (const auto& [step, deadline] :
       {std::pair{"null", 10}, std::pair{"3", 4}, std::pair{"null", 4},
        std::pair{"-1", 10}, std::pair{"60", 10}}) {
    ask("fw/update", R"({"status":"IN_PROGRESS","stepTimeoutInMinutes":)"
                       + std::string{step} + '}');
    const auto expected_ms = midnight_ms + deadline * minute_ms;
    BOOST_TEST(only().timeout_at_ms == expected_ms);
    executions.now_ms += minute_ms;
  }
  BOOST_TEST(take(time_out_execution(executions, "fw"))
             == "notify notify-next");
  BOOST_TEST(name_of(only().status) == "TIMED_OUT");
  BOOST_TEST(only().timeout_at_ms == 0);
  BOOST_TEST(take(time_out_execution(executions, "fw")).empty());
}

BOOST_FIXTURE_TEST_CASE(each_kind_of_failure_is_retried_up_to_the_limit,
                        job_device) {
  plan("fw").retries = 3;
  queue("fw");
  BOOST_TEST(ask("fw/update", R"({"status":"FAILED","statusDetails":{"e":"1"},)"
                              R"("includeJobExecutionState":true})")
             == "accepted notify notify-next");
  BOOST_TEST(at("/executionState/status") == "FAILED");
  BOOST_TEST(at("/execution/status", 2) == "QUEUED");
  BOOST_TEST(at("/execution/executionNumber", 2) == "2");
  BOOST_TEST(at("/execution/versionNumber", 2) == "1");
  BOOST_TEST(at("/execution/statusDetails", 2) == "{}");
  BOOST_TEST(only().earlier.at(0).details.at("e") == "1");
  // A repeated report must not end the retry.
  BOOST_TEST(refusal("fw/update", R"({"status":"FAILED","executionNumber":1})")
             == "ResourceNotFound");
  report("fw", "REJECTED");
  ask("start-next");
  time_out_execution(executions, "fw");
  BOOST_TEST(only().number == 4U);
  report("fw", "FAILED");
  BOOST_TEST(name_of(only().status) == "FAILED");
  BOOST_TEST(only().earlier.size() == 3U);
}

BOOST_FIXTURE_TEST_CASE(a_retry_waits_behind_older_jobs, job_device) {
  plan("fw").retries = 1;
  queue("fw");
  queue("other");
  report("fw", "FAILED");
  BOOST_TEST(at("/execution/jobId", 2) == "other");
}

BOOST_FIXTURE_TEST_CASE(an_aborted_job_lets_work_end_and_retries_nothing,
                        job_device) {
  plan("fw").retries = 1;
  queue("fw");
  ask("start-next");
  plan("fw").state = job_state::aborted;
  BOOST_TEST(take(cancel_execution(executions, "fw", false)).empty());
  BOOST_TEST(report("fw", "IN_PROGRESS") == "accepted");
  BOOST_TEST(report("fw", "FAILED") == "accepted notify notify-next");
  BOOST_TEST(name_of(only().status) == "FAILED");
}

BOOST_FIXTURE_TEST_CASE(a_cancellation_is_notified, job_device) {
  queue("waiting");
  plan("waiting").state = job_state::canceled;
  BOOST_TEST(take(cancel_execution(executions, "waiting", false))
             == "notify notify-next");
  BOOST_TEST(name_of(only().status) == "CANCELED");
  BOOST_TEST(take(cancel_execution(executions, "waiting", true)).empty());
  queue("running");
  ask("start-next", R"({"stepTimeoutInMinutes":1})");
  BOOST_TEST(executions.all.at(1).timeout_at_ms == midnight_ms + minute_ms);
  BOOST_TEST(take(cancel_execution(executions, "running", true))
             == "notify notify-next");
  BOOST_TEST(executions.all.at(1).timeout_at_ms == 0);
}

BOOST_FIXTURE_TEST_CASE(nothing_starts_outside_the_window_or_in_a_pause,
                        job_device) {
  plan("fw").window = read_window("01:00-02:00Z");
  BOOST_TEST(queue("fw").empty());
  const auto check_hidden = [&] {
    ask("start-next");
    BOOST_TEST(at("/execution").empty());
    ask("get");
    BOOST_TEST(at("/queuedJobs") == "[]");
    BOOST_TEST(refusal("fw/update", R"({"status":"IN_PROGRESS"})")
               == "InvalidStateTransition");
    BOOST_TEST(take(announce_execution(executions, "fw")).empty());
  };
  check_hidden();
  executions.now_ms += hour_ms;
  plan("fw").state = job_state::paused;
  check_hidden();
  plan("fw").state = job_state::running;
  BOOST_TEST(take(announce_execution(executions, "fw"))
             == "notify notify-next");
  ask("start-next");
  executions.now_ms += hour_ms;
  ask("$next/get");
  BOOST_TEST(at("/execution/status") == "IN_PROGRESS");
  BOOST_TEST(report("fw", "SUCCEEDED") == "accepted notify notify-next");
}

BOOST_FIXTURE_TEST_CASE(each_answer_signs_the_urls_anew, job_device) {
  const file_link file{"atm-2.4", "id", "key"};
  auto& subject = plan("fw");
  subject.document = R"({"a":"${file:atm-2.4}","b":"<${file:atm-2.4}>"})";
  subject.files.push_back(file);
  subject.file_url = "http://files";
  queue("fw");
  for (int i = 0; i < 2; ++i) {
    executions.now_ms += minute_ms;
    ask("fw/get");
    const auto url = signed_url("http://files", file, "atm-1",
                                executions.now_ms / 1'000 + 3'600);
    BOOST_TEST(at("/execution/jobDocument/a") == url);
    BOOST_TEST(at("/execution/jobDocument/b") == '<' + url + '>');
  }
  BOOST_TEST(referenced_files(R"({"a":"${file:x"})").at(0) == "x\"");
}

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
  BOOST_TEST(with(1, counts_of({{succeeded, 8}, {failed, 1}})) == "same");
  BOOST_TEST(
    with(1, counts_of({{succeeded, 1}, {execution_status::removed, 5}}))
    == "running 1");
  BOOST_TEST(with(1, stage_counts{}) == "running 1");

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
  BOOST_TEST(
    subject.reason.starts_with("the groups of stage 1 have no device"));
  BOOST_TEST(decision(subject, survey_of(subject, 1, {})) == "same");
  BOOST_REQUIRE(!!advance_job(subject, 0));
  BOOST_TEST(subject.reason.empty());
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
