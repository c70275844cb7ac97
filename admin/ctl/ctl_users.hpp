#pragma once
// `troupe ctl`: people who log in to the dashboard.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

/// Reads the password of `--password-file`, or makes one.
std::optional<ctl_failure> prepare_user(boost::json::object& with);
std::string print_created_user(const boost::json::value& answer);
std::string print_users(const boost::json::value& answer);
std::string print_deleted_user(const boost::json::value& answer);
std::string print_user_mfa(const boost::json::value& answer);
std::string print_confirmed_user(const boost::json::value& answer);
std::string print_unlocked_login(const boost::json::value& answer);

} // namespace troupe::admin
