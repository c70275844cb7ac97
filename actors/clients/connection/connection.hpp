#pragma once
// One client's socket.

#include "actors/clients/access/client_access.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/client_info.hpp"
#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/client_input.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/client_stream.hpp"
#include "actors/clients/connection/client_throttle.hpp"
#include "actors/clients/connection/end_reasons.hpp"
#include "actors/clients/connection/packet_handler.hpp"
#include "actors/clients/connection/subscribe_barrier.hpp"
#include "actors/clients/connection/wait_state.hpp"
#include "actors/clients/login/login_runner.hpp"
#include "protocol/codec.hpp"

#include <memory>
#include <optional>
#include <string>

namespace troupe::actors {

class session;

/// The `client_link` of an MQTT client. It reads the packets of its
/// `client_stream` as far as its `wait_state` allows. `login_runner` handles
/// them until the client has a session, and `packet_handler` handles the rest.
/// `client_access` decides what the client may do.
class connection final
  : public typed_pinned_actor<connection, connection_interface, client_link>,
    private net::socket_handler,
    private net::timing_wheel::timer {
public:
  connection(caf::actor_config& config, client_reactor& on,
             client_stream stream, const listener_state& of,
             const net::endpoint& peer = {});

  ~connection() override;

  const char* name() const override { return "connection"; }
  /// Registers with the reactor and begins to read. Called once.
  void begin(actor_handle self);
  /// Goes on with what comes before MQTT. By the reactor, when its turn has
  /// come.
  void open();
  /// Reads what its transport still has. By the reactor.
  void read_on();
  /// The stream can be read or written. The reactor calls this for a socket,
  /// and the creator of a transport without one calls it on the reactor's
  /// thread.
  void on_ready(std::uint32_t events) override;

  // ---- the answers to its claim, see actors/routing/messages.hpp
  // -------------------

  void handle(const claim_granted_ptr& grant);
  void handle(const claim_superseded& x);
  void handle(const claim_late& x);
  void handle(const claim_refused& x);

  // ---- for its session, see `client_link` ----------------------------------

  auth::identity identity() const override;
  auth::decision
  may_subscribe(const protocol::subscription_request& one) override;
  auth::decision may_have(std::string_view topic, protocol::qos qos) override;
  auth::decision may_receive(const protocol::message& message,
                             protocol::qos qos) override;
  bool names_visible_device(std::string_view filter) const override;
  void slow_down(std::size_t bytes) override;
  void charge(const rate_use& used) override;
  void publications_committed() override;
  std::uint16_t will_hold_s() const noexcept override;
  bool is_leaving() const noexcept override { return state_.is_leaving(); }
  bool waits() const noexcept override { return state_.waits(); }

  // ---- for its parts -------------------------------------------------------

  client_view view() const;
  /// Gives a late answer to the login, unless that is over.
  /// @param answer  takes the `login_runner`, and returns its progress.
  template <class F>
  void continue_login(const F& answer) {
    if (stream_.is_open() && login_)
      guarded([&] { follow(answer(*login_)); });
  }

  // ---- for its reactor -----------------------------------------------------

  /// The `publish_gate` lets the client go on, as far as its `pass` says.
  void admitted();
  gate_pass& pass() { return throttle_.pass(); }
  /// Hooks have finished with the PUBLISH or the Will that it holds.
  void hook_answered(const hooked_packet& hooked);
  /// Gives buffers back that a quiet client does not need.
  /// @returns false if it was not quiet for `actors.idle_buffer_release`.
  bool release_buffers();
  /// Whether it has its grant, and the ACL has yet to allow the session.
  bool is_resuming() const noexcept {
    return login_ && login_->state().resuming() != nullptr;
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
      report_crash(e.what());
      end(false, false, {"internal error"});
    }
  }

  // ---- for operators -------------------------------------------------------

  /// Nothing before CONNACK.
  std::optional<client_info> describe() const;
  session* its_session() const noexcept { return session_; }
  /// PUBLISH packets and bytes of MQTT, both ways.
  std::uint64_t messages() const noexcept {
    return packets_.publishes() + publishes_sent_;
  }
  std::uint64_t bytes() const noexcept {
    return input_.received() + writer_.bytes_sent();
  }
  const std::string* user_name() const noexcept {
    return account_ && account_->user_name ? &*account_->user_name : nullptr;
  }
  net::endpoint local() const { return stream_.local(); }
  /// When the client was accepted, since 1970; 0 before that. The clock is read
  /// once, because users match the events of a connection by this value.
  std::int64_t connected_at_ms() const noexcept { return connected_at_ms_; }
  /// See `shard::claim_command::announces`.
  bool announces() const noexcept { return announces_; }

private:
  // Only the mailbox delivers these; see `client_table::send`.
  friend typed_pinned_actor;
  void handle(const eviction& by);
  void handle(const kick& x);
  void handle(const redirection& x);
  void handle(const rights_changed& change);
  void handle(const limits_changed& change);
  void handle(const subscription_order_ptr& order);
  void handle(const acl_answer_ptr& answer);
  void handle(const device_answer_ptr& answer);

