#pragma once
// The live session of one Client Identifier.

#include "actors/clients/client_info.hpp"
#include "actors/clients/keyed_list.hpp"
#include "actors/routing/reactor.hpp"
#include "protocol/client_session.hpp"
#include "protocol/publish_rules.hpp"

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

class connection;

/// Runs on the reactor of its connection and lives exactly as long as that:
/// an offline durable session is a record in its shard. Carries packets and
/// deliveries to the rules of `protocol::client_session` and carries out what
/// they answer.
class session final : public typed_pinned_actor<session, session_interface> {
public:
  struct setup {
    client_ref self;
    connection* link = nullptr;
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
  session(caf::actor_config& config, reactor& on, setup&& from);

  const char* name() const override { return "session"; }
  const std::string& client_id() const noexcept { return client_id_; }
  std::uint32_t expiry_interval() const noexcept { return expiry_interval_; }
  void set_expiry_interval(std::uint32_t seconds) noexcept {
    expiry_interval_ = seconds;
  }
  std::size_t subscription_count() const noexcept;
  /// Of its publications that wait in shards.
  std::size_t uncommitted_bytes() const noexcept {
    return extras_ ? extras_->uncommitted_bytes : 0;
  }
  /// Whether there are such publications.
  bool has_uncommitted() const noexcept {
    return extras_ && !extras_->outstanding.empty();
  }
  const protocol::client_session& rules() const noexcept { return rules_; }
  /// Messages that wait for the client, or for older ones.
  std::size_t queued() const noexcept {
    return rules_.queued() + (extras_ ? extras_->behind_retained.size() : 0);
  }

  /// `topic` behind the client's mountpoint; in `room` if there is one.
  std::string_view mounted(std::string_view topic, std::string& room) const;
  /// Takes over what its listener says now about queues.
  void limits_changed();
  /// Takes the state of an earlier connection over.
  void restore(const shard::session_record& from);
  /// After CONNACK: sends again what is in flight, asks for what was missed.
  void resume_delivery();

  // ---- from its connection -------------------------------------------------
  // Answers other than success end the connection with that Reason Code.

  /// @param as_read  where `in` lies.
  /// @param allowed  false: by the rules about who may do what.
  protocol::reason_code on_publish(const protocol::publish_packet& in,
                                   const protocol::frame& as_read,
                                   bool allowed = true);
  protocol::reason_code on_ack(const protocol::ack_packet& in);
  protocol::reason_code on_subscribe(const protocol::subscribe_packet& in);
  /// Takes subscriptions away that the client may not have any more.
  /// @param which  of a filter as it is here, and its QoS.
  std::size_t drop_subscriptions(
    const std::function<bool(std::string_view, protocol::qos)>& which);
  protocol::reason_code on_unsubscribe(const protocol::unsubscribe_packet& in);
  /// Whether filters of the last SUBSCRIBE or UNSUBSCRIBE are still to be done:
  /// by handing it over again, in another turn or when the rules have answered.
  bool has_open_request() const noexcept {
    return extras_ && extras_->open_request != 0;
  }
  /// Room was made: sends what waits.
  void pump();
  /// The rules have changed: what waits is looked at before it is sent.
  void check_what_waits() noexcept { checks_queue_ = rules_.queued() != 0; }
  /// The connection is gone. Gives the session up and ends the actor.
  /// @param discard_will  after DISCONNECT 0x00 [MQTT-3.14.4-3].
  /// @param discard       the session ends, whatever its expiry.
  void on_connection_closed(bool discard_will, bool discard);
  /// Gives memory back, for a quiet client.
  void shrink() noexcept { rules_.shrink(); }

  // ---- from publishers and shards ------------------------------------------

