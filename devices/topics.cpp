#include "devices/topics.hpp"

#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {

/// A longer topic is not answered, so that every answer has a valid topic.
constexpr std::size_t request_topic_max = 512;

bool is_name_up_to(std::string_view text, std::size_t bytes_max,
                   bool may_be_dotted) noexcept {
  const auto is_allowed = [may_be_dotted](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || (c >= '0' && c <= '9') || c == ':' || c == '_' || c == '-'
           || (may_be_dotted && (c == '.' || c == '@'));
  };
  return !text.empty() && text.size() <= bytes_max
         && std::all_of(text.begin(), text.end(), is_allowed);
}

bool remove_topic_prefix(std::string_view& text,
                         std::string_view prefix) noexcept {
  if (!text.starts_with(prefix))
    return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// Removes the first level and the slash after it, and returns that level.
std::string_view take_topic_level(std::string_view& text) noexcept {
  const auto level = text.substr(0, text.find('/'));
  text.remove_prefix(std::min(level.size() + 1, text.size()));
  return level;
}

/// @param rest  follows `shadow/`.
void classify_shadow_topic(std::string_view rest, device_topic& to) noexcept {
  to.kind = topic_kind::reserved;
  if (remove_topic_prefix(rest, "name/")) {
    to.subject = take_topic_level(rest);
    if (!is_identifier(to.subject))
      return;
  }
  if (rest == "update")
    to.kind = topic_kind::shadow_update;
  else if (rest == "get")
    to.kind = topic_kind::shadow_get;
  else if (rest == "delete")
    to.kind = topic_kind::shadow_delete;
  else if (rest.ends_with("/accepted") || rest.ends_with("/rejected")
           || rest == "update/delta" || rest == "update/documents")
    to.kind = topic_kind::answer;
}

/// @param rest  follows `jobs/`.
void classify_job_topic(std::string_view rest, device_topic& to) noexcept {
  if (rest == "notify" || rest == "notify-next" || rest.ends_with("/accepted")
      || rest.ends_with("/rejected")) {
    to.kind = topic_kind::answer;
  } else if (rest == "get") {
    to.kind = topic_kind::jobs_get;
  } else if (rest == "start-next") {
    to.kind = topic_kind::jobs_start_next;
  } else {
    const auto job = take_topic_level(rest);
    to.kind = topic_kind::job_invalid;
    if (rest == "get" && (job == "$next" || is_identifier(job)))
      to = {topic_kind::job_get, to.device, job};
    else if (rest == "update" && is_identifier(job))
      to = {topic_kind::job_update, to.device, job};
  }
}

} // namespace

bool is_device_name(std::string_view text) noexcept {
  return is_name_up_to(text, 128, true);
}

bool is_dotted_name(std::string_view name) noexcept {
  return name.find_first_of(".@") != std::string_view::npos;
}

bool is_identifier(std::string_view text) noexcept {
  return is_name_up_to(text, 64, false);
}

device_topic parse_topic(std::string_view topic) noexcept {
  auto rest = topic;
  if (!remove_topic_prefix(rest, things_prefix)
      || rest.find('/') == std::string_view::npos)
    return {};
  device_topic parsed{topic_kind::ordinary, take_topic_level(rest)};
  if (!is_device_name(parsed.device))
    return {};
  if (remove_topic_prefix(rest, "shadow/"))
    classify_shadow_topic(rest, parsed);
  else if (remove_topic_prefix(rest, "jobs/"))
    classify_job_topic(rest, parsed);
  if (parsed.is_request() && topic.size() > request_topic_max)
    parsed.kind = topic_kind::reserved;
  return parsed;
}

std::string_view answering_device(std::string_view filter) noexcept {
  const auto parsed = parse_topic(filter);
  return parsed.kind == topic_kind::answer && !protocol::has_wildcard(filter)
           ? parsed.device
           : std::string_view{};
}

std::string answer_topic(std::string_view device, std::string_view request,
                         answer_kind kind) {
  const auto joined = [](auto... parts) {
    std::string topic;
    topic.reserve((std::string_view{parts}.size() + ...));
    (topic.append(parts), ...);
    return topic;
  };
  switch (kind) {
  case answer_kind::accepted:
    return joined(request, "/accepted");
  case answer_kind::rejected:
    return joined(request, "/rejected");
  case answer_kind::delta:
    return joined(request, "/delta");
  case answer_kind::documents:
    return joined(request, "/documents");
  case answer_kind::notify:
    return joined(things_prefix, device, "/jobs/notify");
  case answer_kind::notify_next:
    break;
  }
  return joined(things_prefix, device, "/jobs/notify-next");
}

std::string shadow_topic(std::string_view device, std::string_view shadow,
                         topic_kind kind) {
  std::string topic{things_prefix};
  topic.append(device).append("/shadow");
  if (!shadow.empty())
    topic.append("/name/").append(shadow);
  topic.append(kind == topic_kind::shadow_update ? "/update"
               : kind == topic_kind::shadow_get  ? "/get"
                                                 : "/delete");
  return topic;
}

} // namespace troupe::devices
