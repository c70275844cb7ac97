#pragma once
// What a shard keeps, as values.

#include "protocol/client_session.hpp"
#include "protocol/sent_filters.hpp"
#include "protocol/topic.hpp"
#include "shard/client_ref.hpp"
#include "shard/tenant_counts.hpp"
#include "shard/tenant_usage.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

using protocol::message_ptr;
using protocol::shard_position;
using protocol::time_point;

/// A subscription of a durable session.
struct subscription_record {
  std::string share_name; ///< empty: not shared
  std::string filter;
  protocol::subscription_options options;
  std::uint32_t identifier = 0; ///< Subscription Identifier, 0: none
  bool exclusive = false;
  bool knows_sent = false; ///< `sent` holds; false in rows before version 12
  /// Set only for `$stream/NAME`, which is not shared: where reading continues.
  std::shared_ptr<const std::string> stream_cursor{};
  protocol::sent_filters_ptr sent{};

  /// Whether topic shards keep messages for it.
  bool held() const noexcept {
    return (options.maximum_qos != protocol::qos::at_most_once
            || options.keeps_qos0)
           && stream_cursor == nullptr;
  }
};

/// How far a session has taken messages over from one topic shard.
struct cursor {
  std::uint16_t shard = 0;
  std::uint64_t sequence = 0;
};

/// Another reference to the same message, on its way to the same receiver;
/// without the group that it came by.
inline protocol::outbound copy_of(const protocol::outbound& x) {
  protocol::outbound copy;
  copy.message = x.message;
  copy.position = x.position;
  if (x.more_identifiers)
    copy.more_identifiers =
      std::make_unique<std::vector<std::uint32_t>>(*x.more_identifiers);
  copy.subscription_identifier = x.subscription_identifier;
  copy.qos = x.qos;
  copy.retain = x.retain;
  return copy;
}

/// A message that a session still has to deliver and that its own record
/// keeps: what was in flight, or waited without a place in a topic shard.
struct kept_message {
  protocol::outbound what;
  std::uint16_t packet_identifier = 0; ///< 0: not sent yet
  bool released = false;               ///< QoS 2: PUBREC has come

  kept_message() = default;
  kept_message(protocol::outbound&& x, std::uint16_t id, bool pubrec)
    : what(std::move(x)),
      packet_identifier(id),
      released(pubrec) {}
  kept_message(kept_message&&) = default;
  kept_message& operator=(kept_message&&) = default;
  kept_message(const kept_message& other)
    : what(copy_of(other.what)),
      packet_identifier(other.packet_identifier),
      released(other.released) {}
  kept_message& operator=(const kept_message& other) {
    return *this = kept_message{other};
  }
  ~kept_message() = default;
};

/// A QoS 2 message of a topic shard on its way to a durable session.
struct outbound_state {
  enum class state : std::uint8_t {
    sent,     ///< the PUBLISH, or about to be
    released, ///< PUBREC has come
    finished, ///< PUBCOMP has come: not to be sent again
  };
  shard_position position;
  std::uint16_t packet_identifier = 0;
  state now = state::sent;
};

/// A message that a shard keeps for a shared group.
struct group_place {
  std::string share_name;
  std::string filter;
  shard_position position;
};

/// How the shards of a cluster choose the node for a message of a shared group.
enum class share_choice : std::uint8_t {
  turn,      ///< one member after the other
  local,     ///< the publisher's node if there is a member, else likewise
  publisher, ///< always the same for one publisher
  topic,     ///< always the same for one topic
};

constexpr bool is_hashed(share_choice choice) noexcept {
  return choice == share_choice::publisher || choice == share_choice::topic;
}

/// A hashing group divides its topics or publishers into so many slots, which
/// up to ten members share evenly. Slots are stored, so this must never change.
inline constexpr std::uint16_t group_slots = 2'520;
/// From 1 on, because 0 is the slot of all messages without a hash.
constexpr std::uint16_t group_slot_of(std::uint64_t hash) noexcept {
  return static_cast<std::uint16_t>(1 + hash % group_slots);
}

/// A node with members of a group, or one of them; see `group_queue`.
struct group_taker {
  node_life life = node_life::alone;
  std::uint64_t member = 0; ///< a `connection_number`; 0: any on the node
  auto operator<=>(const group_taker&) const = default;
};

/// What a group's queue tells a node together with a message.
struct lease_terms {
  /// As `recall`: a member has joined, so a closed taker needs no offer.
  static constexpr std::uint32_t unasked = ~std::uint32_t{0};
  std::uint64_t member = 0; ///< as in `group_taker`
  std::uint32_t limit = 0;  ///< of the taker's leases; 0: there is no queue
  bool is_pressed = false;  ///< Half of the limit is used, and it can grow.
  /// If not 0, there is no message. The taker is to return what waits for it,
  /// as it has offered in the `group_credit_command` with this number.
  std::uint32_t recall = 0;
};

/// A message of a shared group that members on a node have.
struct group_lease {
  std::uint64_t sequence = 0;
  node_life life = node_life::alone;
};

/// A QoS 2 publication of a session, until its PUBREL. An incarnation is one
/// life of a session: Clean Start begins another.
struct inbound_identity {
  std::string client_id;
  std::uint64_t incarnation = 0;
  std::uint16_t packet_identifier = 0;
  std::uint64_t digest = 0; ///< a `protocol::publish_digest`
};

