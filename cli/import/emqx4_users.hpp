#pragma once
// The users of the plugins emqx_auth_mnesia, _username and _clientid.

#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx4_export.hpp"

namespace troupe::cli {

/// A user whose hash cannot be carried over has one that no password fits, so
/// that no later authenticator is asked about that user either.
struct emqx4_users {
  std::vector<auth::imported_user> by_name;
  std::vector<auth::imported_user> by_client_id;
  std::size_t without_password = 0;
};

/// Without an export, these are the users with which a new database begins.
/// @param plugin  `mnesia`, `username` or `clientid`
emqx4_users read_emqx4_users(const std::string& plugin, emqx4_conf& conf,
                             const emqx4_export& exported);

} // namespace troupe::cli
