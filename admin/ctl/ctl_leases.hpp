#pragma once
// `troupe ctl`: messages that programs have fetched over HTTP.

#include "admin/ctl/ctl_commands.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// What is to become of fetched messages, wherever they were fetched.
struct lease_change {
  std::vector<std::string> ids;
  bool returned = false;                          ///< else they are done with
  std::optional<std::chrono::seconds> extended{}; ///< neither: kept longer
};
/// As arguments of `groups settle`.
boost::json::object to_arguments(const lease_change& x);

/// Of this node. @returns `{"unknown":[ids]}`
ctl_answer groups_settle(admin_service& service,
                         const boost::json::object& with);
std::string print_settled(const boost::json::value& answer);

} // namespace troupe::admin
