#pragma once
// `troupe ctl`: keys of the HTTP API.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/access/keys.hpp"

namespace troupe::admin {

base::result<ops::create_key> read_new_api_key(const boost::json::object& with);
std::string print_created_api_key(const boost::json::value& answer);
std::string print_api_keys(const boost::json::value& answer);
std::string print_deleted_api_key(const boost::json::value& answer);

} // namespace troupe::admin