  void on_end() override;
  void on_timer() override {
    guarded([this] { time_passed(); });
  }
  void flush() override;
  /// Returns a function that calls `f` with this connection, if it still
  /// exists.
  template <class F>
  auto callback(F f) const {
    return [on = &here(), self = self_, f] {
      if (auto* client = on->clients().connection_of(self))
        client->guarded([&] { f(*client); });
    };
  }

  // connection_open.cpp
  void open_on(bool to_the_end);
  void stream_failed(const client_stream::failure& why);

  // connection_read.cpp
  /// @param to_the_end  the other side has ended: nothing more will be told.
  void read(bool to_the_end);
  /// How many bytes the next read may take; 0: none for now.
  std::size_t read_limit();
  /// Handles `input_` and `fresh`, which may be empty. If a packet has to wait,
  /// the acknowledgements and pings behind it are still handled.
  void take(protocol::bytes_view fresh);
  /// Consumes whole packets; @returns bytes used, or nullopt: it was closed.
  std::optional<std::size_t> consume(protocol::bytes_view in);
  /// Handles the first packet, unless it has to wait.
  /// @param buffered  its bytes and those behind it.
  /// @returns whether the packet is finished.
  bool offer(protocol::frame& in, std::size_t buffered);
  /// Finds the first reason that holds the packet, and asks for its answer.
  std::optional<wait_reason> reason_to_wait(const protocol::frame& in,
                                            std::size_t buffered);
  /// @returns false if the connection has ended.
  bool on_packet(const protocol::frame& in);

  // connection_session.cpp
  void follow(const login_runner::progress& next);
  /// Ends the login with a session and CONNACK. If the socket is closed
  /// already, it gives the session back to its shard.
  void begin_session(const shard::claim_granted& grant);
  /// CONNACK is held back for the routes and the automatic subscriptions.
  void acknowledge_connect(const std::shared_ptr<login_runner>& over,
                           const shard::claim_granted& grant);
  void release_connack();

  // connection_eviction.cpp
  /// Ends a leaving connection, once its last packets are read and committed.
  void give_way();
  void finish_redirect();

  // connection_access.cpp
  /// Handles an expired login, and answers that are overdue. It may end the
  /// connection.
  void check_access_deadlines();
  /// @returns how many subscriptions there were.
  std::size_t drop_what_is_not_allowed();

  // connection_time.cpp
  /// @returns whether the reason is new.
  bool wait_for(wait_reason reason);
  /// Every answer, timeout and new phase ends its reasons here. Nothing else
  /// resumes reading after a wait.
  void resume_input(wait_reasons ended);
  wait_state::time_point deadline_of(connection_timer which) const;
  void arm_timer();
  void time_passed();
  void expire(connection_timer which);

  // connection_write.cpp
  void write(bool may_end) override;
  void on_write_error(int error, bool may_end);

  void watch_again();
  void dismiss(const packet_handler::dismissal& why);
  void close(protocol::reason_code why, std::string_view cause,
             bool discard = false) override;
  void end(bool discard_will, bool discard, const ending& why);
  void leave_reactor();

  client_stream stream_; ///< A claim may still be under way after it is closed.
  wait_state state_;
  bool left_unread_ = false; ///< `read` stopped before the socket was empty
  bool redirected_ = false;  ///< a drain has ended the connection
  bool ended_by_failure_ = false; ///< see `packet_handler::dismissal`
  bool clean_start_ : 1 = true;
  bool announces_ : 1 = false;
  /// In a cluster, CONNACK may precede the commit of the session's claim.
  client_events::claim_result claim_ = client_events::claim_result::committed;
  std::uint16_t keep_alive_ = 0; ///< seconds, 0: off
  session* session_ = nullptr;   ///< null: not connected yet, or any more
  client_input input_;
  [[no_unique_address]] packet_handler packets_; ///< shares its padding
  /// It holds as the CONNACK said; 0: the client was told none.
  std::uint32_t told_packet_max_ = 0;
  client_access access_;
  std::unique_ptr<login_runner> login_; ///< null: it is over
  /// When a packet came last, or a good part of a large one.
  std::chrono::steady_clock::time_point last_heard_;
  std::int64_t connected_at_ms_ = 0;
  client_throttle throttle_;
  subscribe_barrier feeds_;
};

} // namespace troupe::actors
