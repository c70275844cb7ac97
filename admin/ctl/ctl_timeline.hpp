#pragma once
// `troupe ctl device events`: its arguments and its output.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/devices/device_timeline.hpp"

namespace troupe::admin {

inline constexpr ctl_argument device_event_arguments[] = {
  {"NAME", "name", "The name of the device"},
  {"--event", "event", "Only these events, such as disconnected,login_refused"},
  {"--from", "from",
   "The earliest time, such as 2026-07-01T18:00+08:00, or 1h for an hour ago"},
  {"--to", "to", "Only events before this time"},
};

std::string print_device_events(const boost::json::value& answer);

} // namespace troupe::admin
