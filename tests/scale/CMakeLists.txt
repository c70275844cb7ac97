troupe_folder_needs(troupe)
set(heap ENVIRONMENT TROUPE_TEST_HEAP_LIBRARY=$<TARGET_FILE:server_heap>)

troupe_scripts(scale TIER long LABELS scale TIMEOUT 1800 ${heap} SCRIPTS aging)
also_with_three_nodes(scale_aging)
if(TROUPE_RAFT)
  set_tests_properties(scale_aging_3_nodes PROPERTIES TIMEOUT 2400)
endif()

troupe_scripts(scale TIER long LABELS scale TIMEOUT 1800 ${heap}
  TROUPE_MULTIPLY_FLEET=$<TARGET_FILE:multiply_fleet> SCRIPTS background)
also_with_three_nodes(scale_background)
if(TROUPE_RAFT)
  set_tests_properties(scale_background_3_nodes PROPERTIES TIMEOUT 2400)
endif()

# Some cases need the connectors and back ends that use HTTP.
if(TROUPE_CURL)
  troupe_scripts(scale TIER standard LABELS scale TIMEOUT 900 ${heap} SCRIPTS calls)
  start_early(scale_calls)
  if(TROUPE_RAFT)
    also_with_long_cases(scale_calls NEEDS cluster)
    set_tests_properties(scale_calls_long PROPERTIES TIMEOUT 2400)
  endif()
endif()
