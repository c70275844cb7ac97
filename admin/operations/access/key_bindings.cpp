#include "admin/operations/access/key_bindings.hpp"

#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <optional>

namespace troupe::admin {

namespace {

/// Removes and returns the first level. `rest` is nullopt after the last one.
std::string_view take_level(std::optional<std::string_view>& rest) {
  const auto slash = rest->find('/');
  const auto level = rest->substr(0, slash);
  if (slash == std::string_view::npos)
    rest.reset();
  else
    rest->remove_prefix(slash + 1);
  return level;
}

bool is_plain_filter(std::string_view text) {
  const auto parsed = protocol::parse_subscription_filter(text);
  return parsed
         && parsed.value().what == protocol::subscription_filter::kind::plain;
}

bool is_share_name(std::string_view text) {
  return protocol::is_valid_topic_name(text)
         && text.find('/') == std::string_view::npos;
}

base::error invalid_binding(std::string_view entry, std::string_view expected) {
  return {base::error_kind::invalid,
          '"' + protocol::printable(protocol::shortened(entry, 64))
            + "\" is not " + std::string{expected} + ", of at most "
            + std::to_string(key_bindings::entry_bytes_max) + " bytes"};
}

} // namespace

bool filter_covers(std::string_view allowed, std::string_view requested) {
  if (requested.starts_with('$') && !allowed.starts_with('$'))
    return false; // [MQTT-4.7.2-1]
  std::optional allowed_rest{allowed};
  std::optional requested_rest{requested};
  while (allowed_rest) {
    const auto level = take_level(allowed_rest);
    if (level == "#")
      return true;
    if (!requested_rest)
      return false;
    const auto other = take_level(requested_rest);
    if (other == "#" || (level != "+" && level != other))
      return false;
  }
  return !requested_rest;
}

bool key_bindings::allows_topic(std::string_view requested) const {
  return topics.empty()
         || std::any_of(topics.begin(), topics.end(), [&](const auto& filter) {
              return filter_covers(filter, requested);
            });
}

bool key_bindings::allows_group(std::string_view name) const {
  return groups.empty()
         || std::find(groups.begin(), groups.end(), name) != groups.end();
}

base::result<void> key_bindings::validate(api_role role) const {
  if (topics.empty() && groups.empty())
    return {};
  if (role != api_role::publisher && role != api_role::consumer)
    return base::error{base::error_kind::invalid,
                       "only a key with the role publisher or consumer can be "
                       "bound to topics and groups, and this one has the role "
                         + std::string{to_string(role)}};
  if (topics.size() > entries_max || groups.size() > entries_max)
    return base::error{base::error_kind::invalid,
                       "a key can be bound to at most "
                         + std::to_string(entries_max)
                         + " topic filters and as many groups"};
  for (const auto& filter : topics)
    if (filter.size() > entry_bytes_max || !is_plain_filter(filter))
      return invalid_binding(filter,
                             "a topic filter such as orders/#, without $share");
  for (const auto& name : groups)
    if (name.size() > entry_bytes_max || !is_share_name(name))
      return invalid_binding(name, "a group name without /, + and #");
  return {};
}

} // namespace troupe::admin
