#pragma once
// What follows from applied commands; only the leader of a shard acts on it.

#include "devices/counters.hpp"
#include "shard/state/row_reads.hpp"

namespace troupe::devices {
struct reply;
} // namespace troupe::devices

namespace troupe::shard {

/// A claim was decided for the better: `who` owns the session now.
struct claim_granted {
  /// Of a session that its shard keeps; 0: nobody but the owner knows of it.
  std::uint64_t epoch = 0;
  std::uint64_t incarnation = 0; ///< likewise
  bool session_present = false;
  std::shared_ptr<const session_record> record; ///< null: a fresh session
  /// In a cluster: owners on other nodes, whose publications may come late.
  std::vector<client_ref> former{};
  /// The shards of all subscriptions in `record` have confirmed them.
  bool holds_applied = false;
};

/// A page of what a durable session missed.
struct fetched_page {
  std::uint16_t shard = 0;
  std::vector<protocol::outbound> messages; ///< positions ascend
  /// Everything up to here has been looked at.
  std::uint64_t up_to = 0;
  bool complete = false; ///< live copies behind `up_to` follow by themselves
  bool only = false;     ///< the answer to `fetch_read::only`
};

struct retained_page {
  std::uint16_t shard = 0;
  std::uint32_t token = 0;
  struct row {
    message_ptr message;
    std::uint64_t sequence = 0;
  };
  std::vector<row> rows;
  std::string next; ///< key to go on behind; empty: complete
};

/// Why a message was not kept that was to be.
enum class no_room : std::uint8_t {
  retained_too_large, ///< delivered; its topic has no retained message now
  retained_full,      ///< delivered; its topic had no retained message
  delayed_full,       ///< refused
  over_share,         ///< refused: who wants it has its share of the disk
  /// The topic's tenant has its share. A message that nobody can be told about
  /// may have been delivered; any other is refused.
  tenant_share,
};

/// Carried out by the actor of the shard. Calls come from within
/// `shard_state_machine::apply`, in the order of the commands.
class shard_effects {
public:
  virtual ~shard_effects() = default;

  /// The publish that carried `token` is committed.
  virtual void acknowledge(client_ref publisher, std::uint32_t token,
                           protocol::reason_code reason) = 0;
  /// The number of retained messages is about to change by `by`; called
  /// before the message that changes it is routed.
  virtual void retained_changed(int by) = 0;
  /// To every live subscriber of the node.
  /// @param position  where the shard keeps the message; may be nowhere.
  /// @returns whether there was any.
  virtual bool route(const message_ptr& message, shard_position position) = 0;
  /// Whether a durable group has a live member.
  virtual bool has_live_member(const std::string& share_name,
                               const std::string& filter) = 0;
  /// On a single node: the `connection_number`s of a group's connected members.
  /// There are none during a replay.
  virtual std::vector<std::uint64_t> members_of(const filter_name& /*group*/) {
    return {};
  }
  /// On a single node: how its settings choose among the members.
  virtual share_choice share_strategy() { return share_choice::turn; }
  /// Counts the messages of a group that has a prompt member.
  virtual void prompt_group_flow(std::size_t /*stored*/,
                                 std::size_t /*finished*/) {}
  /// Whether this node decides for the shard now: `propose_next` is heard.
  virtual bool leads_shard() = 0;
  /// To a member of a group on the node incarnation `to`.
  /// @param message   null if only the disk has it (`fetch_read::share_name`).
  /// @param failures  see `group_failure_command`. Without a position, 1 means
  ///                  that another node has refused the message.
  virtual void hand_to_node(node_life to, const std::string& share_name,
                            const std::string& filter,
                            const message_ptr& message, shard_position position,
                            std::uint32_t failures,
                            const lease_terms& terms) = 0;
  /// To another shard, until that has applied it (`forwarded_command`).
  virtual void forward(std::uint16_t to, forward_command&& what) = 0;
  /// What shard `from` forwarded up to `sequence` is applied.
  virtual void forwarded(std::uint16_t from, std::uint64_t sequence) = 0;

  /// The first holder of a filter has come, or the last one has gone.
  virtual void filter_held(const std::string& share_name,
                           const std::string& filter, bool kept) = 0;
  /// A session has, or no longer has, an `$exclusive/` filter.
  virtual void exclusive_held(const std::string& client_id,
                              const std::string& filter, bool kept) = 0;

  /// In a cluster: whether a client that asked for an `$exclusive/` filter has
  /// it.
  virtual void exclusive_decided(client_ref who, std::uint32_t token,
                                 const std::string& filter, bool has_it) = 0;

