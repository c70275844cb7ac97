#pragma once
// What EMQX 4 keeps in its own database: users, ACL rules and API keys.

#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx4_users.hpp"
#include "cli/import/emqx_environment.hpp"

namespace troupe::cli {

/// The database is known from its export, or because a container starts anew.
class emqx4_data {
public:
  emqx4_data(import_draft& into, emqx4_conf& conf, const emqx4_export& exported,
             const emqx_environment& environment);

  bool is_known() const noexcept { return !file_.empty(); }
  bool is_before_4_3() const noexcept { return exported_.is_before_4_3(); }

  /// Call it in the order of the plugins.
  /// @param plugin  as for `emqx4_users`
  /// @returns whether these are all the clients that the plugin knows.
  bool carry_users(const std::string& plugin);
  void carry_acl_rules();
  /// Leaves out the secret `public`, which every installation begins with.
  void carry_api_keys(const import_files& from);
  /// Closes the listeners for a module that may restrict clients.
  void check_enterprise_modules();

private:
  /// @returns false if no precedence gives the order of the plugins so far.
  bool settle_precedence(const emqx4_users& users);
  /// @param old_kind, number  for the rows of releases before 4.3
  void carry_acl_row(const boost::json::object& row,
                     const std::string& old_kind, std::size_t number);
  void carry_api_key(const std::string& id, const std::string& secret,
                     const import_place& at);

  import_draft& into_;
  emqx4_conf& conf_;
  const emqx4_export& exported_;
  std::string file_; ///< empty if the database is not known
  /// Whose passwords the plugins have, in their order and without repetitions.
  std::vector<std::string> password_kinds_;
};

} // namespace troupe::cli
