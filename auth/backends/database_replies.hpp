#pragma once
// What the rows, fields and entries of a database mean for a login or an ACL.

#include "auth/backends/backend.hpp"
#include "auth/backends/stored_password.hpp"
#include "net/drivers/sql_server.hpp"

namespace troupe::auth::backends {

inline constexpr auto database_timeouts = net::drivers::joined(
  std::to_array<net::drivers::setting>({
    net::drivers::timeout_setting(
      "connect_timeout", "How long connecting and logging in may take.",
      R"("5s")"),
    net::drivers::timeout_setting(
      "query_timeout",
      "How long a query may take before its connection is closed.", R"("5s")"),
  }),
  net::drivers::ignored("auto_reconnect", "request_timeout"));

/// The values of `database_timeouts`.
struct timeouts {
  explicit timeouts(const boost::json::object& checked)
    : connect{net::drivers::duration_of(checked, "connect_timeout")},
      request{net::drivers::duration_of(checked, "query_timeout")} {}

  std::chrono::milliseconds connect;
  std::chrono::milliseconds request;
};

/// Whether the template in the setting `name` has the client's password.
bool has_password_placeholder(const boost::json::object& checked,
                              std::string_view name);

/// An allowed login for `right`, and otherwise a denial with its cause.
reply reply_of(password_match match);

/// Judges the first row: `password_hash` or `password`, `salt`, `is_superuser`,
/// `username`, `clientid_override`, `tns` and `client_attrs.NAME`. Without a
/// row the user is unknown.
reply login_reply(const net::drivers::row_set& found, const hash_scheme& scheme,
                  std::string_view password);

/// @throws net::drivers::failure  `misconfigured`: rows with these columns
/// could
///         admit nobody, or could not be ACL rules.
void demand_columns(const std::vector<std::string>& columns, purpose used_for);

/// Each row as an object for `acl_reply`.
boost::json::array rules_in(const net::drivers::row_set& found);

/// @param rules  as `acl_from_rules` takes them.
/// @throws net::drivers::failure  `rejected`: there are too many topics.
reply acl_reply(const boost::json::array& rules);

} // namespace troupe::auth::backends
