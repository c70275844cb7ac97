#include "devices/job.hpp"

#include "base/secrets.hpp"
#include "devices/catalog.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <type_traits>

namespace troupe::devices {

namespace {
namespace job_record {

namespace json = boost::json;

constexpr std::array<std::string_view, 5> state_names{
  "running", "paused", "aborted", "canceled", "completed"};
constexpr std::array<std::string_view, 5> approval_names{
  "none", "counting", "exempt", "waiting", "approved"};

// Each `fields` calls `visit(name, member)` for the stored members of a type.

template <class Visit>
void fields(job_target& target, Visit visit) {
  visit("group", target.group);
  visit("kind", target.kind);
  visit("names", target.names);
  visit("where", target.where);
}

template <class Visit>
void fields(job_safeguards& safeguards, Visit visit) {
  visit("advance_share", safeguards.advance_share);
  visit("per_minute", safeguards.per_minute);
  visit("window", safeguards.window);
  visit("abort_at", safeguards.abort_at);
}

template <class Visit>
void fields(job_proposal& proposal, Visit visit) {
  visit("proposers", proposal.proposers);
  visit("safeguards", proposal.safeguards);
  visit("stage", proposal.stage);
}

template <class Visit>
void fields(earlier_approval& earlier, Visit visit) {
  visit("roster", earlier.roster);
  visit("stage_sizes", earlier.stage_sizes);
  visit("devices", earlier.devices);
  visit("first_approvers", earlier.first_approvers);
  visit("approved_by", earlier.approved_by);
  visit("approved_at_ms", earlier.approved_at_ms);
}

template <class Visit>
void fields(job_approval& approval, Visit visit) {
  visit("requesters", approval.requesters);
  visit("requester_tenant", approval.requester_tenant);
  visit("status", approval.status);
  visit("devices", approval.devices);
  visit("exempt_devices", approval.exempt_devices);
  visit("exempt_under", approval.exempt_under);
  visit("due_to_other_jobs", approval.due_to_other_jobs);
  visit("first_approvers", approval.first_approvers);
  visit("approved_by", approval.approved_by);
  visit("approved_at_ms", approval.approved_at_ms);
  visit("roster", approval.roster);
  visit("stage_sizes", approval.stage_sizes);
  visit("spare_devices", approval.spare_devices);
  visit("added_devices", approval.added_devices);
  visit("leaves_out_others", approval.leaves_out_others);
  visit("earlier", approval.earlier);
  visit("safeguards", approval.safeguards);
  visit("proposal", approval.proposal);
}

template <class Visit>
void fields(job_stage& stage, Visit visit) {
  visit("groups", stage.groups);
  visit("share", stage.share);
}

template <class Visit>
void fields(abort_threshold& threshold, Visit visit) {
  visit("failed_share", threshold.failed_share);
  visit("min_ended", threshold.min_ended);
}

template <class Visit>
void fields(time_window& window, Visit visit) {
  visit("start_minute", window.start_minute);
  visit("end_minute", window.end_minute);
  visit("utc_offset_minutes", window.utc_offset_minutes);
}

/// The key is in hexadecimal here.
template <class Visit>
void fields(file_link& file, Visit visit) {
  visit("name", file.name);
  visit("id", file.id);
  visit("key", file.key);
}

template <class Visit>
void fields(stage_counts& counts, Visit visit) {
  visit("by_status", counts.by_status);
  visit("retries", counts.retries);
}

template <class Visit>
void fields(job& subject, Visit visit) {
  visit("id", subject.id);
  visit("tenant", subject.tenant);
  visit("description", subject.description);
  visit("target", subject.target);
  visit("document", subject.document);
  visit("sets_desired", subject.sets_desired);
  visit("stages", subject.stages);
  visit("advance_share", subject.advance_share);
  visit("per_minute", subject.per_minute);
  visit("window", subject.window);
  visit("abort_at", subject.abort_at);
  visit("timeout_s", subject.timeout_s);
  visit("retries", subject.retries);
  visit("version", subject.version);
  visit("files", subject.files);
  visit("file_url", subject.file_url);
  visit("url_lifetime_s", subject.url_lifetime_s);
  visit("approval", subject.approval);
  visit("state", subject.state);
  visit("stage", subject.stage);
  visit("reason", subject.reason);
  visit("created_at_ms", subject.created_at_ms);
  visit("ended_at_ms", subject.ended_at_ms);
  visit("must_announce", subject.must_announce);
  visit("offer_revision", subject.offer_revision);
  visit("cancels_running", subject.cancels_running);
  visit("has_alarm", subject.has_alarm);
  visit("is_deleted", subject.is_deleted);
  visit("final_counts", subject.final_counts);
}

template <class T>
constexpr bool is_scalar =
  std::is_integral_v<T> || std::is_same_v<T, std::string>;
template <class T>
concept optional_member = requires(T member) {
  member.has_value();
};
template <class T>
concept list_member = requires(T member) {
  member.begin();
};

template <class T>
json::value encode(T& member) {
  if constexpr (is_scalar<T>) {
    return json::value(member);
  } else if constexpr (std::is_enum_v<T>) {
    return json::value(name_of(member));
  } else if constexpr (optional_member<T>) {
    return member ? encode(*member) : json::value(nullptr);
  } else if constexpr (list_member<T>) {
    json::array items;
    items.reserve(member.size());
    for (auto& item : member)
      items.push_back(encode(item));
    return json::value(std::move(items));
  } else {
    json::object members;
    fields(member, [&](const char* name, auto& inner) {
      members[name] = encode(inner);
    });
    return json::value(std::move(members));
  }
}

/// A missing member keeps its default. It throws if a value has another type.
template <class T>
void decode(const json::value& value, T& member) {
  if constexpr (is_scalar<T>) {
    member = json::value_to<T>(value);
  } else if constexpr (std::is_same_v<T, job_state>) {
    member = read_job_state(value.as_string().subview()).value();
  } else if constexpr (std::is_same_v<T, approval_status>) {
    const auto index = std::find(approval_names.begin(), approval_names.end(),
                                 json::value_to<std::string>(value))
                       - approval_names.begin();
    if (index == std::ssize(approval_names))
      throw std::invalid_argument{"the status of an approval is unknown"};
    member = static_cast<approval_status>(index);
  } else if constexpr (optional_member<T>) {
    member.reset();
    if (!value.is_null())
      decode(value, member.emplace());
  } else if constexpr (list_member<T>) {
    const auto& items = value.as_array();
    if constexpr (!std::is_same_v<T, decltype(stage_counts::by_status)>)
      member.resize(items.size());
    for (std::size_t i = 0; i < items.size(); ++i)
      decode(items[i], member.at(i));
  } else {
    const auto& members = value.as_object();
    fields(member, [&](const char* name, auto& inner) {
      if (const auto* found = members.if_contains(name))
        decode(*found, inner);
    });
  }
}

} // namespace job_record
} // namespace

std::string_view name_of(job_state state) noexcept {
  return job_record::state_names[static_cast<std::size_t>(state)];
}

std::optional<job_state> read_job_state(std::string_view name) noexcept {
  for (std::size_t i = 0; i < job_record::state_names.size(); ++i)
    if (job_record::state_names[i] == name)
      return static_cast<job_state>(i);
  return std::nullopt;
}

std::string_view name_of(approval_status status) noexcept {
  return job_record::approval_names[static_cast<std::size_t>(status)];
}

std::string job_record_key(std::string_view id) {
  return std::string{job_records}.append(id);
}

std::string to_record(const job& subject) {
  auto stored = subject;
  for (auto& file : stored.files)
    file.key = base::to_hex(file.key);
  return boost::json::serialize(job_record::encode(stored));
}

std::optional<job> job_from_record(std::string_view record,
                                   std::uint64_t revision) {
  job subject;
  try {
    job_record::decode(boost::json::parse(record), subject);
    for (auto& file : subject.files)
      file.key = base::from_hex(file.key).value();
  } catch (const std::exception&) {
    return std::nullopt;
  }
  if (subject.id.empty() || subject.stage >= subject.stages.size())
    return std::nullopt;
  subject.revision = revision;
  if (subject.offer_revision == 0)
    subject.offer_revision = revision;
  return subject;
}

job_plan to_plan(const job& subject) {
  return {.id = subject.id,
          .tenant = subject.tenant,
          .revision = subject.revision,
          .state = subject.state,
          .document = subject.document,
          .window = subject.window,
          .timeout_s = subject.timeout_s,
          .retries = subject.retries,
          .files = subject.files,
          .file_url = subject.file_url,
          .url_lifetime_s = subject.url_lifetime_s,
          .sets_desired = subject.sets_desired};
}

} // namespace troupe::devices
