#pragma once
// The authenticators and rules that decide about clients of one node.

#include "auth/authentication_chain.hpp"
#include "auth/authorization_chain.hpp"
#include "auth/ban_list.hpp"
#include "auth/decision_cache.hpp"
#include "auth/flapping.hpp"
#include "auth/guard.hpp"
#include "auth/method.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::auth {
class hash_pool;
namespace hooks {
struct hook_table;
} // namespace hooks
} // namespace troupe::auth

namespace troupe::actors {

struct admission_options {
  auth::guard_options guard;
  auth::flapping_detector::options flapping;
  auth::ban_table::options bans;
};

/// Replaced as a whole by a reload; each reactor has it as it is. The objects
/// that it points to are thread-safe.
struct access_control {
  std::shared_ptr<const auth::authentication_chain> authentication =
    std::make_shared<const auth::authentication_chain>(
      auth::authentication_chain::list{});
  auth::authentication_chain::list authenticators; ///< of that chain, no hooks
  std::vector<std::shared_ptr<auth::method>> methods;
  /// Whose accounts the methods recognise; may be null.
  std::shared_ptr<const auth::authenticator> method_accounts;
  /// Knows the Client Identifiers that a client has to prove; may be null.
  std::shared_ptr<const auth::authenticator> guarded_client_ids;
  /// The threads that verify the imported hashes of devices; may be null.
  std::shared_ptr<auth::hash_pool> password_pool;
  /// Clients without a name are taken by every listener, and not only by those
  /// that no other machine reaches while there are no authenticators.
  bool allow_anonymous = false;
  bool explicit_head_office = true; ///< as `auth.explicit_head_office`
  /// The names of the authenticators that find at most one account for a User
  /// Name and a Client Identifier, whatever the tenant.
  std::vector<std::string> unambiguous_links;
  /// Computes `mqtt.client_attrs_init` from the client's names and the User
  /// Properties of its CONNECT. It may be empty.
  std::function<auth::client_attributes(const auth::identity&,
                                        protocol::bytes_view)>
    initial_attributes;
  /// How long authenticators may take for an answer.
  std::chrono::milliseconds authentication_timeout{15'000};

  /// Null: everything is allowed.
  std::shared_ptr<const auth::authorization_chain> authorization;
  /// The verdict for a client with an ACL from its login when no rule matches.
  /// It is `deny` unless the operator has set `no_match`.
  auth::decision no_match_with_login_acl = auth::decision::deny;
  /// A back end uses `${cert_pem}`, so connections keep the whole certificate.
  bool needs_encoded_certificate = false;
  auth::decision_cache::options cache;
  /// A publication that is not allowed ends the connection.
  bool disconnects_denied = false;
  bool checks_all_wills = false; ///< as `auth.acl.check_all_wills`
  /// How long a connected client waits for an ACL source that fails.
  std::chrono::milliseconds outage_wait{300'000};

  std::shared_ptr<const auth::hooks::hook_table> hooks; ///< null: none

  /// Rises with every change of it: cached decisions are dropped then.
  std::uint64_t generation = 1;

  /// Whether a built-in user has this name.
  bool has_user(std::string_view name) const {
    return method_accounts && method_accounts->version_of(name);
  }
  /// Whether an ACL source may answer late.
  bool may_answer_late() const noexcept {
    return authorization != nullptr && authorization->may_wait();
  }
};

} // namespace troupe::actors
