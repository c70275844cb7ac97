#pragma once
// Answers of `troupe ctl` that are lists, cut to a limit.

#include "admin/ctl/ctl_commands.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

/// The argument of every list.
inline constexpr ctl_argument limit_option{
  "--limit", "limit", "The maximum number of rows; 100 by default"};

/// `rows`, and how many there are beside them.
std::string print_list(const server::table& rows,
                       const boost::json::value& answer);

} // namespace troupe::admin