  /// Whether this session published `message`: for No Local.
  bool published(const protocol::message& message) const noexcept {
    return message.publisher() == hash_;
  }
  /// @param last  `message` if the caller needs it no more: counting owners
  ///              costs more than the rest when memory is cold. May be null.
  void deliver(const message_ptr& message, message_ptr* last,
               shard_position position, packed_options options,
               std::uint32_t identifier, shared_group* group,
               std::span<const std::uint32_t> more_identifiers = {});
  /// `deliver` threw `what`: what a shard keeps at `position` is read again by
  /// the next connection. This one ends soon.
  /// @param has_another  whether another client gets the message instead.
  void delivery_failed(shard_position position, bool has_another,
                       std::string_view what);
  /// False if a group should give the message to somebody else.
  bool takes_from(const shared_group& group) const noexcept;
  /// Whether its client came through an `inside_door`.
  bool serves_inside_client() const noexcept;
  /// Whether the queue has no room, with what waits for retained messages.
  bool is_full() const noexcept;
  // Its interface, see actors/messages.hpp.
  void handle(const publish_acked& x);
  void handle(const subscription_committed& x);
  void handle(const hold_committed& x);
  void handle(const inbound_noted& x);
  void handle(const outbound_noted& x);
  void handle(const group_taken& x);
  void handle(const exclusive_decided& x);
  /// Moves the messages out of the page.
  void handle(const fetched_page_ptr& found);
  void handle(const retained_page_ptr& found);
  /// Tells shards how far messages are done with.
  void checkpoint();

  /// Where the publisher stands in a group's round.
  struct group_cursor_entry {
    const shared_group* group = nullptr;
    std::uint32_t next = 0;
    bool started = false;
    client_ref favourite;
  };
  group_cursor_entry& group_cursor(const shared_group& group);

  /// By the list of a filter: this session's entry there has moved.
  void subscription_moved(const filter_node& node, std::uint32_t slot) noexcept;

  std::vector<subscription_info> describe_subscriptions() const;

private:
  struct subscription {
    filter_node* node;
    std::uint32_t slot; ///< in the node's list of this reactor
    packed_options options;
    bool exclusive; ///< `$exclusive/`
  };
  struct group_subscription {
    shared_group* group;
    packed_options options;
    bool left; ///< unsubscribed; messages of it may still be in flight
    std::uint32_t identifier;
  };
  /// A SUBSCRIBE or UNSUBSCRIBE that waits for shards.
  struct pending_request {
    std::uint32_t token;
    bool subscribe;
    std::uint16_t packet_identifier;
    std::size_t waiting;
    std::vector<protocol::reason_code> reasons;
    std::vector<std::uint32_t> reads; ///< retained reads to begin with SUBACK
    bool forgets = false; ///< shards will keep less for this session
  };
  /// An `$exclusive/` filter that the cluster decides about.
  struct asked_filter {
    std::uint32_t token; ///< of the SUBSCRIBE
    std::size_t answer;  ///< its place among the reasons
    std::string filter;
    protocol::subscription_options options;
    std::uint32_t identifier;
    bool withdrawn = false; ///< by UNSUBSCRIBE
  };
  struct retained_reading {
    std::string filter;
    packed_options options;
    std::uint32_t identifier;
    std::uint16_t shard; ///< being read now
    bool parked;         ///< waits for the queue to drain
    std::string after;
    /// Live copies of retained messages that came meanwhile.
    std::vector<shard_position> seen;
    bool in_order; ///< what is newer waits for it

