troupe_schemas(troupe_records common.capnp log.capnp state.capnp)

troupe_library(shard DEPENDS troupe::protocol troupe::storage)
target_link_libraries(troupe_shard PRIVATE troupe_records)
troupe_batch(troupe_shard log/local_log.cpp log/members.cpp log/memory_log.cpp
  log/raft_records.cpp log_decode.cpp log_encode.cpp state/approximate_set.cpp
  state/filter_set.cpp state/retained_scan.cpp state/row_decode.cpp state/row_find.cpp
  state/session_registry.cpp state/shard_backlog.cpp state/row_clean.cpp
  state/row_encode.cpp state/shard_exclusive.cpp)
troupe_batch(troupe_shard state/shard_group_nodes.cpp state/shard_groups.cpp
  state/shard_holders.cpp state/shard_limits.cpp state/owner_index.cpp
  state/shard_owners.cpp
  state/shard_retained.cpp state/shard_rows.cpp state/shard_sessions.cpp
  state/shard_state_machine.cpp state/shard_wants.cpp state/shared_records.cpp
  state/subscription_places.cpp state/timer_window.cpp wire_records.cpp)
