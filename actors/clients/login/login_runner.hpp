#pragma once
// Carries out the login of one client, from CONNECT to CONNACK.

#include "actors/clients/access/client_access.hpp"
#include "actors/clients/login/login.hpp"
#include "actors/routing/messages.hpp"

#include <memory>
#include <string>
#include <variant>

namespace troupe::actors {

class connection;
class session;

/// Owns a `login` and does what that decides: it asks the authenticators, the
/// device registry, the ACL and the session's shard, and sends AUTH and
/// CONNACK. It neither reads nor closes the socket, but returns its `progress`
/// to the connection. For the reactor's thread.
class login_runner {
public:
  /// The client has to send a packet.
  struct awaits_packet {};
  /// The answer comes to the connection, or by `connection::continue_login`.
  struct awaits_answer {};
  /// The connection has to be closed.
  struct ended {
    std::string cause;
  };
  /// `take_account` and `make_session` follow.
  struct granted {
    claim_granted_ptr grant;
  };
  using progress = std::variant<awaits_packet, awaits_answer, ended, granted>;

  /// The stream and the access are those of `client`.
  login_runner(connection& client, client_stream& stream,
               client_access& access) noexcept
    : client_(client),
      stream_(stream),
      access_(access) {}

  login& state() noexcept { return login_; }
  /// See `shard::claim_command::announces`.
  bool announces() const noexcept { return announces_; }

  // ---- what has come -------------------------------------------------------

  /// @param has_more  Bytes behind the packet have been read.
  progress receive(const protocol::frame& in, bool has_more);
  /// An ACL source or the device registry has answered about the Will, or about
  /// a subscription of the resumed session.
  progress access_answered();
  progress handle(const claim_granted_ptr& grant);
  progress handle(const claim_late& x);
  progress handle(const claim_refused& x);

  /// `time_point::max()` while only a shard's answer is missing.
  login::time_point deadline() const;
  progress overdue();

  // ---- the end -------------------------------------------------------------

  /// Sends a CONNACK that refuses the client.
  progress refuse(const login::refusal& x);
  /// Ends the login without a CONNACK, and says why in the log.
  progress turn_away(std::string_view cause, const log_verdict& verdict = {});
  std::unique_ptr<client_account>
  take_account(const shard::claim_granted& grant);
  /// Creates and restores the session, once the connection has its account.
  /// @returns null if the node has failed.
  session* make_session(const shard::claim_granted& grant);
  /// Removes the subscriptions that the ACL has denied to a resumed session.
  /// @returns how many there were.
  std::size_t drop_denied_subscriptions(session& resumed);
  /// Sends the CONNACK that accepts the client.
  void accept(bool session_present);

private:
  client_reactor& here() const noexcept;
  login_surroundings surroundings() const;
  progress carry_out(login::step&& next);
  progress carry_out(const login::refusal& x) { return refuse(x); }
  progress carry_out(const login::dismissal& x) { return turn_away(x.cause); }
  progress carry_out(const login::challenge& x);
  progress carry_out(const login::inquiry& x);
  progress carry_out(const login::registry_inquiry& x);
  progress carry_out(const login::recognition& x);
  progress carry_out(const login::will_question& x);
  progress carry_out(const login::claim& x);
  progress verified(const login::inquiry& asked, auth::chain_answer answer);
  progress registry_answered(const login::registry_inquiry& asked,
                             const auth::authentication_answer& said);
  /// Goes on with a Will that the ACL has decided about.
  progress settle_will(auth::decision answer, device_publication device,
                       bool is_hooked_when_due);
  /// @param fresh_until  as `claim_command::fresh_until`, by this node's clock.
  void claim_session(shard::time_point fresh_until, bool is_repeated = false);
  /// Checks the subscriptions of `login::resuming`, one after the other.
  progress check_resumed_session();

  connection& client_;
  client_stream& stream_;
  client_access& access_;
  login login_;
  bool announces_ = false;
  bool has_asked_for_place_ = false; ///< of the `idle_reaper`
};

/// Logs that wrong passwords have locked a user or an address out.
void log_lock(client_reactor& on, auth::locked whom, const auth::identity& who);

} // namespace troupe::actors
