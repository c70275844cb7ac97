#pragma once
// `troupe ctl`: the configuration of the running broker, and its log.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_reload(const boost::json::value& answer);

std::string print_setting_changes(const boost::json::value& answer);
std::string print_changed_settings(const boost::json::value& answer);
std::string print_log_reopened(const boost::json::value& answer);
std::string print_log_level(const boost::json::value& answer);

/// Reads the file that is to be compared.
std::optional<ctl_failure> prepare_diff(boost::json::object& with);
std::string print_diff(const boost::json::value& answer);

} // namespace troupe::admin
