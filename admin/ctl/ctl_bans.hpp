#pragma once
// `troupe ctl`: bans and locks.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

ctl_answer ban_list(server::broker& of, const boost::json::object& with);
std::string print_bans(const boost::json::value& answer);
ctl_answer ban_add(server::broker& of, const boost::json::object& with);
std::string print_banned(const boost::json::value& answer);
ctl_answer ban_delete(server::broker& of, const boost::json::object& with);
std::string print_unbanned(const boost::json::value& answer);
std::optional<ctl_failure> prepare_ban_import(boost::json::object& with);
ctl_answer ban_import(server::broker& of, const boost::json::object& with);
std::string print_imported_bans(const boost::json::value& answer);
ctl_answer ban_unlock(server::broker& of, const boost::json::object& with);
std::string print_unlocked(const boost::json::value& answer);

} // namespace troupe::admin
