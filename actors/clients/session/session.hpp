#pragma once
// The live session of one Client Identifier.

#include "actors/clients/client_info.hpp"
#include "actors/clients/client_reactor.hpp"
#include "actors/clients/groups/group_cursors.hpp"
#include "actors/clients/session/backlog_merger.hpp"
#include "actors/clients/session/checkpoint_writer.hpp"
#include "actors/clients/session/client_publisher.hpp"
#include "actors/clients/session/qos2_journal.hpp"
#include "actors/clients/session/receipt_reporter.hpp"
#include "actors/clients/session/resume_guard.hpp"
#include "actors/clients/session/retained_reader.hpp"
#include "actors/clients/session/session_sender.hpp"
#include "actors/clients/session/stream_readers.hpp"
#include "actors/clients/session/subscription_handler.hpp"
#include "actors/clients/session/subscriptions.hpp"
#include "actors/devices/topic_access.hpp"
#include "actors/quotas/reply_credit.hpp"
#include "actors/routing/quota_exemptions.hpp"
#include "devices/receipt.hpp"
#include "protocol/client_session.hpp"
#include "protocol/origin.hpp"
#include "protocol/publish_rules.hpp"

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

class client_link;
struct copy_facts;

/// Whether the copy exceeds the client's Maximum Packet Size [MQTT-3.1.2-25].
/// The copies of a bundle are checked when it is split.
bool is_too_large(const client_link& to, const protocol::outbound& x);

/// Lets a session send what waits, if it is still there.
void pump_session(client_reactor& on, client_ref who);

/// Whether the session's stored messages stay in their shards until its queue
/// is empty, because the node is overloaded.
bool spares_memory(const session& reader) noexcept;

