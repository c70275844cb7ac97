troupe_test_program(simulator_cluster TIER quick LABELS simulator DEPENDS
  troupe::simulator troupe::raft_harness troupe::members troupe::cli troupe::actor_harness)
troupe_precompile(simulator_cluster_test actor_test)
troupe_batch(simulator_cluster_test network.cpp nodes.cpp nodes_membership.cpp run.cpp
  run_quiet.cpp stage.cpp stories.cpp voter_watch.cpp device_record.cpp fleet.cpp
  model_device.cpp)
troupe_suites(simulator_cluster breaks_test.cpp cluster_test.cpp stories_test.cpp
  impaired_test.cpp placed_test.cpp unlogged_test.cpp writers_test.cpp presence_test.cpp)
troupe_batch(simulator_cluster_test fence.cpp nodes_sites.cpp run_sites.cpp site_load.cpp
  sites.cpp sites_test.cpp)
troupe_batch(simulator_cluster_test disk_damage.cpp damage_test.cpp raise_test.cpp)
troupe_test(simulator_cluster_raise TIER standard LABELS simulator
  COMMAND simulator_cluster_test --color_output=no --run_test=raise_test)
troupe_test(simulator_cluster_damage TIER standard LABELS simulator
  COMMAND simulator_cluster_test --color_output=no --run_test=damage_test)
troupe_test(simulator_cluster_damage_chaos TIER chaos
  COMMAND simulator_cluster_test --color_output=no --run_test=damage_test)
troupe_test(simulator_cluster_sites TIER standard LABELS simulator
  COMMAND simulator_cluster_test --color_output=no
    --run_test=sites_test --run_test=!sites_test/chaos)
troupe_test(simulator_cluster_site_faults TIER long TIMEOUT 900 LABELS simulator
  COMMAND simulator_cluster_test --color_output=no --run_test=site_faults_test)
troupe_test(simulator_cluster_changes TIER long TIMEOUT 900 LABELS simulator
  COMMAND simulator_cluster_test --color_output=no --run_test=changes_test)
troupe_test(simulator_cluster_device_breaks TIER long TIMEOUT 900 LABELS simulator
  COMMAND simulator_cluster_test --color_output=no --run_test=device_breaks_test)
troupe_test(simulator_cluster_promise_breaks TIER long TIMEOUT 900 LABELS simulator
  COMMAND simulator_cluster_test --color_output=no --run_test=promise_breaks_test)
troupe_test(simulator_cluster_stories_chaos TIER chaos
  COMMAND simulator_cluster_test --color_output=no
    --run_test=stories_test,unlogged_test,placed_test,impaired_test,writers_test,presence_test)
troupe_test(simulator_cluster_chaos TIER chaos
  COMMAND simulator_cluster_test --color_output=no --run_test=cluster_test/chaos)
troupe_test(simulator_cluster_sites_chaos TIER chaos
  COMMAND simulator_cluster_test --color_output=no --run_test=sites_test,site_faults_test)
set_tests_properties(simulator_cluster simulator_cluster_breaks simulator_cluster_sites
  PROPERTIES TIMEOUT 600)
start_early(simulator_cluster simulator_cluster_breaks simulator_cluster_sites)
