#pragma once
// Rules of a cluster that tests break on purpose, to see that it is noticed.

#include <cstdint>

namespace troupe::shard {

enum class rule : std::uint8_t {
  none,
  proposals_count_once, ///< an entry that is in the log twice is applied once
  epochs_end,           ///< nothing is taken of a former owner of a session
  subacks_wait,         ///< until the shards of the filter know of it
  states_reset_logs,    ///< a log goes on behind the state that it got
  limits_are_logged,    ///< and not taken from a node's configuration
  leases_end,           ///< a node that no majority answers serves nobody
  wills_come_first,     ///< CONNACK waits for the previous connection's Will
  backups_pause,        ///< until all shards are captured at one instant
  effects_count_once,   ///< a new leader continues a feed where its node is
  windows_have_copies,  ///< also for nodes that are not attached to the replica
  gaps_end_clients,     ///< a node that has missed entries disconnects them
  routes_keep_order,    ///< a route's removal never overtakes a later addition
  moves_add_first, ///< a move removes a voter only when its successor votes
  /// A node deletes its replica only after the shard has removed it.
  replicas_outlive_their_votes,
  /// A newer program writes no new field before the shard logs its version.
  fields_wait_for_their_version,
  /// A new leader tells the nodes that have no replica, also the idle ones.
  leaders_announce_themselves,
  /// The leader of shard 0 grants a lease only after a read index.
  leases_need_a_majority,
  terms_are_proven,           ///< before a leader finishes a message or a read
  pubacks_wait_for_receivers, ///< until their nodes confirm an unlogged message
  ways_change_when_finished,  ///< between the log and the path without it
  repetitions_are_dropped,    ///< by a node that has had the message
  behind_is_logged,           ///< before a leader stops waiting for a node
  /// A client publishes nothing before its early claim is committed.
  publishes_wait_for_claims,
  shadow_changes_are_stored,  ///< and not only announced
  versions_outlive_shadows,   ///< a shadow goes on counting after its deletion
  executions_are_queued_once, ///< also if a command names a device again
  presence_keeps_order, ///< a late disconnect does not undo a newer connect
  late_client_events_are_dropped, ///< those of a session's former owner
  dead_nodes_have_no_devices,     ///< their devices become offline
  holds_are_mirrored,        ///< to the shard that publishes a device's answers
  cursors_need_epochs,       ///< a former owner of a session moves no cursor
  former_leaders_are_fenced, ///< shards refuse their sources and rules
  late_claims_lose,          ///< a CONNECT never replaces a later one
  time_needs_a_majority, ///< one node's clock does not set the cluster's time
  refusals_return_to_group, ///< a message that a member may not or cannot take
  standby_nodes_only_learn, ///< so that no commit waits for them
  recovery_points_await_entries, ///< up to the read indexes of their time
  recoveries_align_shards, ///< whose replicas have stopped at different moments
  fences_survive_restarts, ///< a superseded node does not serve after a restart
  splits_keep_backlogs,    ///< a session still reads what shard 0 stored for it
  slots_drain_first, ///< before a group's queue moves them to another member
  repairs_remember_ends, ///< a repaired replica votes by its former log's end
  recalls_need_a_cause,  ///< a group takes nothing back from working members
  witnesses_keep_order,  ///< a suspect is passed only as I13 and I14 allow
  states_wait_for_logs,  ///< a leader writes no state that its own log lacks
  writes_count_singly,   ///< a finished write confirms none that is in flight
};

// Only rules.cpp depends on TROUPE_PLANTED_FAULTS, so that the package shares
// all other compiler results with the release build.

/// False in the packages, where every rule always holds.
extern const bool rules_can_break;
[[gnu::pure]] bool holds(rule x) noexcept;
/// Call it before the nodes of a test begin. `rule::none` restores all rules.
void break_rule(rule x) noexcept;

} // namespace troupe::shard
