#pragma once
// What the actors of a node tell each other: the messages, and for each actor
// the list of those that it takes.

#include "actors/runtime/interface.hpp"
#include "shard/state/effects.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>

namespace troupe::actors {

using shard::client_ref;

// ---- connection ------------------------------------------------------------

using claim_granted_ptr = std::shared_ptr<const shard::claim_granted>;
struct claim_superseded {};
struct claim_late {};
struct claim_refused {
  bool other_user = false;
};
struct eviction {
  bool discard = false; ///< by a CONNECT with Clean Start
};
struct kick {
  protocol::reason_code reason = protocol::reason_code::administrative_action;
  bool discard = false;                       ///< its session ends, too
  std::string_view cause = "by the operator"; ///< a fixed text
  /// Only those who wait for their session: server unavailable.
  bool only_new = false;
  /// The broker has failed, so the end does not count as flapping.
  bool after_failure = false;
};

inline constexpr kick device_revoked{
  protocol::reason_code::not_authorized, false,
  "its device was disabled, deleted, moved or rekeyed"};

struct redirection {
  bool force = false; ///< ends a connection that was asked to leave before
};
struct rights_changed {
  bool rules = false; ///< also authenticators or the ACL, and not only bans
};
struct limits_changed {};
/// See actors/clients/session/subscription_order.hpp.
using subscription_order_ptr = std::shared_ptr<struct subscription_order>;
// These two are defined in actors/clients/access/client_access.hpp.
using acl_answer_ptr = std::shared_ptr<const struct acl_answer>;
using device_answer_ptr = std::shared_ptr<const struct device_answer>;

/// What reaches a connection only through its mailbox; see
/// `client_table::send`.
using connection_mail =
  std::variant<eviction, kick, redirection, rights_changed, limits_changed,
               subscription_order_ptr, acl_answer_ptr, device_answer_ptr>;

/// The socket of one client. The first four answer its claim.
using connection_interface = interface<
  // The session is the client's, with what its shard kept of it: CONNACK.
  claim_granted_ptr,
  // A later CONNECT with the same Client Identifier claims it: refused.
  claim_superseded,
  // It was committed late: who is still there claims again.
  claim_late,
  // The session is another user's, or the shard has no room for another durable
  // one: refused.
  claim_refused,
  // Another connection takes the session over: what the client has sent so far
  // is heard, then the session is released.
  eviction,
  // An operator, a stopped listener or the end of the node ends it.
  kick,
  // A drain sends the client to another node, as gently as a takeover.
  redirection,
  // Bans, tenants or access rules have changed: the client is checked again.
  rights_changed,
  // The limits of its listener have changed.
  limits_changed,
  // An operator subscribes or unsubscribes for the client.
  subscription_order_ptr,
  // An ACL source has answered late.
  acl_answer_ptr,
  // The device registry has answered about a name in a topic.
  device_answer_ptr>;

// ---- session ---------------------------------------------------------------

struct publish_acked {
  std::uint32_t token = 0;
  protocol::reason_code reason = protocol::reason_code::success;
  /// In a cluster: a durable filter or a shared group has matched the message.
  bool is_stored = false;
};
struct subscription_committed {
  std::uint32_t token = 0;
};
struct hold_committed {
  std::uint16_t shard = 0;
  std::uint32_t token = 0;
  std::uint64_t start = 0; ///< position from which on the session is a holder
};
struct inbound_noted {
  std::uint16_t packet_identifier = 0;
  bool begun = true; ///< else it has ended
};
struct inbound_surveyed {
  std::uint16_t shard = 0;
  std::vector<shard::inbound_place> found; ///< without their `shard`
};
struct outbound_noted {};
struct group_taken {
  std::uint16_t packet_identifier = 0;
};
struct exclusive_decided {
  std::uint32_t token = 0;
  std::string filter;
  bool has_it = false;
};
using fetched_page_ptr = std::shared_ptr<shard::fetched_page>;
using retained_page_ptr = std::shared_ptr<shard::retained_page>;
/// The reply to a `shard::device_command`, or to a shadow or job request.
using device_reply_ptr = std::shared_ptr<devices::reply>;

/// A session while its client is connected; all of these answer a command that
/// it gave to a shard. Live copies of messages come by `session::deliver`.
using session_interface = interface<
  // The publication with this token is committed: PUBACK, or PUBREC.
  publish_acked,
  // The session's shard keeps, or no longer keeps, a subscription.
  subscription_committed,
  // A topic shard has it as a holder of a filter, or no longer.
  hold_committed,
  // An inbound QoS 2 publication may get its PUBREC, or its PUBCOMP.
  inbound_noted,
  // The unfinished QoS 2 publications of the session that a shard has accepted.
  inbound_surveyed,
  // The states of outbound QoS 2 messages are committed: these may leave.
  outbound_noted,
  // A message of a durable group is this session's alone: it may leave.
  group_taken,
  // Whether the client has an `$exclusive/` filter in the cluster.
  exclusive_decided,
  // A page of what the session missed while it was away or behind.
  fetched_page_ptr,
  // A page of retained messages for a new subscription.
  retained_page_ptr,
  // The answer to a job or signing request, which needs no subscription.
  device_reply_ptr>;

/// What a reactor tells a client of another one: addressed to its connection or
/// to its session, whichever takes the message.
using client_event =
  std::variant<claim_granted_ptr, claim_superseded, claim_late, claim_refused,
               eviction, kick, publish_acked, subscription_committed,
               hold_committed, inbound_noted, outbound_noted, group_taken,
               exclusive_decided, fetched_page_ptr, retained_page_ptr,
               device_reply_ptr, inbound_surveyed>;

// ---- reactors and shards ---------------------------------------------------

struct batch;
using batch_ptr = std::shared_ptr<batch>;
/// The mailbox of a reactor.
using dispatcher_interface = interface<
  // Messages and events for clients there, of one reactor and turn.
  batch_ptr>;

struct command_batch;
using command_batch_ptr = std::shared_ptr<command_batch>;
/// One shard: log, state machine, session registry.
using shard_interface = interface<
  // Commands and reads of one reactor and turn, in their order.
  command_batch_ptr>;

/// Whether some actor takes it.
template <class T>
concept taken_message =
  connection_interface::takes<T> || session_interface::takes<T>
  || dispatcher_interface::takes<T> || shard_interface::takes<T>;

} // namespace troupe::actors

namespace caf {
template <class T>
struct allowed_unsafe_message_type;
} // namespace caf

/// Messages never leave the process, so that CAF need not know how to write
/// them.
template <troupe::actors::taken_message T>
struct caf::allowed_unsafe_message_type<T> : std::true_type {};
