#pragma once
// From the settings to authenticators and access rules.

#include "actors/clients/access/admission.hpp"
#include "actors/options/access_control.hpp"
#include "config/load.hpp"
#include "config/sections.hpp"
#include "server/access/attribute_initializer.hpp"
#include "server/access/backend_set.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::auth {
class file_authenticator;
class hash_pool;
class user_source;
class user_table;
class acl;
class acl_authorizer;
class subject_acl;
} // namespace troupe::auth

namespace troupe::server {

/// Users, certificates and rules of the node: read from their files, and read
/// again at a reload. For one thread; its results are thread-safe.
class access {
public:
  /// Starts the threads that compare passwords.
  /// @param on_hooks_loaded  is called on any thread when `adopt_hooks` is due.
  access(const config::settings& at_start,
         std::function<void()> on_hooks_loaded);
  ~access();
  access(const access&) = delete;
  access& operator=(const access&) = delete;

  /// Methods of enhanced authentication that a program has besides SCRAM; to be
  /// filled before a broker starts. The released one has none.
  static std::vector<std::shared_ptr<auth::method>>& further_methods();

  /// The content of the files and settings, not in force yet.
  struct prepared {
    std::shared_ptr<const auth::user_table> users; ///< null: no file
    std::shared_ptr<const auth::acl> rules;        ///< likewise
    /// Of `auth.users.clientid_file`. With it, `users` is not null.
    std::shared_ptr<const auth::user_table> client_ids{};
    attribute_initializer initial_attributes;
    config::settings settings;
    std::vector<config::problem> warnings;
    per_chain<chain_links> chains{}; ///< from `backends_of_file`
  };
  /// Beside the files: what was made over the API, and all nodes share.
  struct shared_part {
    /// Null if the API's users are not in use. An empty table still makes
    /// clients log in.
    std::shared_ptr<const auth::user_table> users;
    std::shared_ptr<auth::subject_acl> rules; ///< null if there are none
    per_chain<stored_chain> chains{};
    /// The passwords of client IDs; null if there are none.
    std::shared_ptr<const auth::user_table> client_ids{};
  };
  /// @throws std::runtime_error with every mistake of the files, a line each
  /// @param kept  has the contents of the files, which are then not read.
  static prepared read(const config::settings& from,
                       const prepared* kept = nullptr);
  /// Who loses their login when `what` is put in force, and why: a sentence for
  /// each reason.
  std::vector<std::string> losses(const prepared& what) const;
  /// Takes effect for logins from now on.
  /// @returns the object for the node.
  std::shared_ptr<const actors::access_control> put_in_force(prepared what);
  std::shared_ptr<const actors::access_control> put_in_force(shared_part what);
  /// Only adds users to those that are shared, of which there are some: nobody
  /// has to be looked at again.
  void add_users(std::shared_ptr<const auth::user_table> all,
                 std::shared_ptr<const auth::user_table> client_ids);
  /// As `shared_part::users`.
  std::shared_ptr<const auth::user_table> shared_users() const {
    return shared_.users;
  }
  const shared_part& of_api() const { return shared_; }
  /// What the files say now.
  const prepared& of_files() const { return files_; }

  const backend_set& backends() const { return backends_; }
  /// The decision if no ACL rule matches a client without an ACL of its own.
  auth::decision no_match() const;
  /// The `no_match` that an operator has set; `ignore` if there is none.
  auth::decision chosen_no_match() const;
  /// @returns the object for the node, or null if no cached decision depends on
  ///          those back ends.
  std::shared_ptr<const actors::access_control> reset_caches(chain_kind kind);
  /// @returns the object for the node, or null if no hook server has named
  /// other hooks.
  std::shared_ptr<const actors::access_control> adopt_hooks();

  /// Answers logins that still wait for a hash or a back end; before the node
  /// ends.
  void stop();
  /// After the node has stopped, so that hooks hear of its last clients.
  void stop_hooks() { backends_.stop_hooks(); }

private:
  bool is_as_before(const config::auth_certificate& x) const;
  /// Whether clients have to log in, also those of this machine.
  bool asks_everybody(const prepared& what) const;
  void replace_users();
  std::shared_ptr<const actors::access_control> make();
  void follow_backends();
  void add_authenticators(actors::access_control& to, bool has_users);
  void set_rules(actors::access_control& of);

  prepared files_;
  shared_part shared_;
  backend_set backends_;
  std::shared_ptr<auth::user_source> users_;
  std::shared_ptr<auth::user_source> client_ids_;
  std::shared_ptr<auth::hash_pool> pool_;
  std::shared_ptr<auth::file_authenticator> by_password_;
  std::shared_ptr<auth::authenticator> by_client_id_;
  std::shared_ptr<auth::acl_authorizer> by_rules_; ///< if there are no others
  std::shared_ptr<auth::acl_authorizer> by_rules_first_;
  std::shared_ptr<auth::method> scram_;
  std::shared_ptr<auth::authenticator> by_certificate_;
  config::auth_certificate certificate_; ///< of `by_certificate_`
  bool asks_everybody_ = false;          ///< of what is in force
  std::uint64_t generation_ = 0;
};

actors::admission_options admission_of(const config::settings& from);

} // namespace troupe::server
