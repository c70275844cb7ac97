troupe_schemas(troupe_records common.capnp devices.capnp log.capnp state.capnp
  streams.capnp)

troupe_library(shard DEPENDS troupe::protocol troupe::storage troupe::devices)
troupe_precompile(troupe_shard library)
target_link_libraries(troupe_shard PRIVATE troupe_records)
troupe_fault_switch(troupe_shard rules.cpp)
troupe_hot_batch(troupe_shard log/local_log.cpp log/raft_records.cpp log_decode.cpp
  log_encode.cpp state/approximate_set.cpp state/filter_set.cpp state/retained_scan.cpp
  state/row_decode.cpp state/row_find.cpp state/session_registry.cpp state/row_clean.cpp
  state/row_encode.cpp wire_records.cpp command.cpp state/wildcard_set.cpp
  state/filter_shape.cpp state/fingerprint_counts.cpp state/retained_index.cpp
  state/paged_filters.cpp)
troupe_hot_batch(troupe_shard devices/device_rows.cpp devices/device_table.cpp
  devices/execution_handler.cpp devices/execution_table.cpp devices/presence_tracker.cpp
  devices/timeline_store.cpp devices/device_codec.cpp devices/device_wire.cpp)
troupe_batch(troupe_shard devices/device_handler.cpp devices/answer_publisher.cpp
  devices/device_registry.cpp devices/hold_mirror.cpp devices/kind_table.cpp
  devices/shadow_store.cpp devices/receipt_table.cpp devices/receipt_tracker.cpp
  devices/receipt_wire.cpp devices/change_codec.cpp streams/stream_codec.cpp
  streams/stream_scan.cpp streams/stream_store.cpp)
troupe_batch(troupe_shard alignment/mismatch_report.cpp alignment/mismatch_scan.cpp
  alignment/subscription_scan.cpp alignment/session_scan.cpp alignment/device_scan.cpp
  streams/stream_rollbacks.cpp streams/clock_history.cpp
  log/members.cpp log/memory_log.cpp state/discard_scan.cpp
  state/checksum_scan.cpp state/tenant_backlog.cpp state/expiry_scan.cpp version_record.cpp
  audit/audit_format.cpp audit/audit_search.cpp audit/audit_store.cpp
  split/split_record.cpp split/split_size.cpp split/split_progress.cpp split/group_gates.cpp
  split/row_division.cpp split/device_division.cpp state/login_marks.cpp)
# The parts of the state machine share a batch, so calls between them are inlined.
troupe_hot_batch(troupe_shard state/shard_state_machine.cpp state/backlog_cleaner.cpp
  state/backlog_reader.cpp state/backlog_store.cpp groups/cluster_groups.cpp
  state/exclusive_table.cpp state/filter_table.cpp groups/group_delivery.cpp
  groups/group_dispatch.cpp groups/group_queue.cpp groups/group_grace.cpp
  groups/group_table.cpp groups/legacy_assignment.cpp groups/member_room.cpp
  state/refused_messages.cpp
  state/holder_table.cpp state/inbound_table.cpp state/node_incarnations.cpp
  state/owner_index.cpp state/publish_handler.cpp state/retained_store.cpp
  state/tenant_ledger.cpp state/session_owners.cpp state/client_presence.cpp
  state/session_store.cpp state/retained_searches.cpp
  state/shard_outbox.cpp state/shard_rows.cpp state/shard_wants.cpp state/shared_records.cpp
  state/subscription_places.cpp state/timer_window.cpp state/shard_version.cpp)
