#pragma once
// What clients saw of a simulated node, and whether it may have been so.

#include "protocol/types.hpp"
#include "tests/simulator/order_watch.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace troupe::simulator {

using protocol::qos;
using milliseconds = std::chrono::milliseconds;

/// Moments, counted: one thread does everything, so each has its place.
using moment = std::uint64_t;
inline constexpr moment not_yet = std::numeric_limits<moment>::max();

bool matches(std::string_view filter, std::string_view topic);

struct publication {
  std::size_t index = 0; ///< also its payload
  std::size_t publisher = 0;
  std::string topic;
  protocol::qos qos = qos::at_most_once;
  bool retain = false;
  bool expires = false;      ///< has a Message Expiry Interval
  milliseconds delay{-1};    ///< of `$delayed/`; -1: none
  milliseconds at{0};        ///< sent first
  moment sent = 0;           ///< likewise
  moment last_sent = 0;      ///< again, after a reconnect
  std::size_t resent = 0;    ///< times
  moment accepted = not_yet; ///< PUBACK or PUBREC came
  milliseconds accepted_at{0};
  std::size_t connection = 0; ///< of its publisher, in which it was sent first
  /// It was sent behind a CONNECT that has got no CONNACK.
  bool lacks_connack = false;
  /// It was sent on a connection that another one had already taken over.
  bool is_superseded = false;
  bool is_refused = false;
};

/// A filter that a session has, as its client sees it.
struct subscription {
  std::string filter;
  std::string share; ///< empty: not shared
  protocol::qos qos = qos::at_most_once;
  moment asked = 0;           ///< SUBSCRIBE was sent
  moment granted = not_yet;   ///< SUBACK came
  moment withdrawn = not_yet; ///< UNSUBSCRIBE was sent
  moment ended = not_yet;     ///< UNSUBACK came
  std::size_t connection = 0; ///< of its client, in which it was asked for
  std::size_t next_publication = 0; ///< the first index after the SUBSCRIBE
  /// The publications from before the SUBACK that it has brought, and when.
  std::vector<std::pair<std::size_t, moment>> early;
};

struct arrival {
  moment at = 0;
  protocol::qos qos = qos::at_most_once;
  bool dup = false;
  bool retain = false;
  std::size_t connection = 0;
};

/// A Client Identifier: what its session is owed and got.
struct member {
  std::string name;
  bool durable = false;
  bool may_lose = false; ///< what is stored for it has limits
  /// It reads at once, so it is owed acknowledged messages at QoS 0 too,
  /// except for those that a node reports as lost in a gap of its feed.
  bool keeps_up = false;
  bool may_be_refused = false; ///< Its messages meet full disks.
  bool connected = false;
  moment dialed_at = 0;    ///< its last CONNECT
  moment connected_at = 0; ///< its last CONNACK
  /// Set while its node and its shards are healthy (I16).
  milliseconds answer_within = milliseconds::max();
  /// It has left a socket open, so a node may still take it for connected.
  bool has_old_socket = false;
  /// From the CONNECT of each such socket until the nodes had closed them all.
  std::vector<std::pair<moment, moment>> old_sockets;
  /// Its rights or its Maximum Packet Size may exclude messages of its group.
  bool is_limited = false;
  /// The ACL denies it this filter, and the topics that match it.
  std::string denied;
  std::size_t connection = 0; ///< counts its connections
  std::string share;          ///< of the group that it is in, if it is
  std::vector<subscription> subscriptions;
  std::size_t window = 0; ///< how many messages it may have unacknowledged
  /// The group's publications that this connection has not acknowledged.
  std::multiset<std::size_t> open;
  bool is_subscribed() const noexcept;
  std::map<std::size_t, std::vector<arrival>> got; ///< by publication
  /// By publisher, topic and QoS of the delivery, which have an order
  /// [MQTT-4.6.0-5]: the greatest publication that came, plus one.
  std::map<std::tuple<std::size_t, std::string, protocol::qos>, std::size_t>
    newest;
  std::set<std::size_t> final_messages; ///< see `history::note_final`
  moment session_ended = 0;             ///< the last one it had
  moment reads = not_yet; ///< asked for retained messages, in a new session
  /// Its latest connection from which a message has arrived on its Will Topic.
  std::size_t online_since = 0;
};

