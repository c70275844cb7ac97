#pragma once
// `troupe ctl`: bans and locks.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/access/bans.hpp"

namespace troupe::admin {

base::result<ops::add_ban> read_ban(const boost::json::object& with);
std::string print_bans(const boost::json::value& answer);
std::string print_banned(const boost::json::value& answer);
std::string print_unbanned(const boost::json::value& answer);
std::optional<ctl_failure> prepare_ban_import(boost::json::object& with);
std::string print_imported_bans(const boost::json::value& answer);
std::string print_unlocked(const boost::json::value& answer);

} // namespace troupe::admin
