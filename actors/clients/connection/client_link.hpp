#pragma once
// What a session needs from whatever connects it to its client.

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/client_deviations.hpp"
#include "actors/clients/connection/topic_aliases.hpp"
#include "actors/clients/connection/writer.hpp"
#include "actors/clients/login/login.hpp"
#include "protocol/codec.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <string_view>

namespace troupe::actors {

/// The only view that `session` has of its client. It encodes packets into a
/// `writer`. A derived class carries those bytes to the client and implements
/// the virtual functions: `connection` does so for MQTT over a socket.
///
/// Everything that a delivery calls is not virtual, and reads only members of
/// this class. For the reactor's thread.
class client_link : public pinned_on<client_reactor>, protected net::flushable {
public:
  client_link(caf::actor_config& config, client_reactor& on,
              const listener_state& of, const net::endpoint& peer)
    : pinned_on(config, on),
      is_lenient_(of.options().lenient),
      scope_(of),
      connected_at_(on.now()),
      peer_(peer) {}

  // ---- the client ----------------------------------------------------------

  protocol::protocol_version version() const noexcept { return version_; }
  client_ref self() const noexcept { return self_; }
  const net::endpoint& remote() const noexcept { return peer_; }
  const listener_state& scope() const noexcept { return scope_; }
  /// What holds for clients of its listener.
  const mqtt_options& limits() const noexcept { return scope_.mqtt(); }
  /// The receiver's limit, fixed header included.
  std::size_t packet_limit() const noexcept { return packet_limit_; }
  /// As far as it is known by now.
  virtual auth::identity identity() const = 0;
  /// The account of a connected client.
  const client_account& account() const noexcept;
  const topic_mount& mount() const noexcept { return account().mount; }
  /// The size of the mountpoint, without a look at the account.
  std::size_t mount_size() const noexcept { return mount_size_; }
  /// Empty for a client of the head office.
  std::string_view tenant_name() const noexcept {
    return account_ ? std::string_view{account_->tenant} : std::string_view{};
  }
  /// See `topic_mount::is_outside_tenant`.
  bool is_outside_tenant(std::string_view topic) const noexcept {
    return topic.size() <= mount_size_ && mount().is_outside_tenant(topic);
  }
  /// Bytes of `topic`'s front that are its mountpoint.
  std::uint16_t prefix_of(std::string_view topic) const noexcept {
    return mount_size_ != 0
             ? static_cast<std::uint16_t>(account_->mount.size_in(topic))
             : std::uint16_t{0};
  }
  bool is_lenient() const noexcept { return is_lenient_; }
  /// Whether the client may deviate from MQTT. If so, it counts the deviation.
  bool tolerates(protocol::deviation kind);
  topic_aliases& ensure_aliases();
  /// From now on, packets are encoded as the client's CONNECT asks.
  void take_terms(const login::terms& said) noexcept;

  // ---- packets to the client -----------------------------------------------

  /// False while so much waits for the socket that more should be queued.
  bool writable() const noexcept {
    return !writer_.has_buffer()
           || writer_.size() < scope_.options().output_high_watermark;
  }
  /// Whether its socket takes no more for now.
  bool blocked() const noexcept { return writer_.is_blocked(); }
  /// How long the peer of its blocked socket has acknowledged nothing.
  std::chrono::milliseconds blocked_for() const noexcept;
  /// A CONNACK that refuses the client is written when the connection ends.
  void send_connack(const protocol::connack_packet& packet);
  void send_auth(protocol::reason_code reason, std::string_view method,
                 protocol::bytes_view data);
  void send_pingresp();
  void send(const protocol::message& message, const protocol::delivery& how);
  void send_ack(protocol::packet_type type, std::uint16_t packet_identifier,
                protocol::reason_code reason);
  void send_suback(std::uint16_t packet_identifier,
                   std::span<const protocol::reason_code> reasons);
  void send_unsuback(std::uint16_t packet_identifier,
                     std::span<const protocol::reason_code> reasons);

  // ---- authorization -------------------------------------------------------

