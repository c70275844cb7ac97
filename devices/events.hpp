#pragma once
// The events about devices that shards store for rules.

#include "devices/device.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

enum class device_event : std::uint8_t {
  online,
  offline,
  missing,
  changed,
  receipt,
  audit ///< an entry of the audit log
};

constexpr std::string_view name_of(device_event event) noexcept {
  constexpr std::array<std::string_view, 6> names{
    "online", "offline", "missing", "changed", "receipt", "audit"};
  return names[static_cast<std::size_t>(event)];
}

inline constexpr std::array device_events{
  device_event::online,  device_event::offline, device_event::missing,
  device_event::changed, device_event::receipt, device_event::audit};

constexpr std::string_view name_of(presence_status status) noexcept {
  constexpr std::array<std::string_view, 3> names{"never", "online", "offline"};
  return names[static_cast<std::size_t>(status)];
}

/// The name in a rule's FROM, and the `origin::subject` of the event.
inline std::string event_subject(device_event event) {
  // Stored rules with `$events/device/#` must not begin to mean receipts.
  if (event == device_event::receipt)
    return "$events/receipt/finished";
  if (event == device_event::audit)
    return "$events/audit/recorded";
  return std::string{"$events/device/"}.append(name_of(event));
}
/// The topic of the stored event. It is not UTF-8, so no client can name it.
inline std::string event_topic(device_event event) {
  return std::string{"$\xFE/$device/"}.append(name_of(event));
}
/// What a rule holds to get the event. Its wildcard puts it into all shards.
inline std::string event_filter(device_event event) {
  return event_topic(event) + "/#";
}

/// Returns the event's columns as a JSON object. Replicas must agree on it.
/// @param subject  as it is after the event, or before its deletion.
/// @param action   for `changed`: `created`, `updated` or `deleted`.
std::string event_columns(device_event event, const device& subject,
                          std::string_view action);

} // namespace troupe::devices
