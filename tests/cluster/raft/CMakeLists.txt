# The simulator uses these helpers too.
troupe_test_library(raft_harness DEPENDS troupe::raft troupe::faulty_env)
troupe_batch(troupe_raft_harness agreement.cpp broken_rules.cpp node.cpp three.cpp)

troupe_test_program(cluster_raft TIER quick LABELS raft storage DEPENDS troupe::raft_harness)
troupe_suites(cluster_raft simulation.cpp bulk_test.cpp catch_up_test.cpp log_test.cpp
  member_log_test.cpp members_test.cpp process_test.cpp records_test.cpp repair_test.cpp
  simulation_test.cpp start_test.cpp succession_test.cpp writes_test.cpp election_seed.cpp)

troupe_test(cluster_raft_chaos TIER chaos COMMAND cluster_raft_test --color_output=no
  --log_level=message
  --run_test=simulation_test/raft/what_is_committed_stays_and_replicas_agree)
# It takes minutes under the sanitizers.
set_tests_properties(cluster_raft_simulation PROPERTIES TIMEOUT 1500)
