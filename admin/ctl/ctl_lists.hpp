#pragma once
// Answers of `troupe ctl` that are lists, cut to a limit.

#include "admin/ctl/ctl_commands.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

/// The argument of every list.
inline constexpr ctl_argument limit_option{
  "--limit", "limit", "The maximum number of rows; 100 by default"};

inline constexpr ctl_argument cursor_option{
  "--cursor", "cursor",
  "With --json: first, or the meta.cursor that the previous part has"};

/// Asks for a long list in parts, so that the broker never holds all of it.
ctl_answer ask_in_parts(const ctl_exchange& ask, boost::json::object with);

/// `rows`, and how many there are beside them.
std::string print_list(const server::table& rows,
                       const boost::json::value& answer);

} // namespace troupe::admin