    void came_live(shard_position x);
    /// Sequences in shard `of`, ascending.
    std::vector<std::uint64_t> seen_of(std::uint16_t of) const;
  };
  struct outstanding_in_shard {
    std::uint16_t shard;
    std::uint32_t count;
    std::size_t bytes;
  };
  struct shard_progress {
    std::uint16_t shard;
    std::uint64_t taken;    ///< accepted up to here
    std::uint64_t reported; ///< told the shard: done up to here
    bool catching_up;       ///< live copies are skipped, pages are fetched
    bool fetching;
    /// Of what was accepted up to here, the shard may not keep all: it came
    /// live before a SUBACK, or is of a filter that was given up.
    std::uint64_t unsure;
  };
  struct uncommitted {
    std::uint16_t packet_identifier;
    protocol::reason_code reason; ///< of the PUBREC
  };
  /// QoS 2 messages whose state is committed before it is relied on.
  struct noted_states {
    /// What leaves when the states before it are committed, in order.
    struct item {
      enum class kind : std::uint8_t { publish, pubrel, nothing } what;
      std::uint16_t packet_identifier;
      protocol::outbound qos0; ///< a PUBLISH without identifier
    };
    std::vector<item> under_way;
    std::vector<item> next;
    shard::outbound_command states; ///< of `next`
    std::size_t waiting = 0;        ///< commands with those of `under_way`
    std::size_t unsent = 0;         ///< PUBLISH packets among the items
    bool ever = false;
  };
  /// After a crash: what was sent at QoS 2 goes first, as it was sent.
  struct recovering_states {
    std::vector<shard::outbound_state> states;
    std::vector<protocol::client_session::in_flight> kept;
    std::vector<protocol::outbound> found;
    std::size_t pages = 0; ///< that are still to come
    /// Shards hear of these behind them: they may give up what is asked for.
    std::vector<shard::subscribe_command> subscriptions;
  };
  /// What only some sessions need.
  struct extras {
    keyed_list<group_subscription, &group_subscription::group> groups;
    std::vector<group_cursor_entry> group_cursors;
    std::vector<pending_request> requests;
    std::vector<asked_filter> asked;
    std::map<std::uint32_t, retained_reading> readings; ///< by token
    /// Messages of topics whose retained message is still being read: that one
    /// is older, and goes first.
    std::vector<protocol::outbound> behind_retained;
    std::size_t behind_retained_bytes = 0;
    std::vector<outstanding_in_shard> outstanding;
    std::size_t uncommitted_bytes = 0;         ///< of all of these
    std::vector<uncommitted> uncommitted_qos2; ///< inbound, no PUBREC yet
    std::vector<shard_progress> progress;
    noted_states notes;
    std::unique_ptr<recovering_states> recovering; ///< null: not
    std::vector<shard_position> known;             ///< of states before a crash
    std::uint64_t incarnation = 0;
    std::vector<client_ref> former;    ///< see `setup`
    std::vector<std::uint16_t> fenced; ///< shards that know of them
    std::uint32_t next_token = 1;
    std::uint32_t open_request = 0; ///< token; 0: none, see above
    bool keeps = false; ///< its shard has messages kept by its record
    std::uint32_t unacknowledged_qos1 = 0; ///< inbound, in shards
    std::uint32_t settled = 0;             ///< since the last checkpoint
    bool checkpoint_due = false;
  };
  extras& more() {
    if (!extras_)
      extras_ = std::make_unique<extras>();
    return *extras_;
  }

