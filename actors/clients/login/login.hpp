#pragma once
// How a client comes in: from CONNECT to the claim of its session.

#include "actors/clients/client_info.hpp"
#include "actors/clients/login/auth_exchange.hpp"
#include "actors/observation/overload_rules.hpp"
#include "actors/options/access_control.hpp"
#include "actors/options/listener_options.hpp"
#include "actors/tenants/tenant_table.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "protocol/deviation.hpp"
#include "shard/command.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::shard {
struct claim_granted;
} // namespace troupe::shard

namespace troupe::actors {

/// As whom a client is connected.
struct client_account {
  std::optional<std::string> user_name;
  topic_mount mount;
  std::string tenant;                        ///< empty: none
  std::unique_ptr<tenant_member> membership; ///< null: no tenant
  std::uint64_t version = 0; ///< of the account, as `auth::account`
  std::shared_ptr<const auth::authenticator> by; ///< null: nobody knew it
  std::unique_ptr<auth_exchange> exchange;       ///< null: no such method
  std::string_view accepted_because;             ///< a fixed text of `by`
  auth::client_attributes attributes;
  std::shared_ptr<const auth::acl> login_acl; ///< null: none
  /// Milliseconds since 1970; 0: never, or the expiry has been handled.
  std::int64_t expires_at_ms = 0;
  /// The `login_version` of a registered device; 0 for all other clients.
  std::uint64_t device_login = 0;
  bool superuser = false;
  bool disconnect_after_expire = true;
  bool login_acl_expired = false;
  bool is_head_office = false;    ///< by a grant of the account or the listener
  bool is_unlisted = false;       ///< as `auth::account`
  bool has_unproved_name = false; ///< as `auth::account`

  /// Whether the ACL needs facts that a shard does not store with a Will.
  bool has_unstored_rights() const noexcept {
    return login_acl != nullptr || !attributes.empty();
  }
  /// Whether every member has its default, as for an anonymous client.
  bool empty() const noexcept {
    return !user_name && mount.empty() && tenant.empty() && !superuser
           && version == 0 && !by && !exchange && attributes.empty();
  }
};

inline constexpr std::string_view missing_grant_cause =
  "tenants exist, and the client has none: give its user, back end or listener "
  "a tenant or the namespace @head-office (troupe ctl tenant assign), or put "
  "the device into a group";
inline constexpr std::string_view unproved_name_cause =
  "the User Name belongs to a built-in user, and the login has not proved it; "
  "send another name, or that user's password";

/// Whether a client without a tenant was given the head office.
bool has_head_office_grant(const client_account& account,
                           const listener_state& listener);
/// What an operator has to give a namespace: `user NAME`, `device NAME`, …
std::string account_label(const client_account& account,
                          const auth::identity& who);

/// Why a client without a tenant may not be, or stay, a client of the head
/// office. The result is a fixed text, and empty if nothing speaks against it.
/// @param tenants  null: there are none.
std::string_view why_not_head_office(const client_account& account,
                                     const auth::identity& who,
                                     const listener_state& listener,
                                     const access_control& access,
                                     const tenant_table* tenants);

/// What a login depends on, as it is now. Borrowed for one call.
struct login_surroundings {
  const listener_state& listener;
  const access_control& access;
  const auth::ban_list& bans;
  actors::admission& admission;
  const overload_rules::verdict& overload;
  metrics& numbers;
  const net::endpoint& peer;
  const net::peer_certificate* certificate; ///< null: none
  bool stopping;                            ///< the node is about to end
  bool cut_off = false;     ///< no majority of its cluster answers
  bool draining = false;    ///< clients are sent to other nodes
  bool disk_faulty = false; ///< the cause of `cut_off` is this node's disk
  std::chrono::steady_clock::time_point now;
  std::chrono::steady_clock::time_point stored_now; ///< as it is stored
  std::int64_t wall_ms;
  const tenant_table* tenants = nullptr; ///< null: there are none
  bool has_devices = false;              ///< as `device_shared::has_devices`
  bool standby = false;                  ///< as `drain_gate::standby_refuses`
  bool clustered = false;
  /// The client's certificate is revoked. It is set only for `receive`.
  bool is_revoked = false;
  bool has_foreign_origin = false; ///< as `net::transport`

