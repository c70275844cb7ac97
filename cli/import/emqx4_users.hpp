#pragma once
// The users of the plugins emqx_auth_mnesia, _username and _clientid.

#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx4_export.hpp"

namespace troupe::cli {

/// Without an export, these are the users with which a new database begins.
class emqx4_users {
public:
  /// @param plugin  `mnesia`, `username` or `clientid`
  emqx4_users(std::string plugin, emqx4_conf& conf,
              const emqx4_export& exported);

  /// The plugin's `password_hash`.
  const std::string& algorithm() const { return algorithm_; }
  /// A user whose hash cannot be carried over has the hash `*`, so that no
  /// later authenticator is asked about that user either.
  void
  each(const std::function<void(user_key, auth::imported_user)>& visit) const;

private:
  void add_configured(emqx4_conf& conf, const std::string& prefix,
                      const std::string& field, const std::string& kind);

  std::string plugin_;
  const emqx4_export& exported_;
  std::string algorithm_;
  std::string usual_kind_;
  std::vector<std::pair<std::string, auth::imported_user>>
    configured_; ///< with kinds
};

} // namespace troupe::cli
