#include "devices/timeline_events.hpp"

#include "base/time_text.hpp"
#include "devices/job_payload.hpp"
#include "devices/scoped_name.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <limits>
#include <set>
#include <tuple>
#include <utility>

namespace troupe::devices {

namespace {

constexpr const char* connect_time_detail = "connected_at";

std::string changed_attribute_names(const text_map& before,
                                    const text_map& after) {
  std::vector<text_map::value_type> differing;
  std::set_symmetric_difference(before.begin(), before.end(), after.begin(),
                                after.end(), std::back_inserter(differing));
  std::set<std::string_view> names;
  for (const auto& attribute : differing)
    names.insert(attribute.first);
  std::string text;
  for (const auto name : names)
    text.append(text.empty() ? "" : ", ").append(name);
  return text;
}

bool has_credential_beyond(const device_settings& one,
                           const device_settings& other) {
  const auto& known = other.credentials;
  return std::any_of(one.credentials.begin(), one.credentials.end(),
                     [&known](const credential& candidate) {
                       return std::find(known.begin(), known.end(), candidate)
                              == known.end();
                     });
}

timeline_event event_of_attempt(const execution& of, execution_status status,
                                std::uint32_t attempt,
                                const text_map& details) {
  timeline_event event{.kind = timeline_kind::job,
                       .subject = std::string{plain_name(of.job)},
                       .status = std::string{name_of(status)}};
  if (const auto reason = details.find("reason");
      reason != details.end() && !is_open(status))
    event.reason = reason->second;
  if (attempt > 1)
    event.details["attempt"] = std::to_string(attempt);
  return event;
}

} // namespace

timeline_event event_of_change(const device_settings& before,
                               const device_settings& after) {
  timeline_event event{.kind = timeline_kind::changed};
  auto& details = event.details;
  if (before.kind != after.kind)
    details["kind"] = after.kind;
  if (before.group != after.group)
    details["group_id"] = after.group;
  if (before.enabled != after.enabled)
    details["enabled"] = after.enabled ? "true" : "false";
  if (before.gateway != after.gateway)
    details["gateway"] = after.gateway;
  if (before.attributes != after.attributes)
    details["attributes"] =
      changed_attribute_names(before.attributes, after.attributes);
  const bool adds = has_credential_beyond(after, before);
  const bool removes = has_credential_beyond(before, after);
  if (adds && removes)
    details["credentials"] = "replaced";
  else if (adds || removes)
    details["credentials"] = adds ? "added" : "removed";
  return event;
}

text_map certificate_details(const net::certificate_facts& facts) {
  return {{"issuer", facts.issuer},
          {"serial", facts.serial},
          {"expires_at", base::print_time(facts.expires_at_ms)}};
}

std::vector<timeline_event> events_of_execution(const execution* before,
                                                const execution& after) {
  std::vector<timeline_event> events;
  const bool is_retry = before != nullptr && before->number != after.number;
  if (is_retry && !after.earlier.empty()) {
    const auto& failed = after.earlier.back();
    events.push_back(
      event_of_attempt(after, failed.status, before->number, failed.details));
  }
  if (before == nullptr || is_retry || before->status != after.status)
    events.push_back(
      event_of_attempt(after, after.status, after.number, after.details));
  // A cancellation may be stored long after it has happened.
  if (!events.empty() && after.status == execution_status::canceled)
    events.back().at_ms = after.updated_at_ms;
  return events;
}

void add_derived_event(std::vector<timeline_event>& stored,
                       const execution& subject) {
  if (subject.status != execution_status::canceled)
    return;
  auto event = events_of_execution(nullptr, subject).back();
  event.number = std::numeric_limits<std::uint64_t>::max();
  if (std::ranges::none_of(stored, [&event](const timeline_event& one) {
        return std::tie(one.at_ms, one.subject, one.status)
               == std::tie(event.at_ms, event.subject, event.status);
      }))
    stored.push_back(std::move(event));
}

timeline_event event_of_connect(const device_presence& open) {
  return {.kind = timeline_kind::connected,
          .at_ms = open.connected_at_ms,
          .address = open.address};
}

timeline_event event_of_disconnect(const device_presence& before,
                                   std::int64_t at_ms, std::string reason) {
  timeline_event event{.kind = timeline_kind::disconnected,
                       .at_ms = at_ms,
                       .reason = std::move(reason),
                       .address = before.address};
  if (before.status == presence_status::online)
    event.details[connect_time_detail] = std::to_string(before.connected_at_ms);
  return event;
}

std::vector<timeline_event> order_timeline(const device& subject,
                                           std::vector<timeline_event> stored) {
  const auto stored_count = stored.size();
  for (std::size_t i = 0; i < stored_count; ++i) {
    const auto detail = stored[i].details.extract(connect_time_detail);
    if (detail.empty())
      continue;
    timeline_event start{.kind = timeline_kind::connected,
                         .address = stored[i].address,
                         .number = stored[i].number};
    const auto& text = detail.mapped();
    std::from_chars(text.data(), text.data() + text.size(), start.at_ms);
    stored.push_back(std::move(start));
  }
  if (subject.presence.status == presence_status::online) {
    stored.push_back(event_of_connect(subject.presence));
    stored.back().number = std::numeric_limits<std::uint64_t>::max();
  }
  // The kind orders the beginning and the end of one connection.
  std::sort(stored.begin(), stored.end(),
            [](const timeline_event& a, const timeline_event& b) {
              return std::tie(a.at_ms, a.number, a.kind)
                     > std::tie(b.at_ms, b.number, b.kind);
            });
  stored.push_back(
    {.kind = timeline_kind::created, .at_ms = subject.created_at_ms});
  return stored;
}

} // namespace troupe::devices
