# What reactors share does not know CAF: compiled into the tests themselves, it
# runs under the thread sanitizer, too.
foreach(subject reclaimer index)
  troupe_test(actors_${subject} SOURCES ${subject}_test.cpp
    ${PROJECT_SOURCE_DIR}/actors/routing/reclaimer.cpp
    ${PROJECT_SOURCE_DIR}/cluster/state/approximate_set.cpp
    ${PROJECT_SOURCE_DIR}/actors/routing/subscriber_list.cpp
    ${PROJECT_SOURCE_DIR}/actors/routing/subscription_index.cpp
    DEPENDS troupe::protocol LABELS actors)
endforeach()

troupe_test(actors_hops SOURCES hops_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/hop_histogram.cpp
  DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_overload_rules SOURCES overload_rules_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/overload_rules.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/slow_subscriptions.cpp
  DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_waiting_messages SOURCES waiting_messages_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/waiting_messages.cpp
  DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_trace_rules SOURCES trace_rules_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/trace_event.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/trace_rules.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/tracer.cpp
  DEPENDS troupe::auth LABELS actors)
troupe_test(actors_output SOURCES output_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/output.cpp DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_busiest SOURCES busiest_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/observation/busiest.cpp
  ${PROJECT_SOURCE_DIR}/actors/routing/operator_questions.cpp
  DEPENDS troupe::cluster LABELS actors)
troupe_test(actors_backlog_shares SOURCES backlog_shares_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/shards/backlog_shares.cpp
  DEPENDS troupe::auth troupe::cluster LABELS actors)
troupe_test(actors_early_flushes SOURCES early_flushes_test.cpp
  DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_ended_lives SOURCES ended_lives_test.cpp
  DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_shard_clock SOURCES shard_clock_test.cpp
  DEPENDS troupe::protocol LABELS actors)
troupe_test(actors_login SOURCES login_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/admission.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/auth_exchange.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/end_reasons.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/listener_options.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/login.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/login_connect.cpp
  DEPENDS troupe::auth troupe::cluster LABELS actors)
troupe_test(actors_permissions SOURCES permissions_test.cpp
  ${PROJECT_SOURCE_DIR}/actors/clients/permissions.cpp
  DEPENDS troupe::auth troupe::cluster LABELS actors)

if(NOT TROUPE_WITHOUT_CAF)
  add_library(troupe_actor_harness STATIC client.cpp manual_node.cpp)
  target_link_libraries(troupe_actor_harness PUBLIC troupe::actors)

  foreach(subject access connections delivery failures groups invariants
      kept_messages ledger limits long_work retained session_changes sessions
      threads)
    troupe_test(actors_${subject} SOURCES ${subject}_test.cpp
      DEPENDS troupe_actor_harness LABELS actors)
  endforeach()
endif()
