#include "devices/job_stall.hpp"

namespace troupe::devices {

namespace {

constexpr std::string_view stall_reason_start = "no execution makes progress";

std::string_view awaited_presence(const device& subject) {
  if (!subject.settings.enabled)
    return "disabled";
  if (subject.presence.status == presence_status::never)
    return "never connected";
  if (subject.presence.status == presence_status::online)
    return "online";
  return subject.presence.missing ? "missing" : "offline";
}

} // namespace

void job_stall::observe(const job& subject, const job_survey& survey,
                        bool is_hidden, time_point now) {
  if (!survey.is_current())
    return;
  const stage_counts& counts = survey.totals();
  if (!counts_) {
    if (subject.reason.starts_with(stall_reason_start))
      reason_ = subject.reason;
  } else if (*counts_ != counts || stage_ != subject.stage) {
    reason_.clear();
    deadline_ = time_point::max();
  }
  counts_ = counts;
  stage_ = subject.stage;
  if (is_hidden || !reason_.empty() || awaited_devices(subject, survey) == 0)
    deadline_ = time_point::max();
  else if (deadline_ == time_point::max())
    deadline_ = now + timeout_;
}

void job_stall::declare(const job& subject, const job_survey& survey,
                        const std::vector<device>& examples) {
  const auto count = awaited_devices(subject, survey);
  deadline_ = time_point::max();
  reason_ = std::string{stall_reason_start} + ", and "
            + (subject.is_in_last_stage()
                 ? std::string{"the job"}
                 : "stage " + std::to_string(subject.stage + 1))
            + " has " + std::to_string(count)
            + (count == 1 ? " device" : " devices") + " left";
  std::string_view separator = examples.size() < count ? ", such as " : ": ";
  for (const auto& example : examples) {
    reason_.append(separator).append(example.name).append(" (");
    reason_.append(awaited_presence(example)).append(1, ')');
    separator = ", ";
  }
  reason_ += subject.is_in_last_stage()
               ? "; repair or delete such devices, or cancel the job"
               : "; repair or delete such devices, lower advance_percent, or "
                 "advance the job";
}

} // namespace troupe::devices
