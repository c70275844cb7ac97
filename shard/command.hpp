#pragma once
// What a shard is told: commands change it, reads only look.

#include "base/cluster_version.hpp"
#include "base/outlined_variant.hpp"
#include "protocol/topic_keys.hpp"
#include "shard/connect_arrival.hpp"
#include "shard/leader_term.hpp"
#include "shard/records.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <variant>

namespace troupe::devices {
struct change;
struct requester;
struct tracking;
} // namespace troupe::devices

namespace troupe::shard {

/// A PUBLISH whose topic hashes to the shard.
struct publish_command {
  message_ptr message;
  client_ref publisher;            ///< who waits for `token`; may be nobody
  std::uint32_t token = 0;         ///< the publisher's own number, echoed
  std::uint32_t delay_seconds = 0; ///< `$delayed`
  /// False: only kept in order with what the publisher has outstanding here,
  /// unless somebody holds a filter of it when it is proposed.
  bool logged = true;
  /// Of a QoS 2 publication of a durable session: it is applied once.
  std::optional<inbound_identity> inbound{};
  /// Of a Will, until its shard has handed it over: whoever may be asked
  /// whether it is allowed still. Not in the log.
  struct will_source {
    std::string client_id;
    session_user_ptr user;
    std::shared_ptr<const will_author> author; ///< not null
  };
  std::shared_ptr<const will_source> will{};
  /// In a cluster: the number under which a leader may have relayed the message
  /// without the log; else 0. Such a message has no delay and no `inbound`.
  std::uint64_t relayed_as = 0;
  /// If set, the message is a shadow or job request, and this is the shard of
  /// its device. The shard publishes the answers instead of the message, which
  /// is `logged` and has no delay.
  std::shared_ptr<const devices::requester> requester{};
  /// If set, the message has a receipt or an idempotency key. It is `logged`,
  /// and has neither `inbound` nor a `requester`.
  std::shared_ptr<const devices::tracking> tracking{};
  /// No disk quota refuses the message or skips one of its receivers. It has
  /// neither `relayed_as` nor `tracking`.
  bool is_exempt = false;
  /// The message has RETAIN and is `logged`, and nobody receives it. It becomes
  /// the retained message of a topic that has none, or replaces or deletes one
  /// of the same `publisher`. Otherwise the answer is
  /// `no_matching_subscribers`.
  bool is_seed = false;
  /// A fence of its publisher precedes it in the log, so the shard refuses it
  /// with `session_taken_over`. The state machine sets this.
  bool is_fenced = false;
  /// If set, the message is `logged`. A shard that knows a later term refuses
  /// it with `session_taken_over`.
  leader_term writer{};
};

/// A CONNECT asks to own the session of a Client Identifier.
struct claim_command {
  std::string client_id;
  client_ref who;
  bool clean_start = true;
  /// Session Expiry Interval in seconds; 0: ends with the connection.
  std::uint32_t expiry_interval = 0;
  std::shared_ptr<will_record> will;
  /// The client's; null: it may have every session, as the operator may.
  session_user_ptr user{};
  /// Whether sessions of other User Names are the client's, too.
  bool any_user = false;
  /// In a cluster: so long it waits for what the present owner, perhaps on
  /// another node, has to hand over; less if that node is silent. Then what is
  /// committed serves.
  std::chrono::milliseconds patience{0};
  /// In a cluster: the disk of the client's node is full. No session is made
  /// that would outlive the connection.
  bool only_resumes = false;
  /// In a cluster: what is committed later takes no session before its client
  /// was asked again. It may have given up and gone on elsewhere.
  time_point fresh_until = never;
  /// The client's tenant has `max_sessions` sessions, so the claim may only
  /// resume or replace the session of its Client Identifier.
  bool tenant_is_full = false;
  /// The client's tenant has a limit, so the session has to be counted before
  /// it is granted. This is not logged.
  bool tenant_has_limit = false;
  /// The shard has asked for this claim again, and so its node has just
  /// compared its clock with the shard's.
  bool is_repeated = false;
  connect_arrival arrival{};
  /// The connection will send a `presence_command` for its start and its end.
  /// Even a single node then keeps a row, so that it can report a crash.
  bool announces = false;
};

/// What a claim may do with a session that is there already.
enum class session_right : std::uint8_t {
  none,    ///< it is another user's: the claim is refused
  discard, ///< end it and begin a fresh one
  resume,
};
session_right right_to(const session_user_ptr& of,
                       const claim_command& claim) noexcept;

/// The owner gives a session up: it ends, or its state is to be kept.
struct release_command {
  enum class will_fate : std::uint8_t { discard, publish };
  std::string client_id;
  client_ref who;                         ///< the owner
  std::uint64_t epoch = 0;                ///< as granted
  std::shared_ptr<session_record> record; ///< null: the session ends
  std::uint32_t expiry_interval = 0;
  will_fate will = will_fate::publish;
  /// In a cluster: some of the owner are still on their way to topic shards,
  /// until a `settled_command` says otherwise.
  bool left_publications = false;
  /// A drain has ended the connection. The Will waits at least this long, even
  /// if the session ends, and is discarded if the client returns meanwhile.
  std::uint16_t will_hold_s = 0;
  /// If the session ends: see `hold_loss::unread`. Empty: the owner has had all
  /// stored messages. nullopt: it cannot tell.
  std::optional<std::vector<cursor>> unread{};
  /// In a cluster: nothing but a later claim of the session depends on this
  /// release, so it may wait for the shard's next entry. Not in the log.
  bool deferrable = false;
};

/// The owner of a durable session subscribes, or unsubscribes. The session's
/// shard keeps the subscription and tells the shards that hold its filter.
struct subscribe_command {
  std::string client_id;
  std::uint64_t epoch = 0;
  subscription_record subscription;
  bool subscribes = true;
  client_ref who; ///< who waits for `token`
  std::uint32_t token = 0;
  /// See `hold_loss::unread`. Empty: the owner has had all stored messages.
  std::vector<cursor> unread{};
  /// For `session_record::retained`.
  std::vector<retained_cursor> retained{};
};

/// How far the owner of a durable session has come.
struct checkpoint_command {
  std::string client_id;
  std::uint64_t epoch = 0;
  /// What it still has to deliver and no topic shard keeps, in place of what
  /// the session's shard knew of that.
  std::vector<kept_message> kept;
  std::vector<cursor> cursors; ///< done up to here; those that have moved
  // The logs before version 11 lack the rest.
  /// If not empty: the Packet Identifiers of all kept messages in flight,
  /// oldest first. `kept` lacks those that the record has already.
  std::vector<std::uint16_t> open{};
  /// The record's last so many unsent messages stay, before those of `kept`.
  std::uint32_t still_unsent = 0;
  std::vector<retained_cursor> retained{}; ///< replaces that of the record
};

/// The session's shard notes to which shard the QoS 2 publication with a
/// Packet Identifier went, before its PUBREC; or with its PUBREL that it has
/// ended, which it tells that shard.
struct inbound_command {
  std::string client_id;
  std::uint64_t epoch = 0;
  std::uint16_t packet_identifier = 0;
  std::uint16_t shard = 0;
  bool begins = true;
  client_ref who;           ///< waits to send PUBREC or PUBCOMP
  std::uint64_t digest = 0; ///< as `inbound_place::digest`, if it `begins`
};

/// The publication of `what` has ended: the Packet Identifier is free.
struct inbound_end_command {
  inbound_identity what;
  client_ref who; ///< waits to send PUBCOMP; may be nobody
};

/// The session has ended, and with it its unfinished QoS 2 publications.
struct inbound_forget_command {
  std::string client_id;
  std::uint64_t incarnation = 0;
};

/// What the owner of a durable session is about to send at QoS 2.
struct outbound_command {
  std::string client_id;
  std::uint64_t epoch = 0;
  std::vector<outbound_state> states; ///< those that have changed
  /// What is sent the first time and has no place of its own in a shard: the
  /// session's shard keeps it from here on.
  std::vector<kept_message> kept;
  /// Of these, what shards keep for groups: they need not any more.
  std::vector<group_place> taken;
  client_ref who; ///< waits
  /// Is applied after the states, or null.
  std::shared_ptr<const checkpoint_command> checkpoint{};
};

/// Which messages a session loses with a filter. It changes no state, and is
/// set from the feature `counted_discards` on.
struct hold_loss {
  bool is_counted = false;
  /// The shards whose messages a connected owner has not all read, and how far
  /// it has come in each. Empty: it loses all messages behind its cursors.
  std::vector<cursor> unread{};
};

/// A durable session holds, or no longer holds, a filter in this shard.
struct hold_command {
  /// The values are stored.
  enum class removal : std::uint8_t {
    unsubscribed,
    session_ended,
    session_expired,
  };
  std::string client_id;
  subscription_record subscription;
  bool holds = true;
  client_ref who; ///< who waits for `token`; may be nobody
  std::uint32_t token = 0;
  /// Why the session no longer holds the filter. Before `features::receipts`,
  /// it always has the default.
  removal cause = removal::unsubscribed;
  hold_loss loss{};
};

/// Holds a filter in the name of nobody: of a declared group. No client has
/// this Client Identifier.
inline constexpr std::string_view declared_holder;

/// The session is done with all its messages up to `sequence`. In a cluster,
/// only the session's shard sends this, after it has checked the owner's epoch.
struct advance_command {
  std::string client_id;
  std::uint64_t sequence = 0;
  leader_term
    writer{}; ///< A shard that knows a later term ignores the command.
};

/// A durable group has a live member more: it may have what waits.
struct group_online_command {
  std::string share_name;
  std::string filter;
  bool only_resumes = false; ///< No member is new, but one has left.
};

/// The group's shard need not keep a message any more: a member has
/// acknowledged it, or it is bound to a member for good.
struct group_done_command {
  std::string share_name;
  std::string filter;
  std::uint64_t sequence = 0;
  client_ref who{};                    ///< waits to send it; may be nobody
  std::uint16_t packet_identifier = 0; ///< for `who`
};

/// A message of a durable group that no live member could take.
struct group_return_command {
  std::string share_name;
  std::string filter;
  message_ptr message;
  std::uint64_t sequence = 0; ///< where the shard keeps it; 0: it does not
  // These two need `features::group_returns`.
  /// No member on the node may or can take it, however much room they have.
  /// With a `sequence`, `message` is only a placeholder.
  bool refused = false;
  bool passed_on = false; ///< a QoS 0 message that another node had refused
};

/// An HTTP consumer has returned a message of a durable group, or let its lease
/// expire. The shard counts these failed deliveries until the message is done.
struct group_failure_command {
  /// The count stops at the largest Subscription Identifier, which carries it.
  static constexpr std::uint32_t count_max = 268'435'455;
  std::string share_name;
  std::string filter;
  std::uint64_t sequence = 0;
};

/// Every message of a durable group up to `up_to` is done with, but `open`;
/// what was told one by one. The group's leader sums it up now and then. If
/// `up_to` is 0, the command only opens the gates in `open`, or all if that is
/// empty; see `group_gates`.
struct group_cursor_command {
  std::string share_name;
  std::string filter;
  std::uint64_t up_to = 0;
  std::vector<std::uint64_t> open; ///< ascending
};

/// In a cluster: a connected client of the node `life` has become a member of a
/// group, or is none any more. A single node, whose `life` is `alone`, only
/// says that a group has members, or that the last one has left.
struct group_member_command {
  std::string share_name;
  std::string filter;
  node_life life = node_life::alone;
  bool joins = true;
  share_choice choice = share_choice::turn; ///< of the group from here on
  client_ref who{};                         ///< waits for `token`; or nobody
  std::uint32_t token = 0;
  std::uint64_t connection = 0; ///< the member's `connection_number`, or 0
  /// How long the group outlives this member if it is the last one: after the
  /// end of its node if it joins, or else from now on.
  std::uint32_t grace_s = 0;
};

/// In a cluster: who gets what waited for a group, as its leader has decided.
struct group_hand_command {
  std::string share_name;
  std::string filter;
  /// Of the group when that was decided: if it has another one, nothing holds.
  std::uint64_t revision = 0;
  /// Nothing waits up to here any more. 0: the leases are of refused messages,
  /// and hold whatever the revision is.
  std::uint64_t up_to = 0;
  std::vector<group_lease> leases; ///< ascending
};

/// A node tells a group's queue how much one of its takers can use. It needs
/// `features::group_queues`.
struct group_credit_command {
  static constexpr std::uint32_t same_room = ~std::uint32_t{0};
  std::string share_name;
  std::string filter;
  std::uint64_t member = 0; ///< as in `group_taker`
  /// For further leases. 0 closes the taker, which then gets none.
  std::uint32_t room = same_room;
  /// If not 0, a closed taker offers to return its waiting messages.
  std::uint32_t recall = 0;
  /// A member acknowledges whole windows at once, so it may wait for the
  /// broker.
  bool is_prompt = false;
  bool logged = true; ///< False on a single node, which logs no leases.
};

/// In a cluster: the leader lists waiting messages of a group, and each replica
/// leases those for which there is room. It needs `features::group_queues`.
struct group_offer_command {
  std::string share_name;
  std::string filter;
  std::uint64_t revision = 0; ///< of the queue; no effect on another
  /// The list is complete from behind `after` to `up_to`, for each slot whose
  /// cursor has reached `after`.
  std::uint64_t after = 0;
  std::uint64_t up_to = 0;
  std::vector<std::uint64_t> sequences{}; ///< ascending
  std::vector<std::uint16_t> slots{};     ///< of each sequence
};

/// Removes a retained message, without a PUBLISH to anybody.
struct remove_retained_command {
  std::string topic;
};

/// Removes a `$delayed` message before it is published.
struct remove_delayed_command {
  time_point due{};
  std::uint64_t number = 0; ///< assigned by the shard
};

/// Time has passed: timers up to the entry's time are due.
struct time_command {
  /// Each includes the one before it. Only `all` is older than version 12.
  enum class scope : std::uint8_t {
    punctual,      ///< a batch of `timer_kinds::punctual`
    with_expiries, ///< and then one step of `timer_kinds::expiries`
    all,           ///< a batch of all timers, in the order of their times
  };
  scope of = scope::all;
};

/// The node starts again: whoever owned a session is gone. For the first ones
/// behind `after`, in their order.
struct restart_command {
  std::string after; ///< an `owner_key`
};

/// In a cluster: all lives of a node before `before` are over. Whoever owned a
/// session in them is gone, and nothing that they proposed is applied any more.
/// For the first ones behind `after`, in their order.
struct node_ended_command {
  node_life before = node_life::alone;
  std::string after; ///< an `owner_key`
  /// Nothing but this: what is with members of groups in these lives goes to
  /// others. By then all shards have told which of it their sessions have
  /// taken for good (`group_done_command`).
  bool gives_back = false;
  /// From this command on, the shard indexes new owners by their node. False
  /// only in entries of older programs, which must be applied as these did.
  bool starts_owner_index = true;
};

/// In a cluster: a node has a slow or full disk or refuses connections, or has
/// recovered. Shared groups prefer their members on other nodes meanwhile.
struct node_slow_command {
  node_life life = node_life::alone;
  bool slow = true;
};

/// In a cluster: the leader of `term` finishes unlogged messages without a node
/// from here on, or the node has had all of them.
struct node_behind_command {
  node_life life = node_life::alone;
  std::uint64_t term = 0; ///< no effect on the mark of a later term
  bool behind = true;
};

/// In a cluster: a claim waits for an owner whose node says nothing. What is
/// committed serves.
struct owner_silent_command {
  std::string client_id;
  std::uint64_t epoch = 0; ///< of the owner: without effect for another one
};

/// Lets a session expire now if it is idle; see `open_ended`.
struct end_idle_command {
  std::string client_id;
};

/// In a cluster: the client has another owner now, who publishes next. What
/// `former` has published and is not here yet counts no more, and it leaves its
/// shared groups.
struct fence_command {
  client_ref former;
};

/// In a cluster: what `former` has left on its way when it released a session
/// is committed. Whoever has the session next need not fence it.
struct settled_command {
  client_ref former;
};

/// Publishes the events of a connection's start or end, unless another
/// connection has the session by now (I19).
struct presence_command {
  enum class kind : std::uint8_t {
    begins,
    ends,
    /// The shard has made the command for a connection that cannot report its
    /// end. The leader adds the events; see `will_queue`.
    lost,
    passed_on, ///< The session's shard has admitted the events.
  };
  kind what = kind::begins;
  std::string client_id{};
  std::uint64_t epoch = 0; ///< 0: the claim was not committed, or it is lost
  announcement connection{};
  /// They have only `message` and `is_exempt`.
  std::vector<publish_command> events{};
  /// The events below `$SYS` are published by the shards of their topics.
  bool goes_by_topic = false;
  /// The shard's leader has to tell the hooks of the end, with these two texts.
  bool calls_hooks = false;
  std::string user_name{};
  std::string reason{};
  bool deferrable = false; ///< like a release; not in the log
};

/// In a cluster: publications with an earlier term of that shard are refused
/// from here on.
struct term_command {
  leader_term leader;
};

/// From here on decides whether the shard keeps a message; in a cluster for the
/// rest of its entry. Whoever proposes what it decides proposes it with that,
/// so that all replicas decide alike.
struct limits_command {
  static constexpr std::uint64_t none = ~std::uint64_t{0};
  bool retains = true; ///< else messages with RETAIN are only delivered
  std::uint64_t retained_payload_max = none; ///< bytes
  std::uint64_t retained_max = none;         ///< messages of this shard
  std::uint64_t delayed_max = none;          ///< likewise
  /// Numbers of filters, ascending, whose durable subscribers have more than
  /// their share of a disk that is getting full.
  std::vector<std::uint32_t> full_filters{};
  /// The tenants that the entry has retained or delayed messages of, and those
  /// with any message in it that have their share of the disk.
  tenant_rooms tenants{};
  /// A message for one of `full_filters` is refused, or else stored for all its
  /// filters. If false, it is stored for the other filters only.
  bool never_skips = false;
  /// How long a message without an expiry stays retained; 0: for ever.
  std::uint32_t retained_expiry_s = 0;
};

/// Puts, or erases, a record that all nodes share (`shared_records`), if it is
/// as whoever asks for that has seen it last.
struct put_record_command {
  static constexpr std::uint64_t any = ~std::uint64_t{0};
  std::string key;
  std::optional<std::string> value; ///< nullopt: erased
  std::uint64_t expected = 0; ///< its revision; 0: there is none; or `any`
  /// Of whoever waits on the node that proposes it; 0: nobody. Not in the log.
  std::uint32_t token = 0;
  /// For the shards of their filters, if and only if the record changes: so a
  /// rule and what is kept for it never differ, whenever a node dies.
  std::vector<hold_command> holds{};
};

/// In a cluster: nothing that a filter has up to `up_to` is kept any more, as
/// it is too old or too much. Its leader decides that by the pages that it has.
struct give_up_command {
  std::string share_name; ///< empty: not shared
  std::string filter;
  std::uint64_t up_to = 0; ///< sequence
  // Deliveries that are not made then:
  std::uint64_t too_old = 0;
  std::uint64_t too_many = 0;
};

/// In a cluster: the client has an `$exclusive/` filter, or gives it back. The
/// session's shard remembers that until the session ends, and asks the shard of
/// the filter, which has one client for it.
struct exclusive_command {
  std::string client_id;
  std::uint64_t epoch = 0; ///< of the owner; 0: for the shard of the filter
  std::string filter;
  bool takes = true;
  client_ref who{}; ///< waits for `token`; may be nobody
  std::uint32_t token = 0;
};

/// From here on the shard has this cluster version, unless it has a higher one.
struct version_command {
  base::cluster_version version = base::first_cluster_version;
};

/// Each replica calculates checksums of its rows as of the end of this entry.
struct checksum_command {
  std::uint64_t round = 0; ///< chosen by the node that compares the results
};

/// Changes the shard's devices, shadows, jobs or files.
struct device_command {
  std::shared_ptr<const devices::change> change; ///< not null
  client_ref who{}; ///< waits for a `devices::reply`; may be nobody
};

struct boxed_command;

/// A command that another shard's state led to. It is sent until it is known
/// to be applied, and applied once.
struct forward_command {
  std::uint16_t from = 0;     ///< shard
  std::uint64_t sequence = 0; ///< counts what `from` forwards to this shard
  std::shared_ptr<boxed_command> what;
};

/// Shard `to` has applied what was forwarded to it up to `sequence`.
struct forwarded_command {
  std::uint16_t to = 0;
  std::uint64_t sequence = 0;
};

/// Reads messages behind `after` that `client_id` holds filters for.
struct fetch_read {
  std::string client_id;
  client_ref who;
  std::uint64_t after = 0;
  std::size_t limit = 100;
  std::vector<std::uint64_t> only{}; ///< if not empty: just these, ascending
  /// If not empty: reads the messages `only` of this shared group instead, as
  /// far as the group still has them.
  std::string share_name{};
  std::string filter{};
  /// An operator looks at the backlog, so expired messages are not counted.
  bool only_inspects = false;
  /// A message that several filters match becomes a bundle of copies.
  bool separates_copies = false;
  std::size_t mount_size = 0; ///< see `protocol::hides_dollar_topic`
};

/// Reads retained messages that match `filter`, behind key `after`.
struct retained_read {
  std::string filter;
  client_ref who;
  std::uint32_t token = 0;
  std::string after; ///< empty: from the start
  std::size_t limit = 100;
};

using command_variant = std::variant<
  publish_command, claim_command, release_command, subscribe_command,
  checkpoint_command, inbound_command, inbound_end_command,
  inbound_forget_command, outbound_command, hold_command, advance_command,
  group_online_command, group_done_command, group_return_command,
  group_cursor_command, remove_retained_command, time_command, restart_command,
  limits_command, forward_command, forwarded_command, node_ended_command,
  group_member_command, group_hand_command, put_record_command,
  owner_silent_command, give_up_command, exclusive_command, fence_command,
  settled_command, group_failure_command, remove_delayed_command,
  node_slow_command, version_command, checksum_command, node_behind_command,
  device_command, term_command, group_credit_command, group_offer_command,
  presence_command, end_idle_command, fetch_read, retained_read>;
using command = base::outlined_variant<command_variant>;

struct boxed_command {
  command what;
};

/// Whether `x` must be in the replicated log before it is applied. Reads, and
/// what binds only the clients that are connected, need no log, but keep their
/// place behind the commands before them.
bool needs_log(const command& x) noexcept;

/// A batch of commands with the leader's time when it proposed them. Only what
/// needs the log is in it, so that whoever applies the log alone comes to the
/// same state.
struct log_entry {
  time_point at{};
  // In a cluster, where an entry may be proposed again to the next leader:
  node_life from = node_life::alone; ///< whose clients it comes from
  std::uint64_t number = 0; ///< counts what that life proposes to the shard
  /// `fence_command`s about clients of that life that it had heard of.
  std::uint16_t fences = 0;
  std::vector<command> commands;
  /// Empty, or for each logged command the `connection_number` of its publisher
  /// or 0. Fences that the node had not heard of then void only their clients'
  /// messages, and not the entry.
  std::vector<std::uint64_t> publishers{};
};

/// The clients that were fenced after a node made an entry or a batch. Nullopt
/// if the whole of it is void, since they or its publishers are unknown.
/// @param missed  how many fences the node had not heard of.
/// @param latest  see `applied_row::proposer::unheard_fences`.
inline std::optional<std::span<const std::uint64_t>>
fenced_since(std::uint16_t missed, std::span<const std::uint64_t> latest,
             bool names_publishers) noexcept {
  if (missed > (names_publishers ? latest.size() : 0))
    return std::nullopt;
  return latest.last(missed);
}

/// The shard of a Client Identifier or another name. For a topic that does not
/// begin with `$`, use `shard_of_topic`.
std::uint16_t shard_of(std::string_view key, std::size_t shards) noexcept;
/// Likewise, for the `hash64` of the name.
std::uint16_t shard_of_hash(std::uint64_t hash, std::size_t shards) noexcept;
std::uint16_t shard_of_topic(std::string_view topic, std::size_t shards,
                             const protocol::topic_keys& keys) noexcept;
/// The shard of a filter that is exact or fixes a topic key. Any other filter
/// is in all shards.
std::optional<std::uint16_t>
only_shard_of(std::string_view filter, std::size_t shards,
              const protocol::topic_keys& keys) noexcept;

/// Calls `f(std::uint16_t)` for each shard that the topics of `filter` can
/// hash to: one or all.
template <class F>
void for_each_shard_of(std::string_view filter, std::size_t shards,
                       const protocol::topic_keys& keys, F&& f) {
  if (const auto only = only_shard_of(filter, shards, keys))
    f(*only);
  else
    for (std::size_t i = 0; i < shards; ++i)
      f(static_cast<std::uint16_t>(i));
}

/// The shard that publishes a device's answers on exactly this topic, unless it
/// is the topic's own shard (ADR 34).
std::optional<std::uint16_t> answering_shard_of(std::string_view filter,
                                                std::size_t shards) noexcept;

/// Calls `f(std::uint16_t)` for each shard that may publish a message for
/// `filter`.
template <class F>
void for_each_source_of(std::string_view filter, std::size_t shards,
                        const protocol::topic_keys& keys, F&& f) {
  for_each_shard_of(filter, shards, keys, f);
  if (filter.starts_with('$'))
    if (const auto answering = answering_shard_of(filter, shards))
      f(*answering);
}

/// Whether the subscription is in shard 0 only for its messages from before a
/// split. A group is always there.
bool leaves_shard_0(const subscription_record& subscription, std::size_t shards,
                    const protocol::topic_keys& keys);

} // namespace troupe::shard

extern template class troupe::base::outlined_variant<
  troupe::shard::command_variant>;
