#include "shard/devices/execution_handler.hpp"

#include "base/replayed_features.hpp"
#include "devices/desired_job.hpp"
#include "devices/scoped_name.hpp"
#include "devices/timeline_events.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

bool has_open_job(const devices::device& subject, std::string_view job) {
  const auto& all = subject.open_jobs;
  return std::find(all.begin(), all.end(), job) != all.end();
}

std::string classic_update_topic(std::string_view device) {
  return devices::shadow_topic(device, {}, devices::topic_kind::shadow_update);
}

} // namespace

std::string_view
execution_handler::job_of(const devices::device_topic& topic) noexcept {
  return devices::is_identifier(topic.subject) ? topic.subject
                                               : std::string_view{};
}

void execution_handler::want(std::string_view device, std::string_view job,
                             row_wants& to) {
  const auto want_execution = [&](std::string_view id) {
    executions_.want(device, id, to);
    executions_.want_job(id, to);
  };
  publisher_.want_notifications(device, to);
  if (!job.empty())
    want_execution(job);
  const auto subject = table_.want_and_peek(device, to);
  if (!subject)
    return;
  for (const auto& id : subject->open_jobs)
    want_execution(id);
  if (!job.empty() && !subject->settings.tenant.empty())
    want_execution(devices::scoped_name(job, subject->settings.tenant));
}

void execution_handler::want_desired(std::string_view device, row_wants& to) {
  publisher_.want_answers(classic_update_topic(device), to);
  shadows_.want({devices::topic_kind::shadow_update, device}, to);
}

void execution_handler::want_canceled(const devices::device& subject,
                                      row_wants& to) {
  bool has_canceled = false;
  for (const auto& job : subject.open_jobs)
    has_canceled = executions_.want_cancellation(job, to) || has_canceled;
  if (has_canceled)
    want(subject.name, {}, to);
}

void execution_handler::end_canceled(devices::device& subject, time_point now) {
  const auto cancellation_of = [this](std::string_view job) {
    return executions_.cancellation_of(job);
  };
  if (std::ranges::all_of(subject.open_jobs, [&](const std::string& job) {
        return cancellation_of(job).queued_at_ms == 0;
      }))
    return;
  const auto notifications =
    rewrite(subject, {}, now, [&](devices::device_executions& working) {
      return devices::end_canceled_executions(working, cancellation_of);
    });
  publisher_.publish(subject, {}, notifications, now);
}

void execution_handler::follow_gateway(devices::device& subject,
                                       time_point now) {
  end_canceled(subject, now);
  for (const auto& job : subject.open_jobs)
    executions_.add_to_eager_roster(job, subject.name);
}

std::optional<devices::execution>
execution_handler::find_ended(const devices::device& subject,
                              std::string_view job) const {
  if (job.empty())
    return std::nullopt;
  for (const auto& id : subject.open_jobs)
    if (devices::plain_name(id) == job)
      return std::nullopt;
  // The scoped row was not wanted if this entry has given the device its
  // tenant. The device then has a new `id`, which no row on the disk has.
  for (const auto& id :
       {devices::scoped_name(job, subject.settings.tenant), std::string{job}})
    if (executions_.knows(subject.name, id))
      if (auto ended = executions_.find(subject.name, id);
          ended && ended->device_id == subject.id)
        return ended;
  return std::nullopt;
}

std::vector<devices::answer> execution_handler::decide(devices::device& subject,
                                                       std::string_view job,
                                                       time_point now,
                                                       const decision& policy) {
  end_canceled(subject, now);
  return rewrite(subject, job, now, policy);
}

std::vector<devices::answer>
execution_handler::rewrite(devices::device& subject, std::string_view job,
                           time_point now, const decision& policy) {
  std::vector<devices::execution> before;
  before.reserve(subject.open_jobs.size() + 1);
  for (const auto& id : subject.open_jobs)
    if (auto open = executions_.find(subject.name, id))
      before.push_back(std::move(*open));
  if (auto ended = find_ended(subject, job))
    before.push_back(std::move(*ended));

  devices::device_executions working{
    subject.name, rows_.wall_ms(now), before,
    [this](std::string_view id) { return executions_.plan_of(id); }};
  working.retries_rejections = !context_.has(base::features::final_rejections);
  auto answers = policy(working);

  std::vector<std::string> open_jobs;
  const auto events_before = subject.timeline;
  for (auto& after : working.all) {
    const auto known =
      std::find_if(before.begin(), before.end(),
                   [&](const auto& one) { return one.job == after.job; });
    after.device = subject.name;
    after.device_id = subject.id;
    const auto* earlier = known == before.end() ? nullptr : &*known;
    if (earlier == nullptr || *earlier != after) {
      executions_.store(earlier, after);
      if (after.status == devices::execution_status::queued
          && (after.number > 1 || !subject.settings.gateway.empty()))
        executions_.add_to_eager_roster(after.job, subject.name);
      for (auto& event : devices::events_of_execution(earlier, after))
        timeline_.add(subject, std::move(event), now);
    }
    if (devices::is_open(after.status))
      open_jobs.push_back(after.job);
  }
  if (open_jobs != subject.open_jobs || subject.timeline != events_before) {
    subject.open_jobs = std::move(open_jobs);
    table_.save(subject);
  }
  return answers;
}

