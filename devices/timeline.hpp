#pragma once
// The recent events of a device, which its shard stores (ADR 40).

#include "devices/device.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

/// The values are stored, so new ones are only appended.
enum class timeline_kind : std::uint8_t {
  created, ///< It has no row, because the device has its time.
  connected,
  disconnected,
  missing,
  login_refused,
  changed,
  desired_changed, ///< The subject is the shadow's name.
  job,             ///< The subject is the job's name.
  command,         ///< The subject is the topic of a message with a receipt.
  session_expired,
  messages_discarded,
  certificate,
};
inline constexpr auto timeline_kind_names = std::to_array<std::string_view>(
  {"created", "connected", "disconnected", "missing", "login_refused",
   "changed", "desired_changed", "job", "command", "session_expired",
   "messages_discarded", "certificate"});
inline constexpr auto last_timeline_kind = timeline_kind::certificate;
static_assert(timeline_kind_names.size()
              == static_cast<std::size_t>(last_timeline_kind) + 1);

constexpr std::string_view name_of(timeline_kind kind) noexcept {
  return timeline_kind_names[static_cast<std::size_t>(kind)];
}

/// Everybody who may see the device sees its events, so they contain no
/// secrets, and no payloads but a job's reason and the keys of a desired state.
/// Empty texts do not apply to the event.
struct timeline_event {
  /// The shard cuts longer texts, and drops further details.
  static constexpr std::size_t text_bytes_max = 256;
  static constexpr std::size_t details_max = 8;

  timeline_kind kind = timeline_kind::connected;
  std::int64_t at_ms = 0; ///< since 1970; 0: the shard sets the present time
  std::string subject{};
  std::string status{}; ///< of a job's execution or of a command
  std::string reason{};
  std::string address{};
  text_map details{};
  std::uint64_t number = 0; ///< The shard counts a device's events from 1.

  friend bool operator==(const timeline_event&,
                         const timeline_event&) = default;
};

/// An event replaces the oldest one of its ring. A flapping connection or a
/// stranger's logins therefore cannot displace the other events.
enum class timeline_ring : std::uint8_t { connections, refusals, activity };
/// By `timeline_ring`. The sizes are a part of the stored format.
inline constexpr timeline_counts timeline_ring_sizes{64, 16, 64};

constexpr timeline_ring ring_of(timeline_kind kind) noexcept {
  switch (kind) {
  case timeline_kind::connected:
  case timeline_kind::disconnected:
  case timeline_kind::missing:
    return timeline_ring::connections;
  case timeline_kind::login_refused:
    return timeline_ring::refusals;
  default:
    return timeline_ring::activity;
  }
}

} // namespace troupe::devices