  /// As `client_view::is_local`.
  bool is_local() const noexcept {
    return listener.is_local() && !has_foreign_origin;
  }
};

/// The rules of a login as a plain state machine: it is told what came, and
/// answers what the connection is to do next. No socket, actor or clock.
class login {
public:
  using time_point = std::chrono::steady_clock::time_point;

  // ---- what the connection does next ---------------------------------------

  /// A CONNACK that refuses the client, and the end.
  struct refusal {
    protocol::reason_code reason;
    std::string cause; ///< for the log
    /// For the client: whose login is wrong learns nothing about who there is.
    std::string told;
    std::optional<auth::locked> locked{}; ///< whom this login locked out
    std::string link{};   ///< the authenticator that denied or failed, if any
    bool is_guess = true; ///< false: a wrong password does not count
  };
  /// The end without a word: it is no client, or not one that would read it.
  struct dismissal {
    std::string cause;
  };
  /// AUTH with this data; then the client's.
  struct challenge {
    std::vector<std::uint8_t> data;
  };
  /// The authenticators are asked; `verified` takes what they say.
  struct inquiry {
    std::shared_ptr<const auth::credentials> who;
    bool allow_anonymous;
  };
  /// The device registry is asked first; `registry_answered` takes what it
  /// says.
  struct registry_inquiry {
    std::shared_ptr<const auth::credentials> who;
    // The CONNECT's enhanced authentication, which begins if `who` is unknown.
    std::optional<std::string> method{};
    std::vector<std::uint8_t> method_data{};
  };
  /// The client is known by `by`, a name for logs; `admit` goes on.
  struct recognition {
    std::string_view by;
  };
  /// The rules are asked whether the client may publish its Will;
  /// `will_decided` takes what they say.
  struct will_question {
    auth::request what;
  };
  /// The shard of the session is asked for it.
  struct claim {};

  using step = std::variant<refusal, dismissal, challenge, inquiry, recognition,
                            will_question, claim, registry_inquiry>;

  // ---- what came -----------------------------------------------------------

  /// A packet, while `waits` is false.
  step receive(const protocol::frame& in, const login_surroundings& at);
  step verified(const auth::chain_answer& answer, const login_surroundings& at);
  /// Unlike the chain, the registry may answer `ignore`.
  step registry_answered(const registry_inquiry& asked,
                         const auth::chain_answer& answer,
                         const login_surroundings& at);
  step admit(const login_surroundings& at);
  /// @param is_unmounted  The Will's topic belongs to a registered device.
  step will_decided(bool allowed, const login_surroundings& at,
                    bool is_unmounted = false);
  /// The Will has failed a schema validation. The client is either refused, or
  /// connects without its Will.
  step will_is_invalid(bool refuses, std::string_view why,
                       const login_surroundings& at);
  /// A refusal whose cause the client is told.
  static refusal no(protocol::reason_code why, std::string_view cause);
  /// Not authorized, with a cause that only the log gets.
  static refusal denied(std::string_view cause);
  /// An ACL source failed for the Will or for a resumed subscription.
  static refusal authorization_failed(auth::decision failure);
  /// A later CONNECT with the same Client Identifier claimed the session.
  refusal superseded();
  /// The tenant or the disk has no room for another session.
  refusal no_room();
  /// The session of the Client Identifier belongs to another user.
  refusal not_the_owner();

  /// A granted session whose subscriptions are checked before CONNACK, because
  /// the ACL sources may answer late or fail, or rewrite rules have changed.
  struct resumption {
    std::shared_ptr<const shard::claim_granted> grant;
    /// The new subscriptions that the rules call for, as far as they are
    /// allowed.
    std::vector<subscription_info> moved;
    std::size_t checked = 0; ///< subscriptions of the record, then of `moved`
    std::vector<subscription_info> denied{};
  };
  void resume(std::shared_ptr<const shard::claim_granted> grant,
              std::vector<subscription_info> moved = {}) {
    resumption_.emplace(resumption{std::move(grant), std::move(moved)});
  }
  /// Null before `resume`.
  resumption* resuming() noexcept {
    return resumption_ ? &*resumption_ : nullptr;
  }
  /// Starts the timeout for one answer about a resumed subscription.
  void await_answer(time_point now) noexcept { state_ = verifying{now}; }

