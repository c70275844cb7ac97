troupe_test_library(simulator DEPENDS troupe::actors troupe::faulty_env)
troupe_precompile(troupe_simulator actor_test)
troupe_batch(troupe_simulator backends.cpp bad_lines.cpp checks.cpp client.cpp client_receive.cpp
  crowd.cpp group_checks.cpp history.cpp machine.cpp order_watch.cpp roamer.cpp simulation.cpp)

troupe_test_program(simulator TIER quick LABELS simulator DEPENDS troupe::simulator)
troupe_precompile(simulator_test actor_test)
troupe_suites(simulator breaks_test.cpp forged_test.cpp moments_test.cpp simulator_test.cpp)
troupe_test(simulator_chaos TIER chaos
  COMMAND simulator_test --color_output=no --run_test=simulator_test/chaos)

troupe_test_program(simulator_backups TIER quick LABELS simulator DEPENDS troupe::server)
troupe_suites(simulator_backups backup_fence_test.cpp)

if(TROUPE_RAFT)
  add_subdirectory(cluster)
endif()
