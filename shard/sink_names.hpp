#pragma once
// Names under which shards keep messages for the sinks of rules. Each has a
// byte that UTF-8 has not, so that no client can say it.

#include <string>
#include <string_view>

namespace troupe::shard {

inline constexpr char not_utf8 = '\xFE';

/// In the place of a Client Identifier.
inline std::string sink_holder(std::string_view rule, std::string_view sink) {
  return not_utf8 + std::string{rule} + '/' + std::string{sink};
}
inline bool is_sink_holder(std::string_view name) noexcept {
  return name.starts_with(not_utf8);
}
/// Takes the place of a rule's id in the names of dead-letter queues.
inline constexpr std::string_view dead_letter_owner = "$dead";

/// Any holder, for people.
inline std::string shown_holder(const std::string& name) {
  if (name.starts_with(sink_holder(dead_letter_owner, {})))
    return "(dead letters of " + name.substr(name.find('/') + 1) + ')';
  return is_sink_holder(name)
           ? "(rule " + name.substr(1, name.find('/') - 1) + ')'
           : name;
}

/// Of events, and whatever else is stored for one rule alone. Wildcards of
/// clients do not match it [MQTT-4.7.2-1].
inline std::string own_topic(std::string_view rule) {
  return std::string{'$', not_utf8, '/'} + std::string{rule};
}
/// Matches that topic; with a wildcard, so that it is held in all shards.
inline std::string own_filter(std::string_view rule) {
  return own_topic(rule) + "/#";
}

} // namespace troupe::shard