  // session_trace.cpp; only while something is traced
  void trace_accepted(const protocol::message& what,
                      const protocol::publish_packet& in, std::uint16_t shard,
                      bool logged, const match_result& to) const;
  void trace_refused(const protocol::publish_packet& in,
                     protocol::reason_code why) const;
  /// What becomes of a message on its way to this client.
  void trace_outbound(std::string_view event, const protocol::message& what,
                      std::string_view cause = {},
                      shard_position position = {}) const;
  /// Tells traces and rules that the client will not get it.
  void note_drop(const message_ptr& what, protocol::drop_reason why,
                 shard_position position = {}) const;
  /// Tells rules, if it is the first acknowledgement of a message.
  void note_ack(const protocol::ack_packet& in);
  /// Of the subscription to a filter as the client says it; 0 without one.
  protocol::qos granted_for(std::string_view text);
  // session_publish.cpp
  using inbound = protocol::client_session::inbound;
  /// Takes the Packet Identifier of a PUBLISH at QoS 1 or 2.
  /// @returns `duplicate` if it is answered already.
  inbound take_identifier(const protocol::publish_packet& in);
  /// Whether publications of this client wait in `shard`.
  bool waits_in(std::uint16_t shard) const noexcept;
  void hand_to_shard(const protocol::publish_packet& in,
                     const protocol::publish_answer& answer,
                     std::uint16_t shard, message_ptr&& message);
  /// Before the first publication to `shard`: those of former owners, if they
  /// are late, do not come behind it.
  void fence(std::uint16_t shard);
  protocol::reason_code refuse(const protocol::publish_packet& in,
                               protocol::reason_code reason);
  void acknowledge(const protocol::publish_packet& in,
                   protocol::reason_code reason);
  // session_subscribe.cpp
  protocol::reason_code subscribe_one(const protocol::subscription_request& in,
                                      std::uint32_t identifier,
                                      pending_request& request);
  /// In a cluster: that this client is a member of `group`, or is none any
  /// more.
  /// @param waits  for all of them, if not null.
  void tell_shards_of(const shared_group& group, bool joins,
                      pending_request* waits);
  void subscribe_group(const protocol::subscription_filter& parsed,
                       packed_options options, std::uint32_t identifier,
                       pending_request& request);
  /// Tells a cluster that the client wants a filter for itself, or not any
  /// more.
  void ask_for_exclusive(std::string_view filter, bool takes,
                         std::uint32_t token);
  void give_exclusive_back(std::string_view filter);
  /// @returns whether the cluster was asked for it, and has not answered.
  bool withdraw_asked(std::string_view filter);
  void subscribe_plain(const protocol::subscription_filter& parsed,
                       const protocol::subscription_options& options,
                       std::uint32_t identifier, pending_request& request);
  protocol::reason_code unsubscribe_one(std::string_view text,
                                        pending_request& request);
  protocol::reason_code remove(const protocol::subscription_filter& what,
                               pending_request& request);
  /// Tells the session's shard, and by it the topic shards.
  void keep_subscription(const shard::subscription_record& what,
                         bool subscribes, bool held_before,
                         pending_request& request);
  void send_subscription(shard::subscribe_command&& x);
  /// The request that is open, or a new one for so many filters.
  pending_request& open_request(bool subscribes,
                                std::uint16_t packet_identifier,
                                std::size_t filters);
  /// A filter has its answer.
  /// @param first  filter of this part
  /// @returns whether the next one belongs to it.
  bool answer_filter(pending_request& request, protocol::reason_code answer,
                     std::size_t first);
  void part_of_request_done(std::uint32_t token);
  void finish(pending_request& request);
  bool has_subscription(const protocol::subscription_filter& what);
  void add_to_index(filter_node& node, packed_options options,
                    std::uint32_t identifier, bool exclusive);
  void remove_from_index(subscription& x);
  void begin_retained(std::string_view filter, packed_options options,
                      std::uint32_t identifier, pending_request& request);
  /// The first shard from `from` on that may have retained messages for
  /// `filter`; `shard_position::none` if there is none.
  std::uint16_t next_retained_shard(std::string_view filter,
                                    std::size_t from) const;
  void read_retained(std::uint32_t token, retained_reading& x);
  void read_retained_of(std::string_view topic, packed_options options,
                        std::uint32_t identifier);
  /// Whether an older, retained message of the topic of `x` is still to come.
  bool is_behind_retained(const protocol::outbound& x) const;
  void wait_for_retained(protocol::outbound&& x);
  /// Behind the retained message of its topic, if that is still to come.
  void send_in_order(protocol::outbound&& x);
  /// Sends what waits of `topic` and is older than its retained message.
  void send_older(shard_position than, std::string_view topic);
  /// Nothing waits for retained messages any more.
  void give_order_up();
  /// Retained messages were read: sends what waited for them.
  void retained_came();
  // session_deliver.cpp
  /// @param had_room  the queue had room for it when it was taken over: what a
  ///                  shard keeps for this session is not dropped any more.
  void send_or_queue(protocol::outbound&& x, bool had_room = false);
  void put_in_queue(protocol::outbound&& x, bool had_room = false);
  void send_now(protocol::outbound&& x);
  /// Tell the reactor that `x` waits, or does not any more.
  void entered_queue(const protocol::message& x);
  void left_queue(const protocol::message& x) noexcept;
  /// Settles a message in flight of an earlier connection that is not sent
  /// again: it is beyond the client's Maximum Packet Size, which counts as
  /// delivered [MQTT-3.1.2-25], or not allowed any more.
  void give_up(const protocol::client_session::in_flight& x,
               protocol::drop_reason why);
  /// Remembers a delivery that is done if it took long.
  void note_if_slow(const protocol::message& what);
  bool is_too_large(const protocol::outbound& x) const;
  bool expired_or_too_large(const protocol::outbound& x);
  /// Whether the client may still have what was queued or sent before.
  bool still_allowed(const protocol::outbound& x) const;
  void lose(protocol::outbound&& x, protocol::drop_reason why);
  /// Counts a failed delivery, and offers the message to the group again.
  void return_to_group(protocol::outbound&& x);
  void settle(protocol::outbound& x, bool refused);
  /// A durable group's shard need not keep `x` any more.
  void done_for_group(const protocol::outbound& x);
  void checkpoint_soon();
  void send_in_flight(const protocol::client_session::in_flight& x, bool again);
  /// Has a state of a QoS 2 message committed; `outbound_noted` goes on.
  void note(std::uint16_t packet_identifier, shard_position position,
            shard::outbound_state::state now);
  /// Likewise before its first PUBLISH. What no shard keeps for this session
  /// alone is its own from here on.
  void note_sent(protocol::client_session::in_flight& x);
  void note_next();
  /// Whether a topic shard has `x` for this session until that is done with it.
  bool is_stored(const protocol::outbound& x) noexcept;
  /// The session's own record keeps `x` from here on. Its topic shard may do so
  /// as well, and is not asked for it.
  void keep_itself(protocol::client_session::in_flight& x);
  /// Has the shard of a group bind a QoS 2 message to this transient session;
  /// `group_taken` sends it.
  void bind_to_this(protocol::client_session::in_flight& x);
  /// A PUBLISH leaves behind those that wait for their states.
  void hold_back(protocol::outbound&& qos0);
  void hold_back(std::uint16_t packet_identifier);
  /// Whether the client and the states before it let one more PUBLISH begin.
  bool may_start() const noexcept;
  /// As the session's own record keeps it.
  static shard::kept_message own(const protocol::client_session::in_flight& x);
  /// All that is noted, also while earlier ones are under way.
  void send_notes();
  void send_items(std::vector<noted_states::item>&& items);
  /// Whether PUBLISH packets wait for their states, and others behind them.
  bool behind_notes() const noexcept {
    return extras_ && extras_->notes.unsent != 0;
  }
  /// So much may wait there; what is more waits in the bounded queue.
  static constexpr std::size_t most_unsent = 1'024;
  void note_inbound(std::uint16_t packet_identifier, std::uint16_t shard,
                    bool begins);
  void begin_recovery(const std::vector<shard::outbound_state>& states,
                      std::vector<protocol::client_session::in_flight>&& kept);
  void end_recovery();
  /// Puts what was in flight back, in the order of Packet Identifiers.
  void
  restore_in_flight(std::vector<protocol::client_session::in_flight>&& all);
  /// The session itself keeps what it has in flight at QoS 2 of `filter`.
  void keep_in_flight_of(std::string_view filter);
  /// Whether a message read of a shard is in flight already, or was finished.
  bool delivered_before(shard_position x);
  /// Up to where nothing is wanted of a shard but what is in flight here.
  std::uint64_t taken_over(const shard_progress& x);
  /// Messages that may wait before what shards keep is not asked for.
  std::size_t queue_goal() const noexcept;
  bool room_for_page() const noexcept;
  void fetch_what_was_missed();
  /// Delays a resumed session's first fetch until the local replica is current.
  /// One that lags would pass on messages from before the subscription.
  void fetch_after_catch_up(shard_progress& progress);
  shard_progress* progress_of(std::uint16_t shard) noexcept;
  shard_progress& make_progress(std::uint16_t shard);
  // session_close.cpp
  void hand_groups_over(bool ends);
  void leave_groups();
  /// Whether the release may wait, after a normal DISCONNECT.
  bool may_defer_release(bool ends) const;
  std::shared_ptr<shard::session_record> make_record();

  protocol::client_session rules_;
  connection* connection_;
  std::string client_id_;
  std::uint64_t hash_;
  std::uint64_t epoch_;
  client_ref self_;
  keyed_list<subscription, &subscription::node> subscriptions_;
  std::unique_ptr<extras> extras_;
  std::uint32_t expiry_interval_;
  protocol::protocol_version version_;
  /// Its shard keeps it: it outlives its connection, or has outlived one.
  bool durable_;
  bool bridge_;
  bool has_will_ : 1;
  bool has_user_ : 1;
  bool reads_retained_ = false; ///< retained messages for it are on their way
  bool checks_queue_ = false; ///< what waits there may be older than the rules
};

} // namespace troupe::actors
