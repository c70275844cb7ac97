troupe_test_program(simulator_cluster TIER quick LABELS simulator DEPENDS
  troupe::simulator troupe::raft_harness troupe::members)
troupe_batch(simulator_cluster_test network.cpp nodes.cpp run.cpp stage.cpp)
troupe_suites(simulator_cluster breaks_test.cpp cluster_test.cpp stories_test.cpp)
troupe_test(simulator_cluster_chaos TIER chaos
  COMMAND simulator_cluster_test --color_output=no --run_test=cluster_test/chaos)
