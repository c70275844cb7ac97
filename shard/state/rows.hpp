#pragma once
// The applied state of a shard as rows, the way the state database has it.

#include "protocol/topic.hpp"
#include "shard/command.hpp"
#include "shard/state/filter_shape.hpp"
#include "shard/state/former_owners.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::shard {

/// Column families of the state database, in the order of `row_family_names`.
enum class row_family : std::uint8_t {
  applied,   ///< `applied_row`; `shared_record` by key; the device rows
  session,   ///< `session_row` by Client Identifier
  owned,     ///< nothing by `owner_key`: the sessions that have an owner
  filter,    ///< `filter_row` by filter and Share Name
  holder,    ///< `holder_row` and cursor by Client Identifier and filter number
  group,     ///< `group_row` by filter number
  backlog,   ///< `page_row` by filter number and last sequence
  message,   ///< `message_row` by sequence, if pages of several filters list it
  retained,  ///< `retained_row` by topic, level by level
  timer,     ///< by due time, kind and what it is for; `$delayed` messages
  exclusive, ///< nothing by Client Identifier and `$exclusive/` filter
  outbox,    ///< `forward_command` by target shard and sequence
  inbound,   ///< `inbound_row` by Client Identifier and Packet Identifier
};
inline constexpr std::array<const char*, 13> row_family_names{
  "applied", "session",  "owned", "filter",    "holder", "group",  "backlog",
  "message", "retained", "timer", "exclusive", "outbox", "inbound"};

/// The sequence noted for `shard`; 0 is put in if there was none.
inline std::uint64_t& sequence_of(std::vector<cursor>& all,
                                  std::uint16_t shard) {
  for (auto& x : all)
    if (x.shard == shard)
      return x.sequence;
  return all.emplace_back(cursor{shard, 0}).sequence;
}

/// Where a shard stands.
struct applied_row {
  std::uint64_t index = 0; ///< of the log, applied
  time_point now{};        ///< of the entry applied last
  std::uint64_t sequence = 0;
  std::uint64_t last_epoch = 0;
  std::uint32_t next_filter = 1;
  std::uint64_t next_delayed = 1;
  std::vector<cursor> forwarded;    ///< last sequence sent, by shard
  std::vector<cursor> applied_from; ///< last sequence applied, by shard
  /// A member of the cluster that proposes entries.
  struct proposer {
    node_life life = node_life::alone; ///< earlier ones are over
    std::uint64_t number = 0;          ///< of its entry applied last
    /// Owners of an ended life behind this `owner_key` are not gone yet.
    std::optional<std::string> ending{};
    /// `fence_command`s about its clients. An entry that was proposed before
    /// the node heard of all of them may have what these are about. Unless it
    /// has `publishers`, the node has to propose it again without that.
    std::uint16_t fences = 0;
    bool slow = false;             ///< see `node_slow_command`
    std::uint64_t behind_term = 0; ///< see `node_behind_command`; 0: no mark
    /// The `connection_number`s of the latest of those fences, which the node
    /// may not have heard of. A summary of the feed repeats them.
    std::vector<std::uint64_t> unheard_fences{};
  };
  std::vector<proposer> proposers; ///< one of each node
  former_owners former;
  // How many rows there are:
  std::uint64_t sessions = 0;
  std::uint64_t offline = 0; ///< of these, without an owner
  std::uint64_t retained = 0;
  std::uint64_t delayed = 0;
  std::uint64_t backlog = 0;       ///< messages in pages
  std::uint64_t backlog_bytes = 0; ///< `bytes_of` these pages
  std::uint64_t shared = 0;        ///< messages in pages of several filters
  /// Whether new owners in a cluster are indexed by their node.
  bool indexes_owners = false;
  base::cluster_version version = base::first_cluster_version;
  tenant_counts tenant_sessions{}; ///< the part of `sessions` that tenants have
  tenant_usages tenant_usage{};    ///< see `tenant_ledger`
  std::vector<cursor> leader_terms{}; ///< the highest `leader_term`s, by shard
};

