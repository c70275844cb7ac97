#pragma once
// The output of `troupe ctl backup` and `troupe ctl backups`.

#include <boost/json/value.hpp>

#include <string>

namespace troupe::admin {

std::string print_backup(const boost::json::value& answer);
std::string print_started_backup(const boost::json::value& answer);
std::string print_backups(const boost::json::value& answer);
std::string print_backup_schedule(const boost::json::value& answer);
std::string print_deleted_backup(const boost::json::value& answer);

} // namespace troupe::admin
