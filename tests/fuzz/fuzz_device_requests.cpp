// Any requests of one device: on each line a topic below its prefix, a space,
// and a payload. Every replica applies them, so none may throw.

#include "devices/execution_policy.hpp"
#include "devices/shadow.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <utility>

namespace {

using namespace troupe::devices;

constexpr std::int64_t start_ms = 1'700'000'000'000;

/// Stops the fuzzer unless the property holds.
void require(bool holds, std::string_view property) {
  if (holds)
    return;
  std::cerr << property << "\n";
  std::abort();
}

std::string_view take_until(std::string_view& rest, char end) {
  const auto part = rest.substr(0, rest.find(end));
  rest.remove_prefix(std::min(rest.size(), part.size() + 1));
  return part;
}

bool is_json_object(const std::string& text) {
  boost::json::error_code failure;
  boost::json::parse_options options;
  options.max_depth = 64;
  return boost::json::parse(text, failure, {}, options).is_object() && !failure;
}

/// @returns whether the request was accepted.
bool check_answers(const std::string& topic,
                   const std::vector<answer>& answers) {
  require(!answers.empty() && answers.front().kind <= answer_kind::rejected,
          "the first answer accepts or rejects");
  for (const auto& one : answers) {
    require(is_json_object(one.payload), "answers are JSON objects");
    require(parse_topic(answer_topic("atm", topic, one.kind)).kind
              == topic_kind::answer,
            "no client may publish on the topic of an answer");
  }
  const bool is_accepted = answers.front().kind == answer_kind::accepted;
  require(is_accepted || answers.size() == 1, "a refusal notifies nobody");
  return is_accepted;
}

class fuzzed_device {
public:
  fuzzed_device() {
    plan_.document = R"({"url":"${file:fw}"})";
    plan_.files.push_back({"fw", "1", "key"});
    plan_.timeout_s = 60;
    plan_.retries = 1;
    for (const auto* job : {"a", "b"}) {
      plan_.id = job;
      auto working = executions_for({});
      queue_execution(working, plan_, 0);
      executions_ = std::move(working.all);
    }
  }

  void request(const std::string& topic, std::string_view payload) {
    now_ms_ += 1'000;
    if (const auto parsed = parse_topic(topic); parsed.is_shadow_request())
      ask_shadow(topic, payload);
    else if (parsed.is_request())
      ask_jobs(topic, payload);
  }

private:
  shadow_result run_shadow(const std::string& topic, std::string_view payload) {
    return handle_shadow_request({.topic = parse_topic(topic),
                                  .payload = payload,
                                  .now_s = now_ms_ / 1'000,
                                  .current = shadow_ ? &*shadow_ : nullptr,
                                  .last_version = version_});
  }

  void ask_shadow(const std::string& topic, std::string_view payload) {
    auto result = run_shadow(topic, payload);
    require(check_answers(topic, result.answers)
              || (!result.updated && !result.deleted),
            "a refusal changes no shadow");
    if (result.deleted)
      shadow_.reset();
    if (!result.updated)
      return;
    shadow_ = std::move(result.updated);
    require(shadow_->version == ++version_, "an update adds 1 to the version");
    require(shadow_->state.size() <= shadow_state_bytes_max
              && is_json_object(shadow_->state)
              && is_json_object(shadow_->metadata),
            "a stored shadow is JSON within the limit");
    const auto again = run_shadow(topic, R"({"state":{}})").updated;
    require(again && again->state == shadow_->state
              && again->metadata == shadow_->metadata,
            "a stored shadow is read as it was written");
  }

  /// As a shard passes them: the open ones, and then that of `job`.
  device_executions executions_for(std::string_view job) {
    device_executions working{"atm", now_ms_, executions_,
                              [this](std::string_view) { return &plan_; }};
    auto& all = working.all;
    std::erase_if(all, [job](const execution& one) {
      return !is_open(one.status) && one.job != job;
    });
    std::stable_partition(all.begin(), all.end(), [](const execution& one) {
      return is_open(one.status);
    });
    return working;
  }

  void ask_jobs(const std::string& topic, std::string_view payload) {
    const auto parsed = parse_topic(topic);
    auto working = executions_for(parsed.subject);
    const auto before = working.all;
    require(check_answers(topic, handle_job_request(working, {parsed, payload}))
              || working.all == before,
            "a refusal changes no execution");
    require(working.all.size() == before.size(),
            "a request adds and removes no execution");
    for (const auto& after : working.all)
      for (auto& stored : executions_)
        if (stored.job == after.job && stored != after) {
          require(is_open(stored.status), "an ended execution never changes");
          require(std::pair(after.number, after.version)
                    > std::pair(stored.number, stored.version),
                  "each change has a higher version or number");
          require(after.timeout_at_ms == 0 || after.timeout_at_ms > start_ms,
                  "a timeout does not overflow");
          stored = after;
        }
  }

  std::int64_t now_ms_ = start_ms;
  std::optional<shadow> shadow_;
  std::uint64_t version_ = 0;
  job_plan plan_;
  std::vector<execution> executions_;
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  fuzzed_device atm;
  for (std::string_view rest{reinterpret_cast<const char*>(data), size};
       !rest.empty();) {
    auto line = take_until(rest, '\n');
    const auto suffix = take_until(line, ' ');
    atm.request(std::string{"$aws/things/atm/"}.append(suffix), line);
  }
  return 0;
}
