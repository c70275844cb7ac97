# These sources do not use CAF, so their tests also run under the thread sanitizer.
troupe_library(actor_logic DEPENDS troupe::shard troupe::net troupe::auth troupe::devices)
troupe_precompile(troupe_actor_logic library)
target_link_libraries(troupe_actor_logic PRIVATE troupe_re2)
troupe_batch(troupe_actor_logic clients/access/topic_rewrites.cpp clients/access/stored_rewrites.cpp
  clients/access/held_filters.cpp)
troupe_hot_batch(troupe_actor_logic clients/login/auth_exchange.cpp clients/connection/end_reasons.cpp
  options/listener_options.cpp clients/login/login_connect.cpp clients/login/login.cpp
  clients/login/login_registry.cpp clients/connection/output.cpp clients/access/permissions.cpp
  clients/login/login_tenant.cpp tenants/topic_mount.cpp clients/connection/publish_window.cpp
  clients/connection/publisher_queue.cpp observation/busiest.cpp observation/overload_rules.cpp
  observation/slow_subscriptions.cpp observation/trace_event.cpp observation/trace_rules.cpp
  observation/tracer.cpp observation/largest_queues.cpp routing/operator_questions.cpp
  routing/reclaimer.cpp routing/subscriber_list.cpp observation/hop_histogram.cpp
  clients/access/admission.cpp routing/subscription_index.cpp quotas/backlog_shares.cpp
  clients/groups/consumer_relief.cpp clients/groups/line_credit.cpp clients/groups/stall_detector.cpp
  shards/proposal_pacer.cpp clients/connection/read_ahead.cpp clients/connection/client_deviations.cpp
  clients/connection/client_input.cpp clients/connection/wait_state.cpp)
troupe_hot_batch(troupe_actor_logic clients/session/catch_up.cpp clients/session/qos2_journal.cpp
  clients/session/inbound_messages.cpp
  clients/session/retained_reader.cpp clients/session/subscription_requests.cpp feed/feed_client.cpp
  feed/feed_items.cpp feed/feed_server.cpp feed/feed_stream.cpp feed/feed_window.cpp
  feed/frame_queue.cpp feed/group_arrivals.cpp feed/routes.cpp feed/waiters.cpp
  feed/held_leases.cpp feed/copy_queue.cpp feed/publication_order.cpp
  feed/publication_relay.cpp feed/publication_sender.cpp feed/repetition_filter.cpp
  feed/delivery_watch.cpp feed/held_acks.cpp clients/session/backlog_merger.cpp
  clients/session/checkpoint_writer.cpp clients/session/session_sender.cpp
  clients/session/held_messages.cpp clients/session/subscription_starts.cpp
  feed/term_proof.cpp feed/feed_encode.cpp feed/feed_decode.cpp)
troupe_schemas(troupe_actor_messages backup/backup.capnp feed/feed.capnp
  queries/queries.capnp)
target_link_libraries(troupe_actor_messages PUBLIC troupe_records)
target_link_libraries(troupe_actor_logic PRIVATE troupe_actor_messages)
troupe_batch(troupe_actor_logic queries/delayed_scan.cpp queries/replica_queries.cpp
  queries/session_scan.cpp queries/shard_query.cpp queries/device_scan.cpp
  queries/group_scan.cpp queries/filter_scan.cpp queries/subscription_selection.cpp
  backup/backup_messages.cpp backup/captured_rows.cpp backup/fetched_rows.cpp
  claims/early_claimant.cpp claims/early_claim_table.cpp claims/owner_audit.cpp
  claims/claim_budget.cpp
  clients/groups/suspect_table.cpp clients/groups/failing_receivers.cpp clients/groups/witness_choice.cpp
  observation/hop_window.cpp
  tenants/tenant_storage.cpp tenants/tenant_state.cpp tenants/tenant_table.cpp
  tenants/refused_accounts.cpp
  devices/request_limiter.cpp devices/topic_access.cpp streams/stream_cursor.cpp
  streams/stream_budget.cpp streams/stream_tail.cpp
  streams/stream_merger.cpp queries/query_decode.cpp queries/query_encode.cpp)

