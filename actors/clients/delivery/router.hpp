#pragma once
// Decides where messages and client events go, and delivers the local ones.

#include "actors/clients/delivery/match_cache.hpp"
#include "actors/routing/batch.hpp"
#include "actors/routing/inbox.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

namespace troupe::actors {

class client_link;
class client_table;
class outboxes;
class client_reactor;
class session;

/// Every message for subscribers and every answer for a client passes through
/// a router. A receiver on the same reactor is called directly, and the others
/// get an item in their reactor's batch. Belongs to its reactor's thread.
class router {
public:
  router(client_reactor& on, client_table& clients, outboxes& batches);

  /// The subscribers and rules of `topic`, valid until the next call.
  const match_result& match(std::string_view topic) {
    return matches_.match(topic);
  }
  /// @param rules  may be null; must stay alive until the next `set_rules`.
  void set_rules(const rule_taps* rules) { matches_.set_rules(rules); }
  void set_hooks(const auth::hooks::hook_table* hooks) {
    matches_.set_hooks(hooks);
  }
  /// @param streams  may be null; must stay alive until the next call.
  void set_streams(const stream_catalog* streams) {
    matches_.set_streams(streams);
  }
  void set_limits(std::size_t credit, std::size_t cached_topics) {
    inbox_.set_credit(credit);
    matches_.resize(cached_topics);
  }
  /// Passes a `ruled` message that takes the direct path to the rule engine.
  void tell_rules(const message_ptr& message, const match_result& to);

  /// Publishes a message of the node itself, such as one on `$SYS`.
  void publish(const message_ptr& message);
  /// Sends to all live subscribers of the node, and one member of each group.
  /// @param publisher  has the group cursors to use; may be null.
  /// @returns whether the message had a receiver.
  bool route(message_ptr message, shard_position position,
             const match_result& to, session* publisher);
  /// Sends a message that its publisher's node has repeated to a new leader.
  void route_repeated(const message_ptr& message, shard_position position,
                      audience only);
  /// Sends a message that no shard stores for `group` to one of its members.
  /// @param passed_on  another node has refused the message.
  /// @param member     the connection that a shard has chosen, or 0.
  /// @returns false if there is no member.
  bool route_to_group(const message_ptr& message, shared_group& group,
                      session* publisher, bool passed_on = false,
                      std::uint64_t member = 0);
  /// Sends a stored message to the member that `group_lines` has chosen.
  void send_stored(to_member&& what);
  /// Sends a message to a member that has room, and never calls it directly.
  void send_reserved(to_member&& what);
  /// Gives a message that `from` has not taken to the next member, and after
  /// the last one to the group's shard.
  /// @returns false if neither is possible, so that the caller must drop it.
  bool pass_on(const message_ptr& message, shard_position position,
               shared_group& group, client_ref from,
               protocol::member_search search);
  /// Calls `pass_on` for a member that is full or gone, and counts a drop.
  void redeliver(const message_ptr& message, shard_position position,
                 shared_group& group, client_ref from,
                 protocol::member_search search = {});
  /// Sends an event to a client of this node, and ignores any other client.
  void to_client(client_ref who, client_event&& what);

  /// Delivers a batch of another reactor, after those that came before.
  void receive(const batch_ptr& in);
  /// Calls `then` when the messages that were sent to this reactor by now have
  /// been delivered. @returns false, and calls nothing, if none is waiting.
  bool after_inbox(const std::function<void()>& then);
  /// Whether messages of the direct path wait in the inbox.
  bool defers_direct() const noexcept { return defers_direct_; }
  /// Whether shards should wait until the inbox has become shorter.
  bool is_congested() const noexcept { return inbox_.is_full(); }

  /// @param turn  the result of `reclaimer::turn_began`.
  void begin_turn(std::uint64_t turn) noexcept { inbox_.begin_turn(turn); }
  /// The argument for `reclaimer::turn_ended`.
  std::uint64_t oldest_turn() const noexcept { return inbox_.oldest_turn(); }

private:
  /// A subscriber that several filters match.
  struct overlap {
    session* who;
    packed_options options;
    std::uint32_t identifier;
    std::vector<std::uint32_t> more;
    /// Its subscriptions, if each gets a copy. Otherwise it is empty.
    std::vector<subscriber_list::entry> separate;
  };

  /// @param last  as in `session::deliver`.
  void deliver_here(const message_ptr& message, message_ptr* last,
                    shard_position position,
                    std::span<filter_node* const> nodes);
  void deliver_merged(const message_ptr& message, shard_position position,
                      std::span<filter_node* const> nodes, audience only);
  /// Chooses the member for a message that cannot wait for room.
  void address(to_member& what, const group_members& members,
               session* publisher, std::uint64_t member = 0);
  /// Gives a stored message that a member has left behind to one with room.
  bool pass_stored_on(to_member&& what, const group_members& members,
                      client_ref from);
  /// @param defers  whether a member on this reactor gets it through the inbox.
  void send_to_member(to_member&& what, bool defers);
  bool return_to_shard(const message_ptr& message, shard_position position,
                       const shared_group& group,
                       protocol::member_search search);
  bool deliver_to_member(to_member& what);
  void deliver_event(client_ref who, client_event& what);
  void deliver_item(batch& in, batch::item& what);
  /// Moves the dispatcher's mail into the inbox. Its messages may have been
  /// acknowledged, so a local delivery must not overtake them.
  void collect_batches();
  /// Whether a message for this reactor has to go through the inbox.
  bool must_defer(const protocol::message& message, bool is_direct);
  /// The batch for one local item that has to wait.
  batch& defer();
  void drain_inbox();

  client_reactor& reactor_;
  client_table& clients_;
  outboxes& outboxes_;
  work_slice& slice_;
  std::size_t index_; ///< of the reactor
  shard::node_life life_;
  inbox inbox_;
  match_cache matches_;
  std::vector<overlap> overlaps_; ///< scratch space of `deliver_here`
  bool is_collecting_ = false;
  bool is_draining_ = false;
  bool defers_direct_ = false; ///< The inbox has a message of the direct path.
};

/// Whether the client gets a copy for each subscription that matches.
bool separates_copies(const client_link& client);

} // namespace troupe::actors