  /// Whether there are ACL rules for this client.
  bool asks_rules() const noexcept {
    return (here().access().authorization != nullptr || has_login_acl_)
           && scope_.options().authorization;
  }
  /// Call it whenever `client_account::login_acl` may have changed.
  void note_login_acl(const client_account& of) noexcept {
    has_login_acl_ = of.login_acl != nullptr;
  }
  /// Whether an ACL source may answer late.
  bool rules_may_wait() const noexcept {
    return here().access().may_answer_late();
  }
  /// Whether the client may subscribe to it. With `later`, its packet is held.
  /// With a failure, the packet must not be acknowledged.
  virtual auth::decision
  may_subscribe(const protocol::subscription_request& one) = 0;
  /// Whether the current ACL would let the client subscribe to `topic`.
  /// @returns `allow`, `deny` or `later`. After `later`, the link either calls
  ///          `session::go_on` or closes.
  virtual auth::decision may_have(std::string_view topic,
                                  protocol::qos qos) = 0;
  /// Whether the client may get a message below `devices::things_prefix`.
  /// @returns as `may_have`, or `ignore` if it is like any other message.
  virtual auth::decision may_receive(const protocol::message& message,
                                     protocol::qos qos) = 0;
  /// Whether `may_subscribe` has just found a device in the filter that the
  /// client's tenant can see. Such a filter has no mountpoint.
  virtual bool names_visible_device(std::string_view filter) const = 0;

  // ---- flow control and the end --------------------------------------------

  /// Does not read it for a while: more waits than should.
  /// @param bytes  that it has just published: small ones cause little of that.
  virtual void slow_down(std::size_t bytes) = 0;
  struct rate_use {
    std::uint64_t messages = 0; ///< counts against the listener's rate
    std::uint64_t bytes = 0;    ///< counts against the listener's rate
    /// Or else the device of a shadow or job request.
    std::optional<std::string_view> device{};
  };
  /// Counts packets that are served in any case. Beyond their rate, the
  /// client's next packets wait.
  virtual void charge(const rate_use& used) = 0;
  /// The shards have finished the client's publications, or its subscription
  /// requests, so a packet that waits for them may go on.
  virtual void publications_committed() = 0;
  /// Ends the connection; in MQTT 5.0 says why first.
  /// @param discard  the session ends, whatever its expiry.
  virtual void close(protocol::reason_code why, std::string_view cause,
                     bool discard = false) = 0;
  /// Ends the connection because a subscription was removed.
  void close_after_lost_subscription();
  /// How long the shard holds the Will back if the connection ends now.
  virtual std::uint16_t will_hold_s() const noexcept = 0;
  /// Whether a takeover or a drain is about to end the connection.
  virtual bool is_leaving() const noexcept = 0;
  /// Whether a packet of the client waits, which acknowledgements may pass.
  virtual bool waits() const noexcept = 0;

  // ---- latency -------------------------------------------------------------

  /// How long the current PUBLISH has waited at the gate.
  std::chrono::steady_clock::duration gate_wait() const noexcept {
    return gate_wait_;
  }
  /// When a message began to wait for this client. Its time offline is no
  /// delay.
  std::chrono::steady_clock::time_point
  due_since(const protocol::message& message) const noexcept {
    return std::max(here().arrival_of(message), connected_at_);
  }
  std::chrono::steady_clock::time_point connected_at() const noexcept {
    return connected_at_;
  }

protected:
  output& out() { return writer_.buffer(here().outputs()); }
  /// Has the output written at the end of the iteration by `flush`, or at once
  /// by `write` if there is a lot of it.
  void wants_flush();
  /// @param may_end  false: the session may be in the middle of a delivery, so
  ///                 a broken socket is left to `flush`.
  virtual void write(bool may_end) = 0;
  /// Has the reactor release the buffers when the client has become quiet.
  void hold_buffers();
  std::string peer() const;

  // A delivery reads only the members up to `publishes_sent_`.
  protocol::protocol_version version_ = protocol::protocol_version::mqtt_5_0;
  bool holds_buffers_ = false;
  bool has_login_acl_ = false;
  bool problem_information_ = true;
  const bool is_lenient_; ///< A reload must not change it within a packet.
  std::uint16_t mount_size_ = 0; ///< of `mount`
  const listener_state& scope_;
  writer writer_;
  std::unique_ptr<topic_aliases> aliases_; ///< null: there are none
  std::size_t packet_limit_ = protocol::no_packet_limit;
  std::chrono::steady_clock::time_point connected_at_;
  std::uint64_t publishes_sent_ = 0;
  std::chrono::steady_clock::duration gate_wait_{};
  /// Null until the session is there, and for an empty account.
  std::unique_ptr<client_account> account_;
  client_ref self_;
  net::endpoint peer_; ///< kept: a socket that was reset cannot tell it
  client_deviations deviations_;

private:
  void encode_for_this_client(const protocol::message& published,
                              protocol::delivery how);
  void encode(const protocol::message& message, const protocol::delivery& how);
};

} // namespace troupe::actors
