#pragma once
// Whether a client is who it says: one link of the chain that is asked.

#include "auth/identity.hpp"
#include "auth/standing.hpp"
#include "protocol/types.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::auth {

class acl;

/// What a client showed in its CONNECT.
struct credentials {
  client_facts who;
  std::optional<std::string> password; ///< any bytes
  standing known_as = standing::unknown;
  /// Only for hooks: the outcome if all further links ignore the client.
  bool is_allowed_otherwise = false;
};

/// Who was recognised.
struct account {
  std::string user_name; ///< empty: the one that the client gave, if any
  bool superuser = false;
  /// Changes whenever what the account was recognised by changes; with 0
  /// nothing can change. A living connection whose account has another
  /// version, or is gone, is ended (`authenticator::version_of`).
  std::uint64_t version = 0;
  std::string tenant{}; ///< empty: none; it may be `head_office`
  /// They are added to those of `mqtt.client_attrs_init`, and replace them.
  client_attributes attributes{};
  /// The ACL from the login, or null. If no rule matches and its `no_match` is
  /// `deny`, the request is denied. With `ignore`, the authorizers are asked.
  std::shared_ptr<const acl> login_acl{};
  /// Milliseconds since 1970; 0: never. The connection refuses a past time.
  std::int64_t expires_at_ms = 0;
  /// If false, the client stays connected, and `login_acl` denies everything.
  bool disconnect_after_expire = true;
  /// The `login_version` of a registered device; 0 for all other clients.
  std::uint64_t device_login = 0;
  /// The back end has a field for the tenant, but the field is empty or null.
  bool has_blank_tenant = false;
  /// A certificate was accepted although no user has its name.
  bool is_unlisted = false;
  /// Replaces the Client Identifier of the CONNECT, unless it is empty.
  std::string client_id{};
  /// The zone that the client's listener must have, unless it is empty.
  std::string zone{};
  /// The names of the attributes to which a back end gave an empty value or one
  /// with slashes. A mountpoint takes such a value from nobody else.
  std::vector<std::string> path_attributes{};
  /// The chain sets it if the User Name is only the client's word.
  bool has_unproved_name = false;
};

struct authentication_answer {
  enum class outcome : std::uint8_t {
    ignore, ///< not mine to say: the next one is asked
    allow,
    deny,
    failure, ///< The back end is down, too slow, or gave an invalid answer.
  };
  outcome what = outcome::deny;
  account who; ///< of `allow`
  /// Only `bad_user_name_or_password` counts towards lockouts.
  protocol::reason_code reason = protocol::reason_code::not_authorized;
  std::string_view cause = "not authorized"; ///< a fixed text, for the log
  /// More about the cause, for operators. It must not contain a secret.
  std::string detail{};
  /// From the registry: the tenant whose device has the Client Identifier but
  /// has never connected. Until then, clients of others may use the identifier.
  std::string reserved_by{};
  /// What an `ignore` or a `deny` has told the client about its password.
  enum class guess : std::uint8_t {
    fresh,    ///< A wrong password counts towards lockouts.
    repeated, ///< The answer was given before, and has counted then.
    none,     ///< The password is a signed token, which nobody can guess.
  };
  guess attempt = guess::fresh;
  /// An `allow` or a `deny` that holds only if no later link decides.
  bool is_tentative = false;
  /// A hash of what back ends were asked. They may find the account by more
  /// than the User Name, and one password for two accounts is two guesses.
  std::uint64_t question = 0;

  // Each `why` below is a fixed text, such as "unknown user".

  static authentication_answer allowed(account client,
                                       std::string_view why = "password") {
    return {outcome::allow, std::move(client), protocol::reason_code::success,
            why};
  }
  static authentication_answer ignored(std::string_view why) {
    return {outcome::ignore,
            {},
            protocol::reason_code::not_authorized,
            why,
            std::string{why}};
  }
  /// CONNACK 0x86, which counts towards lockouts.
  static authentication_answer
  wrong_password(std::string_view why = "wrong password") {
    return {
      outcome::deny, {}, protocol::reason_code::bad_user_name_or_password, why};
  }
  /// CONNACK 0x87.
  static authentication_answer denied(std::string_view why,
                                      std::string more = {}) {
    return {outcome::deny,
            {},
            protocol::reason_code::not_authorized,
            why,
            std::move(more)};
  }
  /// CONNACK 0x88.
  static authentication_answer failed(std::string more = {}) {
    return {outcome::failure,
            {},
            protocol::reason_code::server_unavailable,
            "the authentication back end failed",
            std::move(more)};
  }
  /// CONNACK 0x89: a failure because the back end's queue is full.
  static authentication_answer busy() {
    return {outcome::failure,
            {},
            protocol::reason_code::server_busy,
            "too many logins are waiting"};
  }
};

/// Thread-safe; asked on reactors, so it never waits there. The connections
/// that it accepted share it, so its destructor must not wait either.
class authenticator {
public:
  using answered = std::function<void(authentication_answer)>;

  virtual ~authenticator() = default;
  /// In logs and metrics: `file`, `certificate`.
  virtual std::string_view name() const noexcept = 0;
  /// Whether the next link is asked after a failure: `on_error = "ignore"`.
  virtual bool ignores_errors() const noexcept { return false; }
  /// A hook that ignores a client leaves the outcome as it is without the hook.
  virtual bool is_hook() const noexcept { return false; }
  /// Whether its answer depends on the User Name in the CONNECT.
  virtual bool checks_user_name() const noexcept { return true; }
  /// Whether its answer depends on the Client Identifier.
  virtual bool checks_client_id() const noexcept { return is_hook(); }
  /// @param then  called exactly once, before this returns or later, on any
  ///              thread.
  virtual void authenticate(std::shared_ptr<const credentials> what,
                            answered then) = 0;
  /// What `account::version` would be now; none: there is no such account any
  /// more. Only asked about accounts that this one recognised.
  virtual std::optional<std::uint64_t>
  version_of(std::string_view user_name) const = 0;
};

} // namespace troupe::auth
