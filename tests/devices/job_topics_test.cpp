// The requests that devices publish on the jobs topics, and their answers.

#include "devices/execution_policy.hpp"
#include "devices/job_document.hpp"
#include "devices/job_offer.hpp"
#include "devices/job_payload.hpp"
#include "devices/job_window.hpp"
#include "devices/requests.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

#include <map>

BOOST_AUTO_TEST_SUITE(job_topics_test)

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

} // namespace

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

BOOST_FIXTURE_TEST_CASE(failures_and_timeouts_are_retried_up_to_the_limit,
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
  report("fw", "FAILED");
  ask("start-next");
  time_out_execution(executions, "fw");
  BOOST_TEST(only().number == 4U);
  report("fw", "FAILED");
  BOOST_TEST(name_of(only().status) == "FAILED");
  BOOST_TEST(only().earlier.size() == 3U);
}

BOOST_FIXTURE_TEST_CASE(a_rejection_is_final_from_cluster_version_9_on,
                        job_device) {
  plan("fw").retries = 3;
  queue("fw");
  executions.retries_rejections = true;
  report("fw", "REJECTED");
  BOOST_TEST(name_of(only().status) == "QUEUED");
  executions.retries_rejections = false;
  report("fw", "REJECTED");
  BOOST_TEST(name_of(only().status) == "REJECTED");
  BOOST_TEST(only().number == 2U);
}

BOOST_FIXTURE_TEST_CASE(a_device_knows_a_job_without_its_tenant, job_device) {
  queue("fw/north");
  BOOST_TEST(at("/execution/jobId", 1) == "fw");
  BOOST_TEST(report("fw", "SUCCEEDED") == "accepted notify notify-next");
}

BOOST_FIXTURE_TEST_CASE(a_notification_names_the_jobs_that_it_offers,
                        job_device) {
  plan("fw/north").revision = 7;
  plan("other").revision = 12;
  queue("fw/north");
  BOOST_TEST(messages.at(1).offers == "fw/north 7q ");
  ask("start-next");
  BOOST_TEST(messages.at(0).offers.empty());
  queue("other");
  const std::string_view text = messages.at(0).offers;
  BOOST_TEST(text == "fw/north 7s other 12q ");
  const auto offers = parse_offers(text);
  BOOST_TEST_REQUIRE(offers.size() == 2U);
  BOOST_TEST((offers[0].job == "fw/north" && offers[0].has_started));
  BOOST_TEST((offers[1].revision == 12U && !offers[1].has_started));
  for (std::size_t size = 0; size < text.size(); ++size)
    BOOST_TEST(parse_offers(text.substr(0, size)).size() < 2U);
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

BOOST_AUTO_TEST_SUITE_END()
