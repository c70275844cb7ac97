#pragma once
// `troupe ctl`: the configuration of the running broker, and its log.

#include "admin/ctl/ctl_commands.hpp"
#include "config/load.hpp"

namespace troupe::admin {

ctl_answer reload(server::broker& of, const boost::json::object& with);
std::string print_reload(const boost::json::value& answer);

ctl_answer log_level(server::broker& of, const boost::json::object& with);
ctl_answer log_reopen(server::broker& of, const boost::json::object& with);
std::string print_log_reopened(const boost::json::value& answer);
std::string print_log_level(const boost::json::value& answer);

/// Reads the file that is to be compared.
std::optional<ctl_failure> prepare_diff(boost::json::object& with);
ctl_answer config_diff(server::broker& of, const boost::json::object& with);
std::string print_diff(const boost::json::value& answer);

/// The differences: `{"changed":[{"key","before","after","takes_effect"}]}`.
boost::json::object diff_answer(const std::vector<config::changed>& all);

} // namespace troupe::admin
