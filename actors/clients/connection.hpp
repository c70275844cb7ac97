#pragma once
// One client's socket.

#include "actors/clients/client_info.hpp"
#include "actors/clients/client_link.hpp"
#include "actors/clients/end_reasons.hpp"
#include "actors/clients/handshake.hpp"
#include "actors/clients/login.hpp"
#include "actors/clients/pace.hpp"
#include "actors/clients/permissions.hpp"
#include "actors/routing/reactor.hpp"
#include "net/tcp.hpp"
#include "net/transport.hpp"
#include "protocol/byte_buffer.hpp"
#include "protocol/codec.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {

class session;

/// The `client_link` of an MQTT socket. It reads and decodes packets, and
/// decides when to stop reading. `handshake` precedes MQTT, `login` handles the
/// packets until the client has a session, and `session` handles the rest.
/// `permissions` keeps the decisions of the ACL.
class connection final
  : public typed_pinned_actor<connection, connection_interface, client_link>,
    private net::socket_handler,
    private net::timing_wheel::timer {
public:
  connection(caf::actor_config& config, reactor& on, int fd,
             const listener_state& of, const net::endpoint& peer = {});
  ~connection() override;

  const char* name() const override { return "connection"; }
  /// Registers with the reactor and begins to read. Called once.
  void begin(actor_handle self);
  /// Goes on with what comes before MQTT. By the reactor, when its turn has
  /// come.
  void open();
  /// Reads what its transport still has. By the reactor.
  void read_on();

  // ---- its interface, see actors/messages.hpp ------------------------------

  void handle(const claim_granted_ptr& grant);
  void handle(const claim_superseded& x);
  void handle(const claim_late& x);
  void handle(const claim_refused& x);
  void handle(const eviction& by);
  void handle(const kick& x);

  // ---- for its session, see `client_link` ----------------------------------

  auth::identity identity() const override;
  auth::decision
  may_subscribe(const protocol::subscription_request& one) override;
  auth::decision may_have(std::string_view topic, protocol::qos qos) override;
  auth::decision may_receive(const protocol::message& message,
                             protocol::qos qos) override;
  bool names_visible_device(std::string_view filter) const override;
  void slow_down(std::size_t bytes) override;
  void publications_committed() override;
  void close(protocol::reason_code why, std::string_view cause,
             bool discard = false) override;
  std::uint16_t will_hold_s() const noexcept override;
  bool is_leaving() const noexcept override { return giving_way_.has_value(); }

  // ---- for its reactor -----------------------------------------------------

  /// Gives buffers back that a quiet client does not need.
  /// @returns false if it was not quiet for `actors.idle_buffer_release`.
  bool release_buffers();
  /// Whether it has its grant, and the ACL has yet to allow the session.
  bool is_resuming() const noexcept {
    return login_ && login_->resuming() != nullptr;
  }
  /// If a request waits for a shard, a number that changes with any progress.
  std::optional<std::uint64_t> awaited_answer() const;
  /// Runs `f` for the client: what it throws ends this one and no other.
  template <class F>
  void guarded(F&& f) {
    const caf::strong_actor_ptr keep{ctrl()};
    try {
      f();
    } catch (const std::exception& e) {
      here().report_crash(*this, e.what());
      end(false, false, {"internal error"});
    }
  }

  // ---- for operators -------------------------------------------------------

  /// Bans, and with `rules` also those about who may do what, have changed:
  /// ends it if it may not be here any more.
  void check_again(bool rules);
  /// Ends the connection because an ACL source failed. The packet in question
  /// is not acknowledged, and the end does not count as flapping.
  void close_after_failure(bool busy);
  /// Sends a connected client to another node. As in a takeover, the packets
  /// that have arrived are handled and their publications are committed first.
  /// @param force  ends the connection now if it was asked to leave before.
  /// @returns false if it was leaving already.
  bool redirect(bool force);
  std::size_t subscription_count() const noexcept;
  /// Saves the next `may_subscribe` the lookup of this device.
  void remember_device(std::string_view name,
                       const device_registration& registration);
  /// The limits of its listener have changed.
  void limits_changed();
  /// Nothing before CONNACK.
  std::optional<client_info> describe() const;
  session* its_session() const noexcept { return session_; }
  /// PUBLISH packets and bytes of MQTT, both ways.
  std::uint64_t messages() const noexcept {
    return publishes_received_ + publishes_sent_;
  }
  std::uint64_t bytes() const noexcept {
    return bytes_received_ + writer_.bytes_sent();
  }
  /// How long its socket has taken nothing.
  std::chrono::milliseconds blocked_for() const noexcept;
  const std::string* user_name() const noexcept {
    return account_ && account_->user_name ? &*account_->user_name : nullptr;
  }
  net::endpoint local() const { return net::endpoint::local_of(fd_); }
  std::chrono::steady_clock::time_point connected_at() const noexcept {
    return connected_at_;
  }

private:
  /// In a cluster: the shards that catch up for the SUBSCRIBE packets that have
  /// been read. Packets that are read later need another catch-up.
  struct catch_up {
    std::vector<bool> asked; ///< by shard
    std::size_t pending = 0;
  };
  /// In a cluster, CONNACK may precede the commit of the session's claim.
  enum class claim_state : std::uint8_t {
    committed,
    early,
    awaited, ///< It is early, and a PUBLISH waits for the commit.
    lost,    ///< It was early, and another connection has got the session.
  };
  /// What happens if an ACL source cannot answer at once.
  enum class if_late : std::uint8_t {
    hold_packet,
    go_on,      ///< The answer arrives in `on_decided`.
    do_not_ask, ///< The source is not asked at all.
  };

  void on_end() override;
  void on_ready(std::uint32_t events) override;
  void on_timer() override {
    guarded([this] { time_passed(); });
  }
  void time_passed();
  void flush() override;

  /// @param to_the_end  the other side has ended: nothing more will be told.
  void read(bool to_the_end);
  /// So much is read before others have their turn.
  std::size_t read_budget() const noexcept;
  /// Bytes of the largest packet that it may send.
  std::size_t packet_max() const noexcept;
  void take(protocol::bytes_view fresh);
  /// Consumes whole packets; @returns bytes used, or nullopt: it was closed.
  std::optional<std::size_t> consume(protocol::bytes_view in);
  bool on_packet(const protocol::frame& in);
  bool on_publish(const protocol::frame& in);
  bool on_disconnect(const protocol::frame& in);
  // connection_open.cpp
  void open_on(bool to_the_end);
  /// @returns whether what follows the header may be read now.
  bool read_proxy_header();
  void opened();
  void end_transport() noexcept;
  void handshake_timed_out();
  void transport_failed();
  /// As recv(2).
  ssize_t receive_some(std::uint8_t* to, std::size_t room);
  // connection_login.cpp
  login_surroundings surroundings() const;
  bool on_login(const protocol::frame& in);
  /// Does what the login wants next.
  /// @returns false: the connection is ended.
  bool carry_out(login::step&& next);
  bool carry_out(const login::refusal& x);
  bool carry_out(const login::dismissal& x);
  bool carry_out(const login::challenge& x);
  bool carry_out(const login::inquiry& x);
  bool carry_out(const login::recognition& x);
  bool carry_out(const login::will_question& x);
  bool carry_out(const login::claim& x);
  /// And nothing that it has sent waits in the socket.
  bool peer_has_closed() const noexcept;
  /// @param fresh_until  as `claim_command::fresh_until`, by this node's clock.
  void claim_session(shard::time_point fresh_until, bool is_repeated = false);
  void verified(const auth::chain_answer& answer);
  void send_auth(protocol::reason_code reason, std::string_view method,
                 protocol::bytes_view data);
  void refuse(protocol::reason_code why, std::string_view cause,
              std::string_view told, std::string_view authenticator = {});
  /// Ends who is no client yet, and says why in the log.
  void turn_away(std::string_view cause, std::string_view authenticator = {});
  /// A client that is connected proves again who it is.
  bool on_auth(const protocol::frame& in);
  void log_lock(auth::locked whom, const auth::identity& who) const;
  auth::chain_answer unless_account_is_locked(const auth::credentials& asked,
                                              auth::chain_answer answer) const;
  // connection_session.cpp
  void claim_again();
  /// Checks the subscriptions of `login::resuming`, one after the other.
  void check_resumed_session();
  /// Creates the session and sends CONNACK. If the socket is closed already, it
  /// gives the session back to its shard.
  void begin_session(const shard::claim_granted& grant);
  // connection_eviction.cpp
  /// Another connection takes the session over, once the last words of this
  /// client are heard.
  void give_way();
  void finish_redirect();
  void count_flapping(const std::string& client_id);
  // connection_registry.cpp
  bool carry_out(const login::registry_inquiry& x);
  void registry_answered(const login::registry_inquiry& asked,
                         const auth::authentication_answer& said);
  /// Disconnects an ordinary client whose name was registered during its login.
  /// Once its claim is committed, the shard does that for later registrations.
  void check_still_unregistered();
  /// Takes over the current ACL rules of a device's kind.
  /// @returns whether they have changed.
  bool follow_device_kind();
  // connection_tenant.cpp
  void reserve_tenant_session(shard::claim_command& claim) const;
  /// Whether the packet is a PUBLISH that has to wait for the tenant's rates.
  bool waits_for_tenant(const protocol::frame& in);
  void count_for_tenant(const protocol::publish_packet& in) const;
  /// Follows a change of the tenant.
  /// @returns false if the tenant was deleted, and the connection has ended.
  bool check_tenant();
  // connection_claim.cpp
  /// Whether the packet has to wait for the commit of an early claim.
  bool waits_for_claim(const protocol::frame& in);
  /// See `claim_note`.
  void note_claim(bool is_confirmed);
  void claim_committed(const shard::claim_granted& grant);
  void claim_lost();
  /// Publishes and logs that a client is connected, once its claim is
  /// committed.
  void report_start(bool session_present);
  /// Logs the presence of a registered device. Other clients have none.
  void report_presence(bool online, std::string_view reason);
  /// Publishes and logs that the connection of a client with a session ends.
  void report_end(const ending& why);
  // connection_access.cpp
  auth::decision may(const auth::request& what, if_late late);
  auth::authorization_chain::verdict ask_chain(const auth::request& what,
                                               if_late late);
  /// A callback for any thread that has `on_decided` called on the reactor.
  auth::authorization_chain::answered
  answer_callback(const auth::request& what) const;
  /// The account of the login, and later that of the connected client.
  const client_account& current_account() const noexcept {
    return login_ ? login_->account() : account();
  }
  /// Keeps the whole certificate if a back end needs it.
  void load_encoded_certificate();
  void note_failure(std::string_view topic, std::string_view source) const;
  /// Tells traces and rules. @param by  empty: it was known already.
  void note_decision(const auth::request& what, auth::decision answer,
                     std::string_view by) const;
  void on_decided(const permissions::question& asked,
                  const auth::authorization_chain::verdict& answer,
                  std::uint64_t generation);
  void go_on_after_answer();
  /// When `check_access_deadlines` is due next, for a connected client.
  std::chrono::steady_clock::time_point access_deadline() const;
  /// Handles an expired login, and answers that are overdue. It may end the
  /// connection.
  void check_access_deadlines();
  void login_expired();
  /// With `later`, the packet is held.
  auth::decision may_publish(const protocol::publish_packet& in,
                             device_publication& how);
  /// Like `may_have`, for a topic or filter without the mountpoint.
  auth::decision may_deliver(const auth::request& what);
  /// Whether the ACL now denies a Will that its shard cannot check.
  bool is_will_denied();
  /// @returns how many subscriptions there were.
  std::size_t drop_what_is_not_allowed();
  /// Ends the connection because a subscription was removed.
  void close_after_lost_subscription();
  /// Whether a packet waits for the rules.
  bool holds() const noexcept { return permissions_ && permissions_->holds(); }
  /// Whether this packet was held, or a part of it is done: it is counted and
  /// traced already.
  bool looks_again() const noexcept {
    return done_in_part_ || (permissions_ && permissions_->looks_again());
  }
  // connection_device_topics.cpp
  bool concerns_devices(std::string_view topic) const noexcept;
  topic_user as_topic_user() const;
  /// Whether the client counts as having an explicit rule for every topic.
  bool needs_no_rule() const noexcept;
  /// Whether an explicit rule allows it. Only unless `rules_may_wait()`.
  bool has_rule_at_once(auth::request what);
  permissions& ensure_permissions();
  /// Null unless the device in the topic was looked up lately.
  const device_registration* registration_for(std::string_view topic) const;
  void look_up_device(std::string_view topic);
  /// @param registration  nullopt: the lookup has failed.
  void on_looked_up(const std::string& name,
                    const std::optional<device_registration>& registration);
  // The next three hold the packet if they return `later`.
  auth::decision may_with(topic_right right, auth::request what);
  /// @param may_request  see `right_to_publish`.
  auth::decision may_publish_for_device(const auth::request& what,
                                        bool may_request,
                                        device_publication& how);
  auth::decision may_subscribe_to_device(const auth::request& what);
  /// Whether a subscription stays whatever the ACL says, because `may_receive`
  /// decides about each of its messages.
  bool is_checked_on_delivery(std::string_view filter) const noexcept;
  auth::decision has_rule_to_receive(std::string_view topic, protocol::qos qos);
  // connection_time.cpp
  /// Whether an answer of somebody else, or time, is waited for.
  bool waits() const noexcept {
    return (login_ && login_->waits()) || holds() || behind_publications_
           || behind_others_ || paced() || claim_ == claim_state::awaited
           || (catch_up_ && catch_up_->pending != 0);
  }
  /// Whether this SUBSCRIBE has to wait for the feeds of its shards. One that
  /// lags would deliver older messages to the new subscription, and a leader
  /// without its route would leave newer ones out.
  bool waits_for_feeds(const protocol::frame& in);
  void feed_caught_up();
  /// Holds the output back until the leaders have a resumed session's routes
  /// and the feeds have caught up, so that a message which is published after
  /// CONNACK reaches the session.
  void await_routes(const shard::session_record& resumed);
  void stop_awaiting_routes();
  bool paced() const noexcept { return pace_ && pace_->waits(); }
  pace& its_pace();
  /// Goes on with what came meanwhile.
  void take_what_waited();
  /// Leaves what has come to another turn: others have theirs first.
  void let_others_in();
  void charge(std::uint64_t messages, std::uint64_t bytes);
  bool commits_late() const noexcept;
  std::chrono::steady_clock::time_point keep_alive_end() const noexcept;
  void arm_timer();

  bool fail(protocol::reason_code why, std::string_view cause);
  void end(bool discard_will, bool discard, const ending& why);
  void close_socket();
  void leave_reactor();
  // connection_write.cpp
  writer::target write_target() const noexcept;
  void write(bool may_end) override;
  void on_write_error(int error, bool may_end);
  // connection_trace.cpp; only while something is traced
  void trace_connect() const;
  void trace_cause(std::string_view event, std::string_view cause) const;
  void trace_refused(protocol::reason_code why, std::string_view cause) const;
  void trace_connected(bool session_present) const;
  void trace_in(const protocol::frame& in) const;
  void trace_decision(const auth::request& what, auth::decision answer,
                      std::string_view by) const;
  /// Edge-triggered: a change is told once, and what is there already when
  /// the socket is watched again.
  std::uint32_t wanted_events() const noexcept;
  void watch_again();
  void pause_reading(bool pause);
  /// A line of the log that says who it is.
  void log(log_level level, std::string_view cause, std::string_view text,
           std::string_view topic = {}) const;
  void log(const auth::identity& who, log_level level, std::string_view cause,
           std::string_view text, std::string_view topic = {},
           std::string_view authenticator = {}) const;

  int fd_; ///< -1: closed, but a claim may still be under way
  bool reading_paused_ = false;
  /// A SUBSCRIBE waits for what the client published or unsubscribed before.
  bool behind_publications_ = false;
  bool behind_others_ = false; ///< see `let_others_in`
  /// The first packet that waits: the rest of it is for another turn.
  bool done_in_part_ = false;
  bool left_unread_ = false; ///< `read` stopped before the socket was empty
  bool read_queued_ = false; ///< waits for `read_on`
  bool redirecting_ = false; ///< `giving_way_` is for a drain, not a takeover
  bool redirected_ = false;  ///< a drain has ended the connection
  bool ended_by_failure_ = false; ///< see `close_after_failure`
  claim_state claim_ = claim_state::committed;
  bool problem_information_ = true;
  bool clean_start_ = true;
  bool outlives_connection_ = false;   ///< the session was to, by the CONNECT
  std::optional<eviction> giving_way_; ///< as soon as no packet is held
  std::uint16_t keep_alive_ = 0;       ///< seconds, 0: off
  std::uint64_t publishes_received_ = 0;
  std::uint64_t bytes_received_ = 0; ///< of MQTT

  /// Limits that hold as its CONNACK said; 0: it was told none.
  struct {
    std::uint16_t topic_alias_maximum = 0;
    std::uint32_t packet_max = 0;
  } told_;
  std::size_t last_words_ = 0;   ///< bytes to read while giving way
  session* session_ = nullptr;   ///< null: not connected yet, or any more
  std::unique_ptr<login> login_; ///< null: it is over
  protocol::byte_buffer input_;  ///< of an unfinished packet
  std::unique_ptr<handshake> handshake_;      ///< null: it is over
  std::unique_ptr<net::transport> transport_; ///< null: the socket itself
  std::unique_ptr<net::peer_certificate> certificate_; ///< of a TLS client
  /// When a packet came last, or a good part of a large one.
  std::chrono::steady_clock::time_point last_heard_;
  std::chrono::steady_clock::time_point connected_at_;
  std::unique_ptr<permissions> permissions_; ///< null: nothing was asked
  /// The ACL check of the Will. After the login it is kept only for
  /// `is_will_denied`.
  std::unique_ptr<permissions::question> will_;
  std::unique_ptr<catch_up> catch_up_;
  std::unique_ptr<pace> pace_; ///< null: as it likes
};

} // namespace troupe::actors
