troupe_test_program(actors TIER quick LABELS actors DEPENDS troupe::actor_logic)
# These do not use CAF, so they also run under the thread sanitizer.
troupe_suites(actors backlog_shares_test.cpp busiest_test.cpp early_flushes_test.cpp
  ended_lives_test.cpp hops_test.cpp index_test.cpp output_test.cpp
  overload_rules_test.cpp permissions_test.cpp reclaimer_test.cpp shard_clock_test.cpp
  proposal_pacer_test.cpp suspect_table_test.cpp trace_rules_test.cpp
  group_flow_test.cpp copy_policy_test.cpp waiting_messages_test.cpp wait_state_test.cpp
  credit_test.cpp message_threads_test.cpp outbox_retry_test.cpp expiry_pacer_test.cpp)
troupe_suites(actors query_codec_test.cpp session_parts_test.cpp feed_codec_test.cpp
  feed_parts_test.cpp feed_protocol_test.cpp feed_unlogged_test.cpp early_claims_test.cpp
  known_logins_test.cpp claim_budget_test.cpp
  inbound_messages_test.cpp checkpoint_writer_test.cpp group_lag_test.cpp
  tenants_test.cpp device_scan_test.cpp admission_parts_test.cpp stream_merger_test.cpp
  session_sender_test.cpp topic_rewrites_test.cpp)

if(TROUPE_WITHOUT_CAF)
  return()
endif()
troupe_test_library(actor_harness DEPENDS troupe::actors)
troupe_batch(troupe_actor_harness client.cpp manual_node.cpp)
target_link_libraries(actors_test PRIVATE troupe::actor_harness)
troupe_precompile(troupe_actor_harness actor_test)
troupe_precompile(actors_test actor_test)
troupe_suites(actors login_test.cpp)
troupe_suites(actors access_test.cpp connections_test.cpp delivery_test.cpp
  failures_test.cpp groups_test.cpp invariants_test.cpp kept_messages_test.cpp
  ledger_test.cpp limits_test.cpp long_work_test.cpp retained_test.cpp
  session_changes_test.cpp sessions_test.cpp slow_authenticator_test.cpp threads_test.cpp
  waits_test.cpp
  client_mail_test.cpp client_parts_test.cpp publish_gate_test.cpp budgets_test.cpp)