void execution_handler::notify(devices::device& subject, time_point now,
                               const decision& policy) {
  const auto notifications = decide(subject, {}, now, policy);
  publisher_.publish(subject, {}, notifications, now);
}

std::vector<devices::answer>
execution_handler::handle(devices::device* subject,
                          const devices::job_request& request, time_point now) {
  const auto policy = [&request](devices::device_executions& working) {
    return devices::handle_job_request(working, request);
  };
  if (subject != nullptr)
    return decide(*subject, job_of(request.topic), now, policy);
  devices::device_executions none{
    request.topic.device,
    rows_.wall_ms(now),
    {},
    [](std::string_view) -> const devices::job_plan* { return nullptr; }};
  return policy(none);
}

devices::reply execution_handler::apply(const devices::queue_executions& change,
                                        time_point now) {
  const auto* plan = executions_.plan_of(change.job);
  if (plan == nullptr || plan->state != devices::job_state::running
      || plan->sets_desired != change.sets_desired
      || change.stage >= devices::queue_executions::stages_max
      || !executions_.move_cursor(change.job, change.expected_cursor,
                                  change.next_cursor))
    return {{devices::outcome::conflict}};
  devices::reply reply{{devices::outcome::done}};
  for (const auto& name : change.names) {
    auto subject = table_.find(name);
    if (!subject
        || (!plan->tenant.empty() && subject->settings.tenant != plan->tenant)
        || (executions_.find(name, change.job)
            && holds(rule::executions_are_queued_once)))
      continue;
    if (plan->sets_desired)
      set_desired(*subject, *plan, change.stage, now);
    else
      notify(*subject, now, [&](devices::device_executions& working) {
        return devices::queue_execution(working, *plan, change.stage);
      });
    ++reply.changed;
  }
  return reply;
}

void execution_handler::set_desired(devices::device& subject,
                                    const devices::job_plan& plan,
                                    std::uint16_t stage, time_point now) {
  const auto result = shadows_.handle(
    &subject, {devices::topic_kind::shadow_update, subject.name},
    devices::desired_request(plan.document), false, now);
  if (result.updated)
    publisher_.publish(subject, classic_update_topic(subject.name),
                       result.answers, now);
  decide(subject, {}, now, [&](devices::device_executions& working) {
    devices::start_desired_execution(working, plan, stage, result);
    return std::vector<devices::answer>{};
  });
}

void execution_handler::follow_shadow(devices::device& subject,
                                      const devices::device_topic& topic,
                                      const devices::shadow_result& result,
                                      time_point now) {
  const auto sets_desired = [this](const std::string& job) {
    const auto* plan = executions_.plan_of(job);
    return plan != nullptr && plan->sets_desired;
  };
  const auto& jobs = subject.open_jobs;
  if (!topic.subject.empty() || (!result.updated && !result.deleted)
      || std::none_of(jobs.begin(), jobs.end(), sets_desired))
    return;
  decide(subject, {}, now, [&result](devices::device_executions& working) {
    devices::settle_desired_executions(
      working, result.updated ? &*result.updated : nullptr);
    return std::vector<devices::answer>{};
  });
}

devices::reply
execution_handler::apply(const devices::update_executions& change,
                         time_point now) {
  devices::reply reply{{devices::outcome::done}};
  for (const auto& name : change.names)
    if (update(change, name, now))
      ++reply.changed;
  return reply;
}

bool execution_handler::update(const devices::update_executions& change,
                               const std::string& name, time_point now) {
  using devices::execution_action;
  const auto before = executions_.find(name, change.job);
  if (auto subject = table_.find(name);
      subject && has_open_job(*subject, change.job))
    notify(*subject, now, [&change](devices::device_executions& working) {
      return change.action == execution_action::announce
               ? devices::announce_execution(working, change.job)
               : devices::cancel_execution(
                   working, change.job,
                   change.action != execution_action::cancel_queued);
    });
  const auto after = executions_.find(name, change.job);
  if (!after || change.action != execution_action::erase)
    return after != before;
  executions_.erase(*after);
  return true;
}

void execution_handler::time_passed(const timer_key& due, time_point now) {
  const auto name = execution_of(due);
  auto subject = table_.find(name.device);
  const auto execution = executions_.find(name.device, name.job);
  if (!subject || !execution
      || execution->timer_at_ms != rows_.stored_ms(due.due))
    return;
  notify(*subject, now, [&](devices::device_executions& working) {
    // The wall clock's offset may have shrunk since the timer was set.
    working.now_ms = std::max(working.now_ms, execution->timeout_at_ms);
    return devices::time_out_execution(working, name.job);
  });
}

void execution_handler::remove_all(devices::device& subject, time_point now) {
  for (const auto& job : std::exchange(subject.open_jobs, {}))
    if (const auto before = executions_.find(subject.name, job)) {
      auto after = *before;
      devices::derive_status(after, executions_.cancellation_of(job));
      if (after == *before) {
        after.status = devices::execution_status::removed;
        after.updated_at_ms = rows_.wall_ms(now);
        after.timeout_at_ms = 0;
        ++after.version;
      }
      executions_.store(&*before, after);
    }
}

} // namespace troupe::shard