if(TROUPE_WITHOUT_CAF)
  return()
endif()
troupe_library(actors DEPENDS troupe::actor_logic CAF::core)
troupe_precompile(troupe_actors actors)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # GCC clears the structures of each message with `rep stos`, which is slow to start.
  set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/session_deliver.hot.batch.cpp
    PROPERTIES COMPILE_OPTIONS -mmemset-strategy=unrolled_loop:256:noalign,libcall:-1:noalign
    SKIP_PRECOMPILE_HEADERS ON)
endif()
troupe_hot_batch(troupe_actors clients/connection/client_checks.cpp clients/client_news.cpp
  clients/connection/connection.cpp clients/connection/connection_access.cpp clients/connection/connection_read.cpp
  clients/connection/connection_eviction.cpp clients/connection/connection_session.cpp clients/connection/connection_open.cpp
  clients/connection/packet_handler.cpp clients/connection/connection_time.cpp clients/client_events.cpp
  clients/connection/connection_write.cpp clients/housekeeper.cpp clients/connection/inside_door.cpp
  clients/login/connect_queue.cpp clients/login/shard_probes.cpp
  clients/connection/listener.cpp clients/session/session.cpp clients/session/session_close.cpp
  clients/session/subscriptions.cpp clients/connection/client_link.cpp clients/connection/handshake.cpp clients/connection/writer.cpp
  clients/access/client_access.cpp clients/connection/client_stream.cpp clients/client_view.cpp
  clients/connection/client_throttle.cpp clients/connection/publish_gate.cpp clients/connection/subscribe_barrier.cpp
  clients/login/login_runner.cpp clients/login/login_runner_claim.cpp clients/login/login_runner_will.cpp)
troupe_hot_batch(troupe_actors clients/session/session_deliver.cpp clients/session/client_publisher.cpp
  clients/session/client_publisher_shards.cpp
  clients/session/session_send.cpp
  clients/session/session_qos2.cpp clients/session/session_retained.cpp clients/session/subscription_handler.cpp
  clients/access/shared_refusals.cpp clients/connection/topic_aliases.cpp
  runtime/pinned_actor.cpp runtime/event_loop.cpp assembly.cpp clients/client_reactor.cpp
  routing/routing_reactor.cpp clients/delivery/router.cpp runtime/event_loop_trace.cpp
  clients/delivery/client_table.cpp routing/inbox.cpp clients/delivery/match_cache.cpp
  clients/groups/member_watch.cpp clients/groups/stall_watch.cpp clients/groups/group_lines.cpp clients/groups/poison_watch.cpp
  clients/groups/member_choice.cpp routing/outboxes.cpp
  clients/delivery/catch_up_requests.cpp clients/session/session_device_topics.cpp
  clients/session/session_acks.cpp clients/session/session_requests.cpp clients/session/session_backlog.cpp clients/groups/group_exits.cpp)
troupe_hot_batch(troupe_actors shards/shard_actor.cpp shards/applier.cpp
  shards/effect_runner.cpp shards/flusher.cpp shards/forwarder.cpp shards/proposer.cpp
  shards/session_claims.cpp shards/local_delivery.cpp shards/replica_driver.cpp
  shards/shard_access.cpp shards/direct_path.cpp shards/feed_path.cpp shards/shard_feed.cpp
  shards/feed_consumer.cpp shards/feed_source.cpp shards/relay_source.cpp
  shards/unlogged_publisher.cpp operations/outside_messages.cpp runtime/hop_clock.cpp)
