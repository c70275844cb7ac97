#pragma once
// Several authorizers, asked one after the other.

#include "auth/authorizer.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe::auth {

/// The ACL rules that a link has returned for one client, so that further
/// topics are decided without asking the link.
struct kept_acl {
  std::shared_ptr<const acl> rules; ///< null: the link has to be asked
  std::chrono::steady_clock::time_point expires_at;
};
/// The kept rules of one connection, by the position of the link in one chain.
using kept_acls = std::vector<kept_acl>;

/// What a client brings to the chain besides its identity. It is borrowed for
/// one call.
struct client_rights {
  bool superuser = false;         ///< The client is allowed everything.
  const acl* login_acl = nullptr; ///< It is asked before the links.
  /// Replaces the chain's `no_match` if there is a `login_acl`.
  decision no_match = decision::deny;
  kept_acls* kept = nullptr;                   ///< may be null
  std::chrono::steady_clock::time_point now{}; ///< for `kept`
};

/// Asks in this order: superuser, the ACL from the login, the links,
/// `no_match`. The first `allow` or `deny` decides.
///
/// A link that fails, throws or drops the question makes the verdict `failure`.
/// If the link `ignores_errors`, a later link may still allow the request. It
/// cannot deny it, because the failed link might have allowed it, and a denied
/// message is acknowledged and dropped. After an answer with a `last_resort`,
/// a later link may allow or deny, but `no_match` does not decide.
///
/// The chain is immutable and thread-safe, and may be destroyed while answers
/// are pending.
class authorization_chain {
public:
  struct options {
    /// The verdict when no link decides: `allow` or `deny`.
    decision no_match = decision::deny;
    /// An operator has set it, so it also holds after `has_own_allow`.
    bool is_no_match_explicit = false;
  };

  struct verdict {
    decision what = decision::deny; ///< never `ignore`
    /// The link that decided or failed, or "superuser", "login" or "no_match".
    /// It lives as long as the links.
    std::string_view by;
    /// The shortest `valid_for` of the links that were asked.
    validity valid_for = until_acl_changes;
  };
  using answered = std::function<void(const verdict&)>;

  authorization_chain(); ///< Without links, it denies.
  /// @param links  none is null.
  authorization_chain(std::vector<std::shared_ptr<authorizer>> links,
                      options how);

  /// @param then  is called exactly once if the verdict is `later`, on any
  ///              thread, possibly before this call returns. If it is empty,
  ///              the verdict is `later` at the first link that might wait, and
  ///              that link is not asked.
  verdict authorize(const identity& who, const client_rights& rights,
                    const request& what, const answered& then) const;
  verdict authorize(const identity& who, bool superuser, const request& what,
                    const answered& then) const {
    return authorize(who, client_rights{.superuser = superuser}, what, then);
  }
  /// Whether any link may answer `later`.
  bool may_wait() const noexcept { return chain_->may_wait; }
  /// The rule of the link called `by`, as `authorizer::rule_of`.
  std::string rule_of(std::string_view by, const identity& who,
                      const request& what) const;

private:
  struct chain {
    std::vector<std::shared_ptr<authorizer>> links;
    options how;
    bool may_wait = false;
  };
  class progress;
  class pending;
  class question;

  std::shared_ptr<const chain> chain_;
};

} // namespace troupe::auth
