#pragma once
// `troupe ctl file`: its arguments and its output.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/jobs/firmware_files.hpp"

namespace troupe::admin {

inline constexpr ctl_argument firmware_file_place[] = {
  {"NAME", "name", "The name of the firmware file"},
  {"--namespace", "tenant",
   "The file's tenant; needed if several have this name"},
};

std::string print_firmware_files(const boost::json::value& answer);
std::string print_firmware_file(const boost::json::value& answer);
std::string print_deleted_firmware_file(const boost::json::value& answer);

} // namespace troupe::admin