/// To which shard an inbound QoS 2 publication went.
struct inbound_place {
  std::uint16_t packet_identifier = 0;
  std::uint16_t shard = 0;
  std::uint64_t digest = 0; ///< a `protocol::publish_digest`
};

/// What the topic's shard knows about an inbound QoS 2 publication.
struct inbound_row {
  std::uint64_t incarnation = 0; ///< of the session
  std::uint64_t digest = 0;      ///< a `protocol::publish_digest`
};

/// A read of retained messages that a subscription is still owed.
struct retained_cursor {
  /// A shard that has not been read to its end.
  struct part {
    std::uint16_t shard = 0;
    std::string after; ///< the last key that was read
  };
  std::string filter;
  std::uint8_t options = 0;     ///< as `actors::packed_options`
  std::uint32_t identifier = 0; ///< Subscription Identifier, 0: none
  std::vector<part> parts;      ///< ascending by shard
  /// The shards from this one on follow when `parts` have been read.
  std::uint16_t later = shard_position::none;
};

/// The state of a session between two connections (MQTT 5.0 section 4.1).
struct session_record {
  std::vector<subscription_record> subscriptions;
  /// What was sent, oldest first, then what was not.
  std::vector<kept_message> kept;
  std::vector<inbound_place> awaiting_release; ///< inbound QoS 2
  bool published_qos2 = false; ///< ever: topic shards may remember something
  /// No topic shard has, or will get, a QoS 2 publication that is missing from
  /// `awaiting_release`. Only an owner's release sets it, until the next grant.
  bool knows_all_inbound = false;
  std::vector<outbound_state> outbound; ///< by order of their sending
  std::uint16_t next_packet_identifier = 1;
  /// Nothing up to these is wanted of topic shards any more.
  std::vector<cursor> cursors;
  /// The shards that still hold a filter from before the topic keys changed,
  /// each with the last message that it stores for the session (ADR 48).
  std::vector<cursor> former_backlogs{};
  /// When the session last lost its owner without a release, rounded up to a
  /// second. That owner may have sent earlier messages at QoS 0 beyond the
  /// cursors. It is set only if a subscription has `keeps_qos0`.
  std::optional<time_point> owner_lost_at{};
  /// Oldest first. Of several with one filter, the last one counts.
  std::vector<retained_cursor> retained{};
};

/// What rules may ask of a client that is gone when its Will is published,
/// beside its names.
struct will_author {
  std::string address;               ///< as text, without a port
  std::string listener;              ///< `ssl:default`
  std::string certificate_name{};    ///< its common name; empty: none
  std::string certificate_subject{}; ///< likewise
};

struct will_record {
  message_ptr message;
  std::chrono::seconds delay{0};
  /// Null: no rule is asked again.
  std::shared_ptr<const will_author> author{};
};

/// Whose a session is. While it lasts, its Client Identifier is no other
/// user's.
struct session_user {
  std::string name;       ///< User Name; empty: an anonymous client
  std::string mountpoint; ///< that the client is behind; empty: none
  std::string tenant{};   ///< empty: none
  /// Identifies the account across tenants, together with `name`; 0: not known.
  std::uint64_t account = 0;
};
/// Null: not known; the session is of whoever resumes it first.
using session_user_ptr = std::shared_ptr<const session_user>;
/// @param tenant  empty: none, which includes a user that is not known.
inline bool belongs_to(const session_user_ptr& user,
                       std::string_view tenant) noexcept {
  return user == nullptr ? tenant.empty() : user->tenant == tenant;
}

/// The user whose sessions share `durable.user_share`. Two tenants may use the
/// same User Name. Empty for an anonymous client and an unknown user.
inline std::string qualified_name(const session_user_ptr& user) {
  if (user == nullptr || user->name.empty())
    return {};
  return user->tenant.empty() ? user->name : user->tenant + '/' + user->name;
}

/// A connection as rules, hooks and `$SYS` know it.
struct announcement {
  enum class stage : std::uint8_t {
    unknown, ///< The connection does not tell its shard about its start.
    awaited,
    open, ///< Its start has been reported, and its end has not.
    ended,
  };
  stage now = stage::unknown;
  std::uint32_t node = 0;           ///< 0 on a single node
  std::int64_t connected_at_ms = 0; ///< since 1970; 0: not known
  std::string peer{};               ///< address and port; may be empty
};

/// Time that has not come and never will.
inline constexpr time_point never = time_point::max();
/// Seconds of a Session Expiry Interval; this value never expires.
inline constexpr std::uint32_t never_expires = 0xFFFF'FFFF;
/// The interval of an MQTT 3 session for which nobody has set one. The session
/// becomes *idle* after `idle_after` offline, and may then be ended for room.
inline constexpr std::uint32_t open_ended = 0xFFFF'FFFD;
inline constexpr std::chrono::hours idle_after{2};
/// Keeps an interval that somebody has asked for apart from `open_ended`.
constexpr std::uint32_t asked_interval(std::uint32_t seconds) noexcept {
  return seconds == open_ended ? seconds + 1 : seconds;
}

} // namespace troupe::shard