  /// Whether an answer is waited for, and not a packet.
  bool waits() const noexcept;
  bool claims() const noexcept {
    return std::holds_alternative<claiming>(state_);
  }
  bool awaits_registry() const noexcept {
    const auto* asked = std::get_if<verifying>(&state_);
    return asked != nullptr && asked->is_registry;
  }
  /// When it has taken too long: `overdue` then says what is to be done.
  /// @param since  when the client could have sent its CONNECT.
  std::optional<time_point> deadline(time_point since,
                                     const login_surroundings& at) const;
  step overdue(const login_surroundings& at);

  // ---- what became of it ---------------------------------------------------

  /// What the CONNECT said, as far as it holds.
  struct terms {
    protocol::protocol_version version = protocol::protocol_version::mqtt_5_0;
    std::string client_id;
    bool assigned_id = false; ///< the client has to be told
    bool clean_start = true;
    bool expiry_capped = false; ///< likewise
    bool wants_to_stay = false; ///< its session was to outlive the connection
    bool bridge = false;        ///< of another broker, before MQTT 5.0
    bool has_password = false;
    bool problem_information = true;
    bool wants_response_information = false;
    std::uint16_t keep_alive = 0; ///< seconds; 0: off
    std::uint16_t receive_maximum = 65'535;
    std::uint16_t topic_alias_maximum = 0;
    std::uint32_t expiry_interval = 0;    ///< seconds
    protocol::deviation_set deviations{}; ///< of its Will
    std::size_t packet_limit = protocol::no_packet_limit;
    std::vector<std::uint8_t> user_properties; ///< a `user_properties_view`
    std::shared_ptr<shard::will_record> will;  ///< behind the mountpoint, once
                                               ///< it is allowed
  };
  const terms& said() const noexcept { return said_; }
  const client_account& account() const noexcept { return *account_; }
  std::unique_ptr<client_account> take_account() noexcept {
    return std::move(account_);
  }
  /// Bans or rules have changed: the client may have been asked about already.
  void rules_changed() noexcept { outdated_ = true; }
  bool outdated() const noexcept { return outdated_; }

  /// @param when  by this node's clock.
  void set_arrival(const shard::connect_arrival& when) noexcept {
    arrival_ = when;
  }
  /// @param who  the connection that is answered.
  shard::claim_command command(shard::client_ref who) const;
  /// Borrows from this and from `rules`.
  protocol::connack_packet connack(bool session_present,
                                   const mqtt_options& rules) const;

  /// Whether clients that nobody recognises may come in.
  static bool takes_anonymous(const access_control& access, bool is_local);

private:
  struct awaiting_connect {};
  struct authenticating {}; ///< AUTH packets go back and forth
  struct verifying {        ///< authenticators or authorizers are asked
    time_point since;
    bool is_registry = false;
  };
  struct claiming {};
  struct refused {}; ///< the claim was

  using objection = std::optional<refusal>;

  /// The refusal for a client with the name of a device that has never
  /// connected, unless the client belongs to another tenant than the device.
  struct device_refusal {
    std::string tenant;
    refusal answer;
  };

