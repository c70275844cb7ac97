#pragma once
// `troupe ctl shadow`: its arguments and its output.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/devices/shadows.hpp"

namespace troupe::admin {

inline constexpr ctl_argument shadow_device_place{"DEVICE", "device",
                                                  "The name of the device"};
inline constexpr ctl_argument shadow_name_option{
  "--name", "name", "A named shadow; by default the classic shadow"};
inline constexpr ctl_argument shadow_list_places[] = {shadow_device_place};
inline constexpr ctl_argument shadow_places[] = {shadow_device_place,
                                                 shadow_name_option};
inline constexpr ctl_argument shadow_update_places[] = {
  shadow_device_place,
  {"JSON", "request",
   "The update, an object whose state has the objects desired and reported",
   ctl_argument::kind::content},
  shadow_name_option,
};

std::string print_shadow(const boost::json::value& answer);
std::string print_shadow_names(const boost::json::value& answer);

} // namespace troupe::admin
