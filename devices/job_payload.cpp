#include "devices/job_payload.hpp"

#include "net/number_text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>

namespace troupe::devices {

namespace {

constexpr std::array<std::string_view, execution_status_count>
  execution_status_names{"QUEUED",   "IN_PROGRESS", "SUCCEEDED", "FAILED",
                         "REJECTED", "TIMED_OUT",   "CANCELED",  "REMOVED"};

class job_payload_reader {
public:
  job_payload_reader(const boost::json::object& fields, job_payload& payload)
    : fields_(fields),
      payload_(payload) {}

  void read(topic_kind kind) {
    read_token();
    const bool is_update = kind == topic_kind::job_update;
    if (is_update) {
      read_status();
      payload_.expected_version = read_count("expectedVersion");
      payload_.include_state = read_flag("includeJobExecutionState");
    }
    if (is_update || kind == topic_kind::jobs_start_next) {
      read_details();
      read_step_timeout();
    }
    if (is_update || kind == topic_kind::job_get) {
      payload_.execution_number = read_count("executionNumber");
      payload_.include_document = read_flag("includeJobDocument");
    }
  }

private:
  static constexpr std::size_t token_bytes_max = 64;
  static constexpr std::int64_t step_minutes_max = 10'080;

  /// Firmware for AWS IoT often sends numbers as strings.
  static std::optional<std::int64_t>
  to_integer(const boost::json::value& value) {
    if (value.is_int64())
      return value.get_int64();
    const auto* text = value.if_string();
    std::int64_t number = 0;
    if (text == nullptr || !net::read_number(text->subview(), number))
      return std::nullopt;
    return number;
  }

  const boost::json::value* find(std::string_view name) const {
    const auto* value = fields_.if_contains(name);
    return value == nullptr || value->is_null() ? nullptr : value;
  }

  void refuse(std::string_view name, std::string_view expected) {
    if (!payload_.refusal)
      payload_.refusal =
        job_refusal{"InvalidRequest",
                    std::string{name}.append(" must be ").append(expected)};
  }

  void read_token() {
    const auto* value = find("clientToken");
    if (value == nullptr)
      return;
    if (const auto* text = value->if_string();
        text != nullptr && text->size() <= token_bytes_max)
      payload_.client_token.emplace(text->data(), text->size());
    else
      refuse("clientToken", "a string of at most 64 bytes");
  }

  void read_status() {
    if (const auto* value = find("status");
        value != nullptr && value->is_string())
      payload_.status = read_execution_status(value->get_string().subview());
    if (!payload_.status || *payload_.status < execution_status::in_progress
        || *payload_.status > execution_status::rejected)
      refuse("status", "IN_PROGRESS, SUCCEEDED, FAILED or REJECTED");
  }

  std::optional<std::uint64_t> read_count(std::string_view name) {
    const auto* value = find(name);
    if (value == nullptr)
      return std::nullopt;
    if (const auto number = to_integer(*value); number && *number >= 0)
      return static_cast<std::uint64_t>(*number);
    refuse(name, "a whole number that is not negative");
    return std::nullopt;
  }

  std::optional<bool> read_flag(std::string_view name) {
    const auto* value = find(name);
    if (value == nullptr)
      return std::nullopt;
    if (value->is_bool())
      return value->get_bool();
    refuse(name, "true or false");
    return std::nullopt;
  }

  void read_details() {
    constexpr std::string_view expected =
      "an object with at most 64 strings and 4096 bytes";
    const auto* value = find("statusDetails");
    if (value == nullptr)
      return;
    const auto* entries = value->if_object();
    if (entries == nullptr || entries->size() > status_details_entries_max)
      return refuse("statusDetails", expected);
    auto& details = payload_.details.emplace();
    std::size_t bytes = 0;
    for (const auto& entry : *entries) {
      const auto* text = entry.value().if_string();
      if (text == nullptr)
        return refuse("statusDetails", expected);
      bytes += entry.key().size() + text->size();
      if (bytes > status_details_bytes_max)
        return refuse("statusDetails", expected);
      details.emplace(std::string(entry.key().data(), entry.key().size()),
                      std::string(text->data(), text->size()));
    }
  }

  void read_step_timeout() {
    const auto* value = find("stepTimeoutInMinutes");
    if (value == nullptr)
      return;
    if (const auto minutes = to_integer(*value);
        minutes && *minutes >= -1 && *minutes <= step_minutes_max)
      payload_.step_timeout_ms = std::max<std::int64_t>(*minutes, 0) * 60'000;
    else
      refuse("stepTimeoutInMinutes", "from 1 to 10080, or -1 to end the timer");
  }

  const boost::json::object& fields_;
  job_payload& payload_;
};

} // namespace

std::string_view name_of(execution_status status) noexcept {
  return execution_status_names[static_cast<std::size_t>(status)];
}

std::optional<execution_status>
read_execution_status(std::string_view name) noexcept {
  for (std::size_t i = 0; i < execution_status_count; ++i)
    if (execution_status_names[i] == name)
      return static_cast<execution_status>(i);
  return std::nullopt;
}

job_payload read_job_payload(topic_kind kind, std::string_view text) {
  job_payload payload;
  if (text.size() > job_payload_bytes_max) {
    payload.refusal =
      job_refusal{"InvalidRequest", "The payload exceeds 65536 bytes"};
    return payload;
  }
  boost::system::error_code error;
  const auto parsed =
    boost::json::parse(text.empty() ? std::string_view{"{}"} : text, error);
  if (error || !parsed.is_object())
    payload.refusal =
      job_refusal{"InvalidJson", "The payload is not a JSON object"};
  else
    job_payload_reader{parsed.get_object(), payload}.read(kind);
  return payload;
}

} // namespace troupe::devices