/// A CONNECT with a will.
struct will {
  std::size_t client = 0;
  std::size_t connection = 0; ///< of its client
  milliseconds delay{0};
  bool certain = false; ///< CONNACK came
  bool said_goodbye = false;
  bool goodbye_is_certain = false; ///< the node had time to note it
  bool goodbye_is_unheard = false; ///< perhaps: the node ended too soon
  bool ended = false;              ///< its connection
  bool session_over = false;       ///< whatever the delay, it is due
  bool back = false;               ///< the client tries to connect again
  bool resumed_in_time = false;
  milliseconds ended_at{0};
  milliseconds noticed_at{-1}; ///< the node knew by then
  milliseconds back_at{0};
  std::size_t came = 0;
};

/// A shared group is owed the matching messages that were sent after `since`.
struct group_claim {
  moment since = not_yet;
  std::string filter;
  protocol::qos qos = qos::at_least_once;
};

/// How many obligations the checks have judged. A test asserts that these are
/// not zero, since a check that had nothing to judge proves nothing.
struct judged_counts {
  std::uint64_t durable = 0; ///< messages owed to durable sessions (I1)
  /// Messages owed to connected transient sessions (I6), by subscription QoS.
  std::array<std::uint64_t, 3> transient{};
  std::uint64_t before_close = 0; ///< messages owed to sessions that ended (C5)
  std::uint64_t ordered = 0;      ///< first deliveries (I3)
  std::uint64_t across_topics = 0; ///< first deliveries (I13)
  std::uint64_t in_groups = 0;     ///< deliveries to unchanged groups (I14)
  std::uint64_t at_two_speeds = 0; ///< of those, to members that all work
  std::uint64_t handovers = 0;     ///< topics that changed their member (I14)
  std::uint64_t idle_members = 0;  ///< beside one that held messages (I18)
  std::uint64_t outages = 0;       ///< in which a group took no message (I9)
  std::uint64_t last_members = 0;  ///< transient ones that lost their node (I9)
  std::uint64_t wills = 0;         ///< Wills that arrived (I7)
  std::uint64_t retained = 0;      ///< retained messages that were read (I8)
  std::uint64_t shared = 0;        ///< messages owed to shared groups (I9)
  std::uint64_t shadow_answers = 0; ///< versions of shadows (D1, D2)
  std::uint64_t executions = 0;     ///< states of job executions (D3)
  std::uint64_t presence = 0; ///< devices that were online or offline (D4)
  std::uint64_t receipts = 0; ///< acknowledged receipts that were read (D5)

  judged_counts& operator+=(const judged_counts& other);
};

/// What is not allowed is noted as a violation when it can be known: as it
/// happens, or when everything has come that was to come.
class history {
public:
  // ---- when ----------------------------------------------------------------
  moment now = 0;
  milliseconds time{0};
  bool node_stops = false; ///< in order: it may close connections
  bool is_member = false;  ///< The nodes are a cluster.
  /// A cluster has had a fault since it was last quiet, so a node may close the
  /// connections that it cannot serve.
  bool is_disturbed = false;
  /// How far a restart of all nodes may have moved the cluster's time, because
  /// even the right clocks differ.
  milliseconds clock_step{0};
  bool may_close() const noexcept { return node_stops || is_disturbed; }
  /// How soon an interval may be over. The clock of a member runs up to 0.1 %
  /// fast, and a shard's time is rounded when it passes between nodes. A new
  /// leader may add what its clock has gained since it last proposed an entry.
  milliseconds shortest(milliseconds interval) const noexcept {
    if (!is_member)
      return interval;
    return std::max(milliseconds{0}, interval - std::max(interval, time) / 1'000
                                       - milliseconds{2} - clock_step);
  }

  // ---- what happens --------------------------------------------------------
  std::size_t add_member(std::string name, bool durable);
  publication& publish(std::size_t publisher, std::string topic);
  void resent(std::size_t index);
  void accepted(std::size_t index);
  void refused(std::size_t index, unsigned reason);
  void session_ended(std::size_t who);
  /// CONNECT leaves; with Clean Start whatever there was ends.
  void connecting(std::size_t who, bool clean_start);
  void connected(std::size_t who, bool session_present);
  /// @param session_ends  with its connection.
  void closed(std::size_t who, bool session_ends);
  subscription& subscribes(std::size_t who, std::string filter,
                           std::string share);
  /// The session is owed nothing more for the filter.
  void withdraws(std::size_t who, std::string_view filter);
  void received(std::size_t who, std::string_view topic,
                std::string_view payload, const arrival& how);
  /// PUBACK or PUBREC leaves.
  void acknowledged(std::size_t who, std::string_view payload);
  /// A node has made the message a dead letter of the group, or of a session.
  void set_aside(const std::string& share, std::string_view payload);
  /// The PUBACK of this message has preceded a PUBREC that is now answered, so
  /// not even a crash may repeat it.
  void note_final(std::size_t who, std::string_view payload);
  /// After `connecting`. @returns its number, which is its payload.
  std::size_t set_will(std::size_t client, milliseconds delay);
  /// Whether the Will of one of the client's earlier connections may yet come.
  bool awaits_will(std::size_t client) const;
  void will_came(std::size_t number);
  void node_ended();
  /// A promotion does not owe the messages and subscriptions that were
  /// acknowledged from its recovery point on. They may still exist.
  void lose_since(moment recovery_point);
  /// @param count  of the gaps that the nodes have found in their feeds so far.
  void note_gaps(std::uint64_t count);
  /// The node has nothing left to do, and knows all that clients sent.
  void node_is_idle();