  virtual void granted(client_ref who, const std::string& client_id,
                       const claim_granted& what) = 0;
  /// There is no session yet, and no room for one:
  /// `claim_command::only_resumes` or `claim_command::tenant_is_full`.
  virtual void no_room_for(client_ref who, const std::string& client_id) = 0;
  /// The session is another user's, and stays as it was.
  virtual void not_granted(client_ref who, const std::string& client_id) = 0;
  /// The live owner has to release its session, as another connection has
  /// claimed it. In a cluster; else the shard's `session_registry` says so.
  virtual void evict(client_ref owner, bool discard) = 0;
  /// The client is gone, to another node: nothing more that it publishes here
  /// counts.
  virtual void fenced(client_ref former) = 0;
  /// The claim of `who` was committed late (`claim_command::fresh_until`). If
  /// its client is still there, it has to claim again.
  virtual void claim_again(client_ref who) = 0;
  /// The claim of `who` lost against a later one.
  virtual void superseded(client_ref who) = 0;
  /// The owner in `row` was on a dead node, and no claim waits for its session.
  /// It had not announced itself, so the shard does not report its end.
  virtual void owner_lost(const std::string& /*client_id*/,
                          const session_row& /*row*/) {}
  /// The hooks have to learn of this end; see `presence_command::calls_hooks`.
  virtual void connection_ended(const presence_command& /*end*/) {}
  /// The release of `client_id` is applied.
  virtual void released(const std::string& client_id) = 0;
  /// A session ended that nobody owned: by expiry or Clean Start.
  virtual void session_ended(const std::string& client_id,
                             const session_row& row, bool has_expired) = 0;

  /// The session's shard has the subscription, or has it no more.
  virtual void subscribed(client_ref who, std::uint32_t token) = 0;
  virtual void held(client_ref who, std::uint32_t token,
                    std::uint64_t start) = 0;
  /// The QoS 2 publication with this identifier may get its PUBREC, or its
  /// PUBCOMP.
  virtual void inbound_begun(client_ref who, std::uint16_t identifier) = 0;
  virtual void inbound_ended(client_ref who, std::uint16_t identifier) = 0;
  /// Answers a survey with the Packet Identifiers of the session's unfinished
  /// QoS 2 publications in this shard.
  virtual void inbound_surveyed(client_ref who,
                                std::vector<inbound_place> found) = 0;
  /// A message of a group is the client's alone.
  virtual void group_taken(client_ref who, std::uint16_t identifier) = 0;
  /// The states of an `outbound_command` are committed.
  virtual void outbound_noted(client_ref who) = 0;
  /// In a cluster: it was for a session that another connection has by now. So
  /// nobody has this message, which its group gave to a member on `at`.
  virtual void group_unclaimed(node_life at, const group_place& what) = 0;
  virtual void fetched(client_ref who, fetched_page&& page) = 0;
  virtual void retained(client_ref who, retained_page&& page) = 0;

  /// A record that all nodes share is new, or has changed; null: it is gone.
  virtual void record_changed(const std::string& key,
                              const shared_record* now) = 0;
  /// To whoever waits for a `put_record_command`.
  /// @param done  else the record has another revision than was expected.
  /// @param revision  that it has now; 0: there is none.
  virtual void record_put(std::uint32_t token, bool done,
                          std::uint64_t revision) = 0;

  /// To whoever waits for a `device_command`.
  virtual void device_replied(client_ref who, devices::reply&& reply) = 0;
  /// The login of a device's connection is no longer valid.
  virtual void revoke(client_ref who) = 0;
  /// Revokes the login of a session's owner on a single node, whose rows do not
  /// name owners. A client of another tenant stays connected.
  virtual void revoke_owner(const std::string& client_id,
                            const std::string& tenant) = 0;
  virtual void count_for_devices(devices::counter which) = 0;

  /// Asks the disk; `shard_state_machine::answer` gets what it has.
  virtual void read(disk_wants&& what) = 0;
  /// To be proposed by the leader, for this shard.
  virtual void propose_next(command&& what) = 0;

  /// By what the last `limits_command` said.
  virtual void not_kept(const message_ptr& message, no_room why) = 0;
  /// For the ledger: `count` messages left the shard undelivered.
  virtual void dropped(protocol::drop_reason why, std::size_t count) = 0;
  /// For the log and the device's timeline: who has lost stored messages.
  virtual void discarded(const discard& what) = 0;
};

} // namespace troupe::shard
