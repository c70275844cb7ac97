#pragma once
// What a type of back end implements. Threads, queue, cache, retries and
// counters are the same for all types.

#include "auth/acl.hpp"
#include "auth/authenticator.hpp"
#include "auth/backends/definition.hpp"
#include "auth/backends/request_template.hpp"
#include "net/drivers/settings.hpp"

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth::backends {

/// A rendered request. Equal queries share one reply, so a query has everything
/// that the reply depends on.
struct query {
  std::vector<std::string> values{}; ///< their meaning is up to the type
  std::string password{};            ///< set if `backend::checks_password`
};

/// What a back end answered. A failure is an exception, not a reply.
struct reply {
  decision what = decision::ignore; ///< `allow`, `deny` or `ignore`
  /// A string literal for the log and the client's page.
  std::string_view cause = "unknown user";
  account who{}; ///< of an allowed login
  /// The client's ACL rules from a source. If set, they decide and not `what`.
  std::shared_ptr<const acl> rules{};
  /// Whether a denied login gets 0x86 and counts towards lockouts. False if the
  /// credentials may have been right, as with a disabled account.
  bool wrong_password = true;
  /// If not empty, this `ignore` of an ACL source is not cached, and becomes a
  /// failure with this reason unless a later source decides.
  std::string inconclusive{};
  /// This `ignore` of an ACL source is a denial unless a later source decides.
  bool denies_last = false;
  /// A part of the answer that could not be used, for the back end's status.
  std::string flaw{};
};

/// An open connection, used by one worker. Calls block for a limited time, and
/// return within a few tenths of a second after a stop is requested. They throw
/// `net::drivers::failure`, after which the connection is closed:
/// - `unavailable`: the connection broke or timed out.
/// - `misconfigured`: no request would do better, as with a missing table.
/// - `rejected`: only this request or its answer is bad, so the back end still
///   counts as connected.
class backend_connection {
public:
  virtual ~backend_connection() = default;
  /// The periodic health check.
  virtual void check(const std::stop_token& stop) = 0;
  /// The health check after a failed request. It may cost the back end as much
  /// as a request does.
  virtual void probe(const std::stop_token& stop) { check(stop); }
  /// An operator's test. It also fails if the answers could not be used.
  virtual void test(const std::stop_token& stop) { probe(stop); }
  virtual reply ask(const query& request, const std::stop_token& stop) = 0;
};

/// The parsed settings of a back end. Immutable and thread-safe. It outlives
/// its connections.
class backend {
public:
  virtual ~backend() = default;
  /// Fills in the templates, if any. It runs on a reactor, so it does no I/O.
  /// @throws std::exception  the values cannot be sent, which denies.
  virtual std::vector<std::string> render(const client_values&) const {
    return {};
  }
  /// Whether `ask` verifies `query::password`. If so, a client without a
  /// password is ignored, and the back end is not asked.
  virtual bool checks_password() const noexcept { return false; }
  /// Whether a client without a User Name and a password is passed on only
  /// after the back end has answered, so that an outage refuses it.
  virtual bool gates_anonymous() const noexcept { return false; }
  /// Blocks and throws like the calls of a connection.
  virtual std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const = 0;
  /// Texts to remove from error messages, since servers repeat what they get.
  virtual std::vector<std::string> secrets() const { return {}; }
};

struct backend_type {
  purpose used_for;
  std::string_view id;    ///< a string literal: `password_based:redis`, `redis`
  std::string_view title; ///< `Redis`
  /// Without those that all types have: the members of the id, `enable`,
  /// `on_error`, `pool_size`, `queue_max` and `resource_opts`.
  net::drivers::settings settings;
  /// Does no I/O but reading files.
  /// @throws net::drivers::bad_setting
  std::unique_ptr<backend> (*make)(const boost::json::object& checked);
};

/// The database and LDAP types in this build.
std::vector<backend_type> database_types();

} // namespace troupe::auth::backends
