#pragma once
// The namespaces of EMQX 5.9 and later. They become tenants if EMQX gives each
// its own topics.

#include "cli/import/emqx_archive.hpp"
#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "server/access/attribute_initializer.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::cli {

/// In EMQX a client names its namespace, and here the namespace is its user's.
class emqx_namespaces {
public:
  /// Removes the settings that it stands in for from `conf`. Without an export
  /// of the users, or with a back end, they stay and close the listeners.
  emqx_namespaces(import_draft& into, hocon_value& conf,
                  const emqx_archive* archive);

  /// Gives a user its tenant. Those with a namespace have to come first.
  /// @param name  of the namespace that has the user; empty for a global user
  /// @returns why the user is left out, or an empty text.
  std::string place(auth::user& user, user_key key, std::string name);
  /// Says what became of the namespaces, after the last user.
  void finish();

  /// The namespaces of the users, by their names.
  const std::map<std::string, std::string>& members() const { return members_; }
  user_key key() const { return key_; }

private:
  bool take_mountpoints(hocon_value& conf);
  void add_tenant(const std::string& name, const erlang_term& limits);

  import_draft& into_;
  import_place at_;
  bool is_carried_ = false;
  bool has_tenants_ = false;
  bool has_head_office_ = false; ///< A client without a namespace sees all.
  bool only_managed_ = false;
  std::string max_sessions_;
  std::string expression_;
  server::attribute_initializer evaluate_;
  user_key key_ = user_key::user_name;
  std::set<std::string> managed_;
  std::vector<std::string> denied_;
  std::set<std::string> with_users_; ///< They admit no global user.
  std::map<std::string, std::string> members_;
  std::size_t unplaced_ = 0;
};

} // namespace troupe::cli
