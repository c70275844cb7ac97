#include "devices/job_messages.hpp"

#include "devices/job_document.hpp"
#include "devices/job_offer.hpp"
#include "devices/scoped_name.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::devices {

namespace {

constexpr std::size_t notified_summaries_max = 10;

/// Appends a member to the text of a JSON object. Messages are joined as text,
/// so that a job's document is neither parsed nor changed.
void add_json_member(std::string& object, std::string_view name,
                     std::string_view value) {
  object.pop_back();
  if (object.size() > 1)
    object += ',';
  object.append(1, '"').append(name).append("\":").append(value).append(1, '}');
}

boost::json::object execution_summary(const execution& subject) {
  boost::json::object fields;
  fields["jobId"] = plain_name(subject.job);
  fields["queuedAt"] = subject.queued_at_ms / 1'000;
  if (subject.started_at_ms != 0)
    fields["startedAt"] = subject.started_at_ms / 1'000;
  fields["lastUpdatedAt"] = subject.updated_at_ms / 1'000;
  fields["executionNumber"] = subject.number;
  fields["versionNumber"] = subject.version;
  return fields;
}

boost::json::array execution_summaries(const pending_executions& pending,
                                       execution_status status,
                                       std::size_t limit) {
  boost::json::array summaries;
  for (std::size_t i = 0; i < std::min(limit, pending.size()); ++i)
    if (pending[i]->status == status)
      summaries.emplace_back(execution_summary(*pending[i]));
  return summaries;
}

/// Adds the fields of an `executionState` to `fields`, and returns their text.
std::string with_execution_state(boost::json::object fields,
                                 const execution& subject) {
  fields["status"] = name_of(subject.status);
  auto& details = fields["statusDetails"].emplace_object();
  for (const auto& entry : subject.details)
    details[entry.first] = entry.second;
  fields["versionNumber"] = subject.version;
  return boost::json::serialize(fields);
}

} // namespace

answer job_messages::rejected(const job_refusal& refusal,
                              const execution* state) const {
  boost::json::object fields;
  fields["code"] = refusal.code;
  fields["message"] = refusal.message;
  auto object = boost::json::serialize(fields);
  if (state != nullptr)
    add_json_member(object, "executionState", with_execution_state({}, *state));
  return finish(answer_kind::rejected, std::move(object));
}

answer job_messages::listed(const pending_executions& pending) const {
  boost::json::object fields;
  fields["inProgressJobs"] =
    execution_summaries(pending, execution_status::in_progress, pending.size());
  fields["queuedJobs"] =
    execution_summaries(pending, execution_status::queued, pending.size());
  return finish(answer_kind::accepted, boost::json::serialize(fields));
}

answer job_messages::described(const execution* subject,
                               bool with_document) const {
  std::string object = "{}";
  if (subject != nullptr) {
    auto fields = execution_summary(*subject);
    fields["thingName"] = executions_.device;
    auto inner = with_execution_state(std::move(fields), *subject);
    if (with_document)
      add_document(inner, *subject);
    add_json_member(object, "execution", inner);
  }
  return finish(answer_kind::accepted, std::move(object));
}

answer job_messages::updated(const execution& subject, bool with_state,
                             bool with_document) const {
  std::string object = "{}";
  if (with_state)
    add_json_member(object, "executionState",
                    with_execution_state({}, subject));
  if (with_document)
    add_document(object, subject);
  return finish(answer_kind::accepted, std::move(object));
}

answer job_messages::notify(const pending_executions& pending) const {
  boost::json::object fields;
  auto& lists = fields["jobs"].emplace_object();
  for (const auto status :
       {execution_status::in_progress, execution_status::queued})
    if (auto summaries =
          execution_summaries(pending, status, notified_summaries_max);
        !summaries.empty())
      lists[name_of(status)] = std::move(summaries);
  auto message = finish(answer_kind::notify, boost::json::serialize(fields));
  message.offers = offers_of(pending, notified_summaries_max);
  return message;
}

answer job_messages::notify_next(const pending_executions& pending) const {
  auto message = described(pending.empty() ? nullptr : pending.front(), true);
  message.kind = answer_kind::notify_next;
  message.offers = offers_of(pending, 1);
  return message;
}

std::string job_messages::offers_of(const pending_executions& pending,
                                    std::size_t limit) const {
  std::string text;
  for (std::size_t i = 0; i < std::min(limit, pending.size()); ++i)
    if (const auto* plan = executions_.plan_of(pending[i]->job))
      append_offer(text, {plan->id, plan->revision,
                          pending[i]->status == execution_status::in_progress});
  return text;
}

answer job_messages::finish(answer_kind kind, std::string object) const {
  add_json_member(object, "timestamp",
                  std::to_string(executions_.now_ms / 1'000));
  if (client_token_)
    add_json_member(object, "clientToken",
                    boost::json::serialize(boost::json::value(*client_token_)));
  return {kind, std::move(object)};
}

void job_messages::add_document(std::string& object,
                                const execution& subject) const {
  if (const auto* plan = executions_.plan_of(subject.job))
    add_json_member(
      object, "jobDocument",
      document_for(*plan, executions_.device, executions_.now_ms));
}

} // namespace troupe::devices