troupe_batch(troupe_actors node.cpp node_listeners.cpp clients/load_watch.cpp
  clients/queue_relief.cpp
  operations/client_messages.cpp operations/one_client.cpp operations/operations.cpp
  operations/operations_clients.cpp operations/operations_sessions.cpp rules/rule_taps.cpp
  supervisor.cpp shards/node_failures.cpp shards/shard_quota.cpp shards/tenant_quota.cpp
  shards/shard_replica.cpp shards/snapshot_installer.cpp shards/sweeper.cpp
  shards/shard_splitter.cpp shards/split/split_opening.cpp
  routing/quota_exemptions.cpp shards/retained_indexer.cpp
  shards/replica_eraser.cpp shards/indexed_filters.cpp operations/backlogs.cpp
  operations/group_members.cpp operations/session_walk.cpp operations/subscription_lists.cpp
  routing/shard_queries.cpp shards/query_runner.cpp shards/remote_users.cpp
  node_questions.cpp observation/alarm_board.cpp observation/metrics.cpp
  operations/client_subscriptions.cpp operations/operations_lookup.cpp
  clients/events/event_reports.cpp shards/copied_files.cpp shards/node_storage.cpp shards/heap_walks.cpp
  routing/metadata/record_board.cpp routing/metadata/record_table.cpp shards/connack_barrier.cpp
  operations/session_replay.cpp routing/answer_box.cpp shards/reactor_calls.cpp
  operations/client_mover.cpp operations/delayed_messages.cpp operations/shard_barrier.cpp
  shards/backup/backup_cut.cpp shards/backup/backup_port.cpp shards/backup/offline_shards.cpp
  shards/gap_repair.cpp clients/login/gap_visit.cpp routing/metadata/cluster_versions.cpp
  shards/backup/new_history.cpp shards/replica_checksums.cpp rules/validations.cpp
  shards/shared_state.cpp routing/shard_requests.cpp operations/version_steps.cpp
  rules/message_reports.cpp)
troupe_batch(troupe_actors shards/early_claim_granter.cpp shards/early_claim_sender.cpp
  clients/connection/connection_orders.cpp clients/access/response_topics.cpp clients/session/stream_readers.cpp
  streams/stream_catalog.cpp clients/session/stream_subscription.cpp streams/stream_watch.cpp
  streams/stream_pager.cpp clients/session/auto_subscriptions.cpp
  clients/session/subscription_handler_sent.cpp operations/outside_rewrites.cpp
  clients/access/client_certificates.cpp clients/access/shared_revocations.cpp
  clients/events/client_hooks.cpp clients/events/hook_events.cpp hooks/hooked_message.cpp operations/outside_hooks.cpp
  shards/due_wills.cpp clients/events/presence_reports.cpp
  clients/session/receipt_reporter.cpp devices/receipt_store.cpp operations/tracked_messages.cpp
  shards/departed_clients.cpp devices/file_store.cpp devices/file_writer.cpp
  devices/device_store.cpp devices/device_changes.cpp devices/device_row_reader.cpp
  clients/discard_log.cpp devices/refusal_log.cpp devices/presence_log.cpp
  devices/device_catalog.cpp clients/access/device_authenticator.cpp devices/job_driver.cpp
  devices/job_queuer.cpp devices/job_watch.cpp devices/offer_check.cpp
  devices/scoped_records.cpp devices/approval_rules.cpp devices/job_candidates.cpp
  devices/job_counter.cpp devices/job_roster.cpp devices/job_rollout.cpp devices/job_store.cpp
  devices/execution_index.cpp devices/job_commands.cpp devices/job_sweep.cpp routing/origins.cpp
  clients/events/client_origins.cpp devices/device_shared.cpp clients/connection/connection_claim.cpp
  clients/access/client_access_devices.cpp clients/client_trace.cpp
  clients/message_trace.cpp shards/split/held_work.cpp shards/split/node_switch.cpp routing/shard_layout.cpp
  clients/access/stored_logins.cpp operations/offline_sessions.cpp
  operations/idle_sessions.cpp operations/idle_reaper.cpp routing/metadata/skipped_downtime.cpp)