/// A session that outlives its connection, or has a Will.
struct session_row {
  std::uint64_t incarnation = 0;
  std::uint64_t epoch = 0; ///< of the owner, or of the last one
  bool owned = false;
  std::uint32_t expiry_interval = 0;      ///< seconds
  time_point expires = never;             ///< if nobody owns it
  std::shared_ptr<session_record> record; ///< never null
  std::shared_ptr<will_record> will;      ///< may be null
  time_point will_due = never;            ///< if nobody owns the session
  session_user_ptr user;                  ///< who made it, or has it now
  // In a cluster:
  client_ref owner{};                           ///< if `owned`
  std::shared_ptr<const claim_command> claim{}; ///< waits for `owner` to leave
  time_point claim_due = never;                 ///< when it waits no longer
  /// A drain holds the Will back until it is due, even if the session ends.
  bool will_held = false;
  /// The node in the session's `owner_key`; 0: the key has none.
  std::uint16_t index_node = 0;
  latest_grant granted{};
  /// Of the owner. Until that is announced, it may be of a lost predecessor.
  announcement announced{};
  /// The expiry's timer row is at this time, before `expires`, because a return
  /// has left it in place; never: that row is at `expires`.
  time_point early_timer = never;

  time_point expiry_timer() const noexcept {
    return std::min(early_timer, expires);
  }
  bool holds_will(time_point now) const noexcept {
    return will != nullptr && will_held && now < will_due;
  }
  /// Whether the session has ended, and the row remains only for a held Will.
  bool only_holds_will() const noexcept {
    return will_held && !owned && expiry_interval == 0;
  }
};

/// One of `shared_records`.
struct shared_record {
  std::uint64_t revision = 0; ///< greater with each change; never 0
  std::string value;          ///< any bytes
};

struct filter_name {
  std::string share_name; ///< empty: not shared
  std::string filter;

  bool shared() const noexcept { return !share_name.empty(); }
  /// Whether a topic alone tells the row: then it is read when it is needed.
  bool by_topic() const noexcept {
    return !shared() && !protocol::has_wildcard(filter);
  }
  /// Whether a topic and a `filter_shape` tell the row, which is then read when
  /// it is needed too. All other filters are always in memory.
  bool by_shape() const noexcept { return !shared() && shape_of(filter); }
};

/// A filter that somebody holds.
struct filter_row {
  std::uint32_t id = 0;
  std::uint64_t holders = 0;
  std::uint64_t floor =
    0; ///< nothing is kept up to here: see `give_up_command`
  std::uint32_t qos0_holders = 0; ///< those whose options have `keeps_qos0`
  /// Some holders, each followed by U+0000; see `paged_filters`.
  std::string listed_holders{};
};

/// That a session holds a filter.
struct holder_row {
  std::uint64_t start = 0; ///< messages behind this one
  protocol::subscription_options options;
  std::uint32_t identifier = 0;
};

/// The state of a `group_queue`.
struct group_queue_row {
  struct taker {
    group_taker who;
    std::uint32_t members = 0; ///< not 0
    std::uint32_t limit = 0;   ///< of its leases; 0: it is closed
  };
  /// The messages of a slot wait from behind `after` to `last`.
  struct range {
    std::uint16_t slot = 0;
    std::uint64_t after = 0;
    std::uint64_t last = 0;
  };
  struct lease {
    std::uint64_t sequence = 0;
    std::uint16_t slot = 0;
    group_taker who{}; ///< only the node, if it has returned the message
  };
  share_choice choice = share_choice::turn;
  std::uint64_t revision = 0; ///< changes whenever cursors move
  std::uint64_t turn = 0;
  /// Up to here, `group_row::done` may lack finished messages. That bounds its
  /// size while a hung member's slots hold the group's cursor back.
  std::uint64_t unlisted_up_to = 0;
  std::uint64_t keys = 0; ///< a digest of the topic keys that gave the slots
  std::vector<taker> takers{};
  std::vector<range> waiting{}; ///< by ascending slot
  /// Ascending; those with a slot or a member. A member's lease without a slot
  /// is from before the topic keys of a split.
  std::vector<lease> leases{};
  std::vector<lease> returned{}; ///< ascending
};

