troupe_schemas(troupe_peer_messages peer.capnp)

# The decoders need neither CAF nor Go, so that the fuzzing build has them.
troupe_library(peer_codecs DEPENDS troupe::links troupe::shard)
target_link_libraries(troupe_peer_codecs PRIVATE troupe_peer_messages)
troupe_batch(troupe_peer_codecs cluster_clock.cpp questions.cpp report_codec.cpp
  state_letters.cpp notice.cpp leader_message.cpp node_messages.cpp zone_ranks.cpp
  site_copies.cpp site_drift.cpp site_record.cpp site_status.cpp ticket_exchange.cpp)
if(NOT TROUPE_RAFT OR TROUPE_WITHOUT_CAF)
  return()
endif()

troupe_library(members DEPENDS troupe::actors troupe::peer_codecs troupe::raft)
troupe_precompile(troupe_members actors)
target_link_libraries(troupe_members PRIVATE troupe_peer_messages)
troupe_batch(troupe_members growth.cpp introduction.cpp kept_entries.cpp lives.cpp
  life_watch.cpp member.cpp node_roster.cpp state_sender.cpp clock_sync.cpp
  leader_balancer.cpp leader_spread.cpp membership_planner.cpp node_list.cpp reports.cpp
  start_gate.cpp edge_relay.cpp peer_gate.cpp replica_set.cpp status_exchange.cpp
  reachability.cpp reachability_watch.cpp placement_records.cpp placement_service.cpp
  placement_watch.cpp shard_mover.cpp disk_guard.cpp slow_node_watch.cpp)
troupe_batch(troupe_members placement.cpp placement_policy.cpp placement_view.cpp
  disk_policy.cpp leader_reach.cpp slow_disk_detector.cpp slow_node_policy.cpp promotion.cpp
  recovery.cpp shard_alignment.cpp surviving_replicas.cpp state_receiver.cpp will_hold.cpp
  own_address.cpp auto_join.cpp snapshot_window.cpp rank_watch.cpp
  repair.cpp recovery_point.cpp site_policy.cpp site_service.cpp site_watch.cpp standby_state.cpp)
troupe_hot_batch(troupe_members replicas.cpp raft_replica.cpp shard_member.cpp
  append_scheduler.cpp)