  // ---- what has to have happened -------------------------------------------
  /// Everybody is connected and has acknowledged everything; nothing is on its
  /// way.
  void check_quiet();
  /// The accepted messages that a group is owed and no member has acknowledged.
  std::vector<const publication*> backlog_of(const std::string& share) const;
  /// Whether a message of that backlog has outlasted so many connections of the
  /// members that a node may suspect it.
  bool has_suspect(const std::string& share) const;
  /// Checks I18. The nodes are healthy, and have had two seconds since a client
  /// of the group last did something.
  /// @param steady_since  when the nodes knew the present members at the
  /// latest.
  void check_idle_members(const std::string& share, moment steady_since);
  /// Whether a message that no member has got waits, while a member has room
  /// that may take it. Is false with a hash.
  bool has_unsent_beside_idle(const std::string& share) const;
  /// Checks that this has ended. The members' longest timeouts have passed.
  void check_unsent(const std::string& share);

  void violated(const char* invariant, const std::string& text);
  std::string say(const publication& x) const;
  bool sound() const noexcept { return violations.empty(); }

  std::deque<publication> publications;
  std::vector<member> members;
  std::deque<will> wills;
  /// By name, the groups without a durable member that keep their messages,
  /// because only a drain or a crash disconnects their last member.
  std::map<std::string, group_claim> transient_groups;
  std::vector<std::string> violations; ///< "I3: ..."
  std::size_t deliveries = 0;
  judged_counts judged;
  order_watch order;

private:
  /// What a shared group got of a publication.
  struct group_share {
    std::vector<std::pair<std::size_t, arrival>> arrivals; ///< by member
    bool acknowledged = false;
  };

  struct group_activity {
    milliseconds acknowledged_at{-1};    ///< the last message of any member
    std::vector<milliseconds> closed_at; ///< the connections of all members
  };

  bool may_be_suspect(const std::string& share, const publication& x) const;
  void check_group_repeats(const publication& x, const group_share& all);
  group_claim claim_of(const std::string& share) const;
  bool is_acknowledged(const std::string& share, const publication& x) const;
  /// The last member that got a message of the topic that was sent after
  /// `since`, or null.
  const member* last_receiver(const std::string& share, std::string_view topic,
                              moment since) const;
  /// Checks that a hashed topic has moved only after its former member has
  /// finished or returned its messages (I14).
  void check_handover(const member& to, const publication& x);
  void check_order(member& to, const publication& x, const arrival& how);
  void check_repeats(const member& to, const publication& x, const arrival& how,
                     const std::vector<arrival>& before);
  void check_fresh(const member& to, const publication& x);
  bool overwritten(const publication& x, moment before) const;
  bool due(const publication& x) const;
  /// Messages that were sent after this moment are owed to the subscription.
  moment owed_since(const subscription& s) const;
  void note_early(member& to, const publication& x);
  /// Whether the subscription has brought an earlier message of the topic.
  bool follows_live(const subscription& s, const publication& x) const;
  void check_lost();
  /// A transient session may lose its last messages when it ends, but it must
  /// not have skipped one.
  void check_skipped(const member& to);
  void check_groups();
  void check_retained();
  void check_wills();
  std::string say(const will& x) const;

  std::map<std::pair<std::string, std::size_t>, group_share> groups_;
  std::map<std::string, group_activity> activity_; ///< by share name
  std::uint64_t gaps_ = 0;
  moment last_gap_ = 0;
  /// The members and publications that `judged` has counted.
  std::set<std::pair<const member*, std::size_t>> counted_;
};

} // namespace troupe::simulator