/// Where in a cluster the members of a group are, and what they have.
struct group_nodes_row {
  struct members_of {
    node_life life = node_life::alone;
    std::uint32_t count = 0; ///< not 0
    /// Ascending. Members that joined before cluster version 10 are missing.
    std::vector<std::uint64_t> connections{};
  };
  std::vector<members_of> members; ///< one of each life, in the order they came
  std::vector<group_lease> leases; ///< ascending
  std::uint64_t handed = 0;        ///< nothing waits up to here
  std::uint64_t last = 0;          ///< sequence of the last message kept
  /// Changes whenever a decision about what waits does not hold any more.
  std::uint64_t revision = 0;
  std::uint64_t turn = 0; ///< counts messages, to choose members by
  share_choice choice = share_choice::turn;
  std::vector<std::uint64_t> refused{}; ///< ascending; see `refused_messages`
  std::optional<group_queue_row> queue{};
};

/// What of a shared group's messages is done with: all up to `up_to` but
/// `open`, and behind it those of `done`. Both ascend.
struct group_row {
  std::uint64_t up_to = 0;
  std::vector<std::uint64_t> open;
  std::vector<std::uint64_t> done;
  bool declared = false;                  ///< held in the name of nobody, too
  std::optional<group_nodes_row> nodes{}; ///< if it ever had a member there
  /// Failed deliveries by sequence; see `group_failure_command`.
  std::map<std::uint64_t, std::uint32_t> failures{};
  std::uint32_t grace_s = 300; ///< see `group_member_command`
  /// The stored time until which it needs neither holder nor member; 0: none.
  std::int64_t kept_until_ms = 0;
  /// The number of unfinished messages; -1: unknown. It is only a statistic, in
  /// which replicas may differ.
  std::int64_t unfinished = -1;
  bool is_gated = false; ///< see `group_gates`
  /// The split had `features::group_key_gates`, so hashed slots open one by
  /// one.
  bool gates_keys = false;
  std::vector<std::uint64_t> open_gates{}; ///< ascending; see `group_gate_of`

  bool is_finished(std::uint64_t sequence) const {
    return sequence <= up_to
             ? !std::binary_search(open.begin(), open.end(), sequence)
             : std::binary_search(done.begin(), done.end(), sequence);
  }
};

/// Messages of one filter, in the order of their sequences.
struct page_row {
  struct entry {
    std::uint64_t sequence = 0;
    message_ptr message; ///< null: in `message_row`
  };
  std::vector<entry> entries;
  filter_name filter{}; ///< empty before cluster version 13
};

/// Its topic, payload and properties.
inline std::size_t bytes_of(const protocol::message& x) {
  return x.topic().size() + x.payload().size() + x.properties().size();
}

/// Of the messages that a page has itself.
inline std::size_t bytes_of(const page_row& x) {
  std::size_t bytes = 0;
  for (const auto& y : x.entries)
    bytes += y.message ? bytes_of(*y.message) : 0;
  return bytes;
}

/// A message that matched several filters.
struct message_row {
  message_ptr message;
  std::vector<std::uint32_t> filters;
};

/// What a timer of a shard is for, in the order in which those of one time are
/// due.
enum class timer_kind : std::uint8_t {
  delayed,   ///< a `$delayed` message: its number, big-endian
  will,      ///< of a Client Identifier
  session,   ///< expiry, of a Client Identifier
  retained,  ///< expiry, of a topic's `retained_key`
  claim,     ///< a Client Identifier whose owner has to leave
  missing,   ///< the name of a device that is offline
  execution, ///< a timeout: the device, U+0000 and the job
  receipt,   ///< the end of a wait or of the retention: the receipt's ID
};
struct timer_key {
  time_point due;
  timer_kind kind = timer_kind::delayed;
  std::string of;
  // NOLINTNEXTLINE(modernize-use-nullptr): the 0 that the compiler compares to
  friend auto operator<=>(const timer_key&, const timer_key&) = default;
};

struct retained_row {
  message_ptr message;
  std::uint64_t sequence = 0;
};

} // namespace troupe::shard