/// Runs on the reactor of its connection and lives exactly as long as that:
/// an offline durable session is a record in its shard. Carries packets and
/// deliveries to the rules of `protocol::client_session` and carries out what
/// they answer. It does the same for `session_sender`, `retained_reader`,
/// `catch_up` and `qos2_journal`. Like these, `client_publisher`,
/// `subscription_handler`, `stream_readers` and `receipt_reporter` own their
/// state.
class session final
  : public typed_pinned_actor<session, session_interface, subscription_owner> {
public:
  struct setup {
    client_ref self;
    client_link* link = nullptr;
    std::string client_id;
    std::uint64_t epoch = 0;           ///< as granted
    std::uint64_t incarnation = 0;     ///< likewise
    std::uint32_t expiry_interval = 0; ///< seconds; 0: ends with `link`
    /// `restore` will follow: shards know this incarnation, whatever the
    /// expiry is now.
    bool resumed = false;
    std::vector<client_ref> former; ///< owners whose publications may come late
    std::uint16_t receive_maximum = 65'535; ///< the client's
    protocol::protocol_version version = protocol::protocol_version::mqtt_5_0;
    bool bridge = false; ///< of another broker, before MQTT 5.0
    bool has_will = false;
    bool has_user = false; ///< other users cannot claim the session
  };
  session(caf::actor_config& config, client_reactor& on, setup&& from);

  const char* name() const override { return "session"; }
  session_view view() noexcept override {
    return {here(),     *connection_, subscriptions_,
            client_id_, self_,        epoch_,
            durable_,   bridge_,      extras_ ? &extras_->backlog : nullptr};
  }
  const std::string& client_id() const noexcept { return client_id_; }
  std::uint32_t expiry_interval() const noexcept { return expiry_interval_; }
  void set_expiry_interval(std::uint32_t seconds) noexcept {
    expiry_interval_ = seconds;
  }
  std::size_t subscription_count() const noexcept {
    return subscriptions_.size() + (extras_ ? extras_->streams.size() : 0);
  }
  bool reads_streams() const noexcept {
    return extras_ && !extras_->streams.empty();
  }
  /// The SUBSCRIBE and UNSUBSCRIBE requests that have no answer yet.
  const subscription_requests& requests() const noexcept {
    return extras_ ? extras_->requests.pending() : no_requests;
  }
  bool awaits_shards(protocol::packet_type next) const noexcept override {
    if (publisher_.has_deferred()
        && (next == protocol::packet_type::subscribe
            || next == protocol::packet_type::unsubscribe))
      return true;
    // The answer to a request must find the subscription that came before it.
    if (next == protocol::packet_type::publish)
      return publisher_.has_waiter()
             || (extras_ && !requests().empty()
                 && (requests().any_of_client() || requests().any_automatic()));
    // The client must not get as new what it published itself before
    // [MQTT-3.3.1-11]. Nor may a filter return while its removal is in doubt.
    return next == protocol::packet_type::subscribe
           && (!publisher_.shards().empty() || requests().any_forgets());
  }
  client_publisher& publisher() noexcept { return publisher_; }
  client_link& link() const noexcept { return *connection_; }
  /// Identifies the publisher of its messages.
  std::uint64_t hash() const noexcept { return hash_; }
  /// Is known for a durable session only.
  std::uint64_t incarnation() const noexcept { return extras_->incarnation; }
  /// Whether the message is a reply that a quota lets pass; see `reply_credit`.
  bool exempts_reply(std::string_view topic,
                     const protocol::publish_packet& in) {
    return (rules_.in_flight_count() != 0
            || (extras_ && extras_->replies.has_kept(here().message_now())))
           && is_short_of_space(here().shared())
           && actors::exempts_reply(here(), topic, in, rules_, more().replies);
  }
  bool recovering() const noexcept {
    return extras_ && extras_->journal.recovering();
  }
  bool is_durable() const noexcept { return durable_; }
  client_ref self() const noexcept { return self_; }
  std::uint64_t epoch() const noexcept { return epoch_; }
  const protocol::client_session& rules() const noexcept { return rules_; }
  const subscriptions& filters() const noexcept { return subscriptions_; }
  /// Messages that wait for the client, or for older ones.
  std::size_t queued() const noexcept {
    return rules_.queued() + (extras_ ? extras_->retained.held().size() : 0);
  }
  /// The memory that those messages and the staged ones would take if no other
  /// session shared them.
  std::size_t held_memory() const noexcept;

  /// Takes over what its listener says now about queues.
  void limits_changed();
  /// Takes the state of an earlier connection over.
  void restore(const shard::claim_granted& grant);
  /// Takes the epoch of a claim that was granted before its commit.
  void confirm_claim(const shard::claim_granted& grant);
  /// After CONNACK: sends again what is in flight, asks for what was missed.
  void resume_delivery();
  resume_guard& resumption() {
    sender_.expect_waits();
    return more().resumed;
  }

  // ---- from its connection -------------------------------------------------
  // Answers other than success end the connection with that Reason Code.

  protocol::reason_code on_ack(const protocol::ack_packet& in);
  /// Calls a method of the session's `subscription_handler`, which a transient
  /// session has only while it needs one.
  template <class Result, class... Parameters, class... Arguments>
  Result ask(Result (subscription_handler::*method)(Parameters...),
             Arguments&&... arguments) {
    struct release_at_end {
      session& owner;
      ~release_at_end() { owner.release_unused_extras(); }
    } const release{*this};
    return (more().requests.*method)(std::forward<Arguments>(arguments)...);
  }
  bool has_prepared_routes() const noexcept {
    return extras_ && extras_->requests.has_prepared_routes();
  }
  /// Takes subscriptions away that the client may not have any more.
  std::size_t drop_subscriptions(
    const std::function<bool(const subscription_info&)>& which);
  void pump() override;
  /// Ends the waits of `send_table` that only this event ends.
  void go_on(send_event event);
  /// Offers each queued message of a group to `takes`, which returns whether it
  /// has passed the message on, and must not deliver it in this call.
  void
  give_up_unsent(const std::function<bool(const protocol::outbound&)>& takes);
  /// Sends the packets again that `mqtt.retry_interval` finds unanswered.
  void resend_overdue();
  /// The connection is gone. Gives the session up and ends the actor.
  /// @param discard_will  after DISCONNECT 0x00 [MQTT-3.14.4-3].
  /// @param discard       the session ends, whatever its expiry.
  /// @param is_ejected    a drain or the end of this node is the cause.
  void on_connection_closed(bool discard_will, bool discard,
                            bool is_ejected = false);
  /// Gives memory back, for a quiet client.
  void shrink() noexcept {
    rules_.shrink();
    publisher_.shrink();
    release_unused_extras();
  }

  // ---- from publishers and shards ------------------------------------------

  /// @param last  `message` if the caller needs it no more: counting owners
  ///              costs more than the rest when memory is cold. May be null.
  /// @param shared  is null unless the message is addressed to this session:
  /// it is a shared group's, or a dead letter without a group.
  /// @param more_identifiers  as in `protocol::outbound`, also of a bundle.
  void deliver(const message_ptr& message, message_ptr* last,
               shard_position position, packed_options options,
               std::uint32_t identifier, const to_member* shared,
               std::span<const std::uint32_t> more_identifiers = {});
  /// Whether a copy has to pass `subscription_in_force` before `deliver`.
  bool awaits_cursors() const noexcept { return awaits_cursors_; }
  /// See `subscription_starts`.
  /// @param listed  the session's entry in the list of `node`.
  std::optional<subscriber_list::entry>
  subscription_in_force(const filter_node& node, subscriber_list::entry listed,
                        const protocol::message& message,
                        shard_position position);
  /// `deliver` threw `what`: what a shard keeps at `position` is read again by
  /// the next connection. This one ends soon.
  /// @param has_another  whether another client gets the message instead.
  void delivery_failed(shard_position position, bool has_another,
                       std::string_view what);
  /// Whether the queue has no room, with what waits for retained messages.
  bool is_full() const noexcept;
  // Its interface, see actors/routing/messages.hpp.
  void handle(const publish_acked& x) { publisher_.handle(*this, x); }
  void handle(const subscription_committed& x);
  void handle(const hold_committed& x);
  void handle(const inbound_noted& x) {
    if (publisher_.handle(*this, x))
      checkpoint_soon(); // It asks again.
  }
  void handle(const inbound_surveyed& x) { publisher_.handle(*this, x); }
  void handle(const outbound_noted& x);
  void handle(const group_taken& x);
  void handle(const exclusive_decided& x);
  /// Moves the messages out of the page.
  void handle(const fetched_page_ptr& found);
  void handle(const retained_page_ptr& found);
  void handle(const device_reply_ptr& reply);
  /// The node has missed unlogged messages of the shard, or also entries.
  /// @returns false if a message or an answer may be lost for this connection.
  bool bridge_gap(std::uint16_t shard, bool has_entries);
  /// The node has changed its map for a split; see `node_switch`.
  void switch_shards();
  /// The session has had all messages from before the split's cut.
  void follow_cut();
  /// See `connection::awaited_answer`.
  std::optional<std::uint64_t> awaited_answer() const;
  void checkpoint() override;
  /// Calls `subscription_handler::end_former` now, or after a later checkpoint.
  void end_former_subscriptions();

  /// Where the publisher stands in a group's round.
  group_cursors::entry& group_cursor(const shared_group& group) {
    return more().rounds.of(group);
  }

  std::vector<subscription_info> describe_subscriptions() const;

private:
  using pending_request = subscription_requests::request;
  /// How a fresh copy comes to `send_or_queue`.
  enum class arrival : std::uint8_t {
    live,     ///< It must not pass the retained message of its topic.
    direct,   ///< It is a retained message, a stream's or a device's reply.
    released, ///< It has waited for retained messages, with room in the queue.
  };
  static inline const subscription_requests no_requests{};
  /// What only some sessions need.
  struct extras {
    explicit extras(session& owner) : requests(owner, retained, streams) {}
    /// The result borrows both arguments. Send `receipts` after using it.
    checkpoint_writer::session_parts
    record_parts(const session_view& owner, protocol::client_session& delivery);

    retained_reader retained;
    catch_up backlog;
    stream_readers streams;
    subscription_handler requests;
    std::unique_ptr<backlog_merger> merger; ///< only while it is behind
    resume_guard resumed;
    qos2_journal journal;
    reply_credit replies;
    checkpoint_writer writer;
    group_cursors rounds;
    receipt_reporter receipts;
    std::uint64_t incarnation = 0;
    std::uint32_t settled = 0; ///< since the last checkpoint
    bool checkpoint_due = false;
    bool delivers_streams = false; ///< `deliver_streams` is running
  };
  extras& more() {
    if (!extras_)
      extras_ = std::make_unique<extras>(*this);
    return *extras_;
  }
  /// Frees `extras_` of a transient session if nothing in it is needed. No
  /// caller up the stack may hold a reference into it.
  void release_unused_extras() noexcept;

  /// Tells traces, rules and its receipt that the client will not get it.
  void note_drop(const message_ptr& what, protocol::drop_reason why,
                 shard_position position = {});
  // session_requests.cpp
  std::uint32_t keep_subscription(const shard::subscription_record& what,
                                  bool subscribes, bool held_before,
                                  pending_request& request) override;
  void send_subscription(shard::subscribe_command&& x);
  // session_retained.cpp
  retained_reader::scan* begin_retained(std::string_view filter,
                                        packed_options options,
                                        std::uint32_t identifier,
                                        pending_request& request) override;
  void await_retained(const retained_reader::scan& added,
                      pending_request& request) override;
  void read_retained(retained_reader::scan& x) override;
  /// @returns false if the rest of the page has to be read again.
  bool take_retained(retained_reader::scan& reading,
                     shard::retained_page& page);
  void hold_for_retained(protocol::outbound&& x);
  /// Moves held messages on as far as the scans and the queue allow.
  void release_held();
  void retained_came() override;
  // session_deliver.cpp
  /// `deliver` for every message that cannot go straight to the socket.
  [[gnu::noinline]] void
  deliver_with_state(const message_ptr& message, message_ptr* last,
                     shard_position position, packed_options options,
                     std::uint32_t identifier, const to_member* shared,
                     std::span<const std::uint32_t> more_identifiers);
  /// Adds what only a durable session knows at the arrival of its own copy.
  void add_durable_facts(copy_facts& facts, const protocol::message& message,
                         shard_position position, packed_options options);
  // session_send.cpp
  /// The reasons of `send_table` that hold for all copies, and that `sender_`
  /// cannot know.
  send_reasons reasons_to_wait() const noexcept;
  /// Carries out the steps of one turn, except for the wait of a fresh copy.
  /// @param copy  a fresh copy, or else room for a queued one.
  /// @returns the last step.
  send_step carry_out(send_turn turn, protocol::outbound& copy,
                      send_reasons further = {});
  void send_or_queue(protocol::outbound&& x, arrival from);
  /// Sends the resends and the queue until a copy has to wait.
  void send_waiting();
  void deliver_streams();
  /// Sends a copy that has no Packet Identifier yet.
  void send_now(protocol::outbound&& x);
  void send_copies(const protocol::outbound& bundle);
  /// Settles a message in flight that is not sent again. One beyond the
  /// client's Maximum Packet Size counts as delivered [MQTT-3.1.2-25].
  void give_up(const protocol::client_session::in_flight& x,
               protocol::drop_reason why);
  /// Whether the client may still have what was queued or sent before.
  /// @returns `allow`, `deny` or `later`, which begins `send_reason::acl`.
  auth::decision still_allowed(const protocol::outbound& x);
  // session_deliver.cpp
  /// This client does not get `x`. A shared group gets its message back, unless
  /// it has expired. Any other message is dropped.
  void lose(const protocol::outbound& x, protocol::drop_reason why);
  void settle(protocol::outbound& x, bool refused);
  // session_backlog.cpp
  void checkpoint_soon();
  /// Commits the recorded QoS 2 states, also while earlier ones are under way.
  /// @param checkpoints  else a checkpoint is written only if the states need
  /// it.
  void send_notes(bool checkpoints = false);
  bool room_for_page() const noexcept;
  backlog_merger& merger();
  /// Queues the messages that the merger has ready, and asks for more.
  void fetch_what_was_missed();
  // session_acks.cpp
  /// @returns false if the PUBREC stands for a PUBACK.
  bool on_pubrec(std::uint16_t packet_identifier, protocol::reason_code reason);
  void end_exchange(std::uint16_t packet_identifier, protocol::outbound& x,
                    bool refused);
  // session_qos2.cpp
  /// Sends PUBREL, in a durable session once that state is committed.
  void release(std::uint16_t packet_identifier, shard_position position);
  /// Sends the first PUBLISH of `x`, once the states are committed that it or
  /// an earlier one relies on.
  void send_first(protocol::client_session::in_flight& x);

  using receipt_news = devices::receipt_report::kind;
  /// Does nothing unless the message has a receipt for this client.
  void note_receipt(const message_ptr& message, receipt_news news,
                    protocol::drop_reason why = protocol::drop_reason::none) {
    if (message && protocol::has_receipt_mark(*message)) [[unlikely]]
      if (more().receipts.add(view(), *message, news, why))
        checkpoint_soon(); // The reports share the checkpoint's log entries.
  }

  std::uint32_t expiry_interval_;
  // A delivery reads the members from here up to `rules_`, which share two
  // cache lines.
  client_link* connection_;
  std::unique_ptr<extras> extras_;
  std::uint64_t hash_;
  protocol::protocol_version version_;
  /// Its shard keeps it: it outlives its connection, or has outlived one.
  bool durable_;
  bool reads_retained_ = false; ///< `retained_reader` is not idle
  bool bridge_ : 1;
  bool has_will_ : 1;
  bool has_user_ : 1;
  bool awaits_cursors_ : 1 = false;
  session_sender sender_;
  protocol::client_session rules_;
  client_publisher publisher_;
  std::string client_id_;
  std::uint64_t epoch_;
  client_ref self_;
  subscriptions subscriptions_;
};

} // namespace troupe::actors
