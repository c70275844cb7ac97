troupe_scripts(soak TIER standard LABELS soak TIMEOUT 60 SCRIPTS checkers)
if(TROUPE_RAFT AND TROUPE_KAFKA AND TROUPE_POSTGRESQL)
  troupe_scripts(soak TIER long LABELS soak TIMEOUT 900 NEEDS cluster haproxy kafka postgresql
    grpcio troupe troupe-bench WANTS librdkafka SCRIPTS rehearsal)
  # Its nodes have the default timeouts, and its flood fills two cores.
  set_tests_properties(soak_rehearsal PROPERTIES RUN_SERIAL TRUE)
endif()
