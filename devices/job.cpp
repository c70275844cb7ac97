#include "devices/job.hpp"

#include "base/secrets.hpp"
#include "devices/catalog.hpp"

#include <boost/describe/class.hpp>
#include <boost/describe/members.hpp>
#include <boost/json.hpp>
#include <boost/mp11/algorithm.hpp>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <type_traits>

namespace troupe::devices {

// The stored members of each type. Their names are the keys in the record, so
// renaming one changes the stored format.
BOOST_DESCRIBE_STRUCT(job_target, (), (group, kind, names, where))
BOOST_DESCRIBE_STRUCT(job_safeguards, (),
                      (advance_share, per_minute, window, abort_at))
BOOST_DESCRIBE_STRUCT(job_proposal, (), (proposers, safeguards, stage))
BOOST_DESCRIBE_STRUCT(earlier_approval, (),
                      (roster, stage_sizes, devices, first_approvers,
                       approved_by, approved_at_ms))
BOOST_DESCRIBE_STRUCT(job_approval, (),
                      (requesters, requester_tenant, status, devices,
                       exempt_devices, exempt_under, due_to_other_jobs,
                       first_approvers, approved_by, approved_at_ms, roster,
                       stage_sizes, spare_devices, added_devices,
                       leaves_out_others, earlier, safeguards, proposal))
BOOST_DESCRIBE_STRUCT(job_stage, (), (groups, share))
BOOST_DESCRIBE_STRUCT(abort_threshold, (), (failed_share, min_ended))
BOOST_DESCRIBE_STRUCT(time_window, (),
                      (start_minute, end_minute, utc_offset_minutes))
// The key is in hexadecimal here.
BOOST_DESCRIBE_STRUCT(file_link, (), (name, id, key))
BOOST_DESCRIBE_STRUCT(stage_counts, (), (by_status, retries))
BOOST_DESCRIBE_STRUCT(job, (),
                      (id, tenant, description, target, document, sets_desired,
                       stages, advance_share, per_minute, window, abort_at,
                       timeout_s, retries, version, files, file_url,
                       url_lifetime_s, approval, state, stage, reason,
                       created_at_ms, ended_at_ms, must_announce,
                       offer_revision, cancels_running, has_alarm, is_deleted,
                       final_counts))

namespace {
namespace job_record {

namespace json = boost::json;

constexpr std::array<std::string_view, 5> state_names{
  "running", "paused", "aborted", "canceled", "completed"};
constexpr std::array<std::string_view, 5> approval_names{
  "none", "counting", "exempt", "waiting", "approved"};

/// Calls `visit(name, member)` for the stored members of `subject`.
template <class T, class Visit>
void fields(T& subject, Visit visit) {
  boost::mp11::mp_for_each<
    boost::describe::describe_members<T, boost::describe::mod_public>>(
    [&](auto field) { visit(field.name, subject.*field.pointer); });
}

template <class T>
constexpr bool is_scalar =
  std::is_integral_v<T> || std::is_same_v<T, std::string>;
template <class T>
concept optional_member = requires(T member) { member.has_value(); };
template <class T>
concept list_member = requires(T member) { member.begin(); };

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
