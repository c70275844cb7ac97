#pragma once
// The way from a replica to the clients.

#include "actors/routing/batch.hpp"
#include "actors/routing/messages.hpp"
#include "shard/state/effects.hpp"

#include <cstdint>
#include <string>

namespace troupe::actors {

/// Takes a replica's answers, grants and copies. The `direct_output` of a
/// single node delivers them at once, and the `feed_output` of a cluster
/// records them in the feed. A method without a comment carries out the
/// `shard::shard_effects` method of the same name. Belongs to its reactor, but
/// the thread that loads a state calls `retained_changed`.
class effect_output {
public:
  virtual ~effect_output() = default;

  // Answers:
  /// Answers a command.
  virtual void answer(client_ref who, client_event&& what) = 0;
  /// Answers a read, which has no place in a cluster's log.
  virtual void answer_read(client_ref who, client_event&& page) = 0;
  virtual void acknowledge(client_ref publisher, std::uint32_t token,
                           protocol::reason_code reason) = 0;
  virtual void record_put(std::uint32_t token, bool done,
                          std::uint64_t revision) = 0;
  virtual void record_changed(const std::string& key,
                              const shard::shared_record* now) = 0;
  /// Whether the clients that the state names may still be connected.
  virtual bool reaches_clients() const noexcept = 0;
  /// The replica has applied another shard's commands up to `applied`.
  /// @returns whether this node has to send the confirmation.
  virtual bool confirm_forwarded(shard::cursor applied) = 0;

  // Grants:
  virtual void granted(client_ref who, const std::string& client_id,
                       const shard::claim_granted& what) = 0;
  virtual void not_granted(client_ref who, const std::string& client_id) = 0;
  virtual void no_room_for(client_ref who, const std::string& client_id) = 0;
  /// The disk has answered the read with `row_token::claims`.
  /// @returns whether the caller has to propose the claims.
  virtual bool claim_rows_arrived() = 0;

  // Copies:
  virtual bool route(const message_ptr& message, shard_position position) = 0;
  virtual void retained_changed(int by) = 0;
  virtual void hand_to_node(shard::node_life to, const std::string& share_name,
                            const std::string& filter,
                            const message_ptr& message, shard_position position,
                            std::uint32_t failures,
                            const shard::lease_terms& terms) = 0;

  // Only a single node needs these, because its state has neither the owners of
  // sessions nor the members of groups:
  virtual void released(const std::string& /*client_id*/) {}
  /// The session's owner if it belongs to the tenant, or an empty reference.
  virtual client_ref owner_in_tenant(const std::string& /*client_id*/,
                                     const std::string& /*tenant*/) const {
    return {};
  }
  virtual bool has_live_member(const std::string& /*share_name*/,
                               const std::string& /*filter*/) const {
    return false;
  }
  virtual std::vector<std::uint64_t>
  members_of(const shard::filter_name& /*group*/) const {
    return {};
  }

  // Only a cluster needs these:
  virtual void group_unclaimed(shard::node_life /*at*/,
                               const shard::group_place& /*what*/) {}
  virtual void fenced(client_ref /*former*/) {}
  virtual void owner_lost(const std::string& /*client_id*/,
                          const shard::session_row& /*row*/) {}
  /// Returns an empty text on a single node.
  virtual std::string name_of_node(std::uint32_t /*node*/) const { return {}; }
  /// The shard is about to forward the command to shard `to`.
  virtual void note_forward(std::uint16_t /*to*/,
                            const shard::forward_command& /*what*/) {}
  /// Must be called after `applier::begin`.
  virtual void begin_entry(shard::log_entry& /*entry*/) {}
  /// All effects of the entry have been taken.
  virtual void end_entry(const shard::log_entry& /*entry*/) {}
  /// Sends what has been recorded.
  virtual void send() {}
  /// A snapshot is about to replace the state.
  virtual void close_streams() {}
  /// Continues from the state of a snapshot.
  virtual void state_replaced() {}
};

} // namespace troupe::actors