  auth::identity identity(const login_surroundings& at) const;
  step connect(const protocol::frame& in, const login_surroundings& at);
  step malformed(const protocol::frame& in, protocol::reason_code why,
                 const login_surroundings& at);
  void take(const protocol::connect_packet& in, const mqtt_options& rules);
  objection check(const protocol::connect_packet& in,
                  const login_surroundings& at) const;
  objection check_will(const protocol::will_message& will,
                       const mqtt_options& rules) const;
  /// On a lenient listener, removes the Will or its RETAIN flag instead of
  /// refusing the client for them.
  void relax_will(std::optional<protocol::will_message>& will,
                  const mqtt_options& rules);
  void take_will(const protocol::connect_packet& in,
                 const login_surroundings& at);
  objection take_names_of_certificate(const login_surroundings& at);
  objection banned(const login_surroundings& at) const;
  objection locked_out(const protocol::connect_packet& in,
                       const login_surroundings& at) const;
  step begin_exchange(const protocol::connect_packet& in,
                      const login_surroundings& at);
  step go_on(auth_exchange::answer&& answer, const login_surroundings& at);
  std::shared_ptr<const auth::credentials>
  credentials_of(const protocol::connect_packet& in,
                 const login_surroundings& at) const;
  bool may_be_device(const protocol::connect_packet& in,
                     const login_surroundings& at) const;
  step ask_registry(const protocol::connect_packet& in,
                    const login_surroundings& at);
  /// The device's name replaces both names of the CONNECT.
  void take_device_name(const std::string& name, const login_surroundings& at);
  step ask_authenticators(const protocol::connect_packet& in,
                          const login_surroundings& at);
  /// Takes over what an authenticator or a method says about the client.
  objection take_account_of(const auth::account& who,
                            const login_surroundings& at);
  /// Refuses a name that has a password of its own, unless `by` has proved it.
  objection check_names(const auth::account& who, const auth::authenticator* by,
                        const login_surroundings& at);
  /// Takes the Client Identifier that a back end has assigned, if any.
  objection take_assigned_id(const std::string& id,
                             const login_surroundings& at);
  /// The Will follows the new Client Identifier.
  void change_client_id(const std::string& id);
  /// Precedes `take_account_of`. @param by  null for an anonymous client.
  objection take_tenant_of(const auth::account& who,
                           const auth::authenticator* by,
                           const login_surroundings& at);
  /// Counts the registry's denial at once, so that no guess at the device's
  /// secret is free, and keeps it while the authenticators are asked.
  void keep_device_refusal(const auth::authentication_answer& said,
                           const login_surroundings& at);
  /// Whether the kept refusal explains more than this denial of the chain.
  bool is_refused_as_device(const auth::chain_answer& answer) const;
  refusal refuse_as_device(const login_surroundings& at);
  /// The failure was no guess, since the client has proved to be another one.
  void retract_device_failure(const login_surroundings& at) const;
  objection join_tenant(const login_surroundings& at);
  objection mount(const login_surroundings& at);
  step claim_session(const login_surroundings& at);
  static refusal drained(const login_surroundings& at,
                         protocol::protocol_version version);

  std::variant<awaiting_connect, authenticating, verifying, claiming, refused>
    state_;
  terms said_;
  shard::connect_arrival arrival_;
  std::unique_ptr<client_account> account_ = std::make_unique<client_account>();
  std::string_view method_;                  ///< of `account_`; empty: none
  std::vector<std::uint8_t> final_data_;     ///< Authentication Data of CONNACK
  std::vector<std::string> path_attributes_; ///< as in `auth::account`
  std::optional<resumption> resumption_;
  std::optional<device_refusal> device_refusal_;
  std::uint64_t account_key_ = 0;   ///< as `shard::session_user::account`
  std::uint64_t password_hash_ = 0; ///< only to recognize a repeated wrong one
  bool has_blank_tenant_ = false;   ///< as `auth::account`
  bool outdated_ = false;
};

/// Whether the connection is closed without a CONNACK. Libraries such as
/// MQTT.js take any refusing CONNACK for final, but retry after a closed
/// socket. A node that cannot serve anybody for now must therefore look like a
/// crashed one.
inline bool is_refused_silently(protocol::reason_code why,
                                const login_surroundings& at) noexcept {
  using protocol::reason_code;
  return (at.stopping || at.cut_off || at.draining || at.standby)
         && (why == reason_code::server_unavailable
             || why == reason_code::server_busy
             || why == reason_code::use_another_server);
}

} // namespace troupe::actors
