troupe_test_program(cluster_members TIER quick LABELS members DEPENDS
  troupe::actor_harness troupe::members)
troupe_precompile(cluster_members_test actor_test)
troupe_suites(cluster_members three_nodes.cpp clocks_test.cpp exclusive_test.cpp
  groups_test.cpp growth_test.cpp limits_test.cpp lives_test.cpp messages_test.cpp
  questions_test.cpp reports_test.cpp rules_test.cpp states_test.cpp takeover_test.cpp
  turns_test.cpp ../raft/election_seed.cpp entries_test.cpp recovery_test.cpp
  resets_test.cpp backup_test.cpp queries_test.cpp versions_test.cpp
  subscriptions_test.cpp)

troupe_test_program(cluster_policies TIER quick LABELS members DEPENDS troupe::members)
troupe_suites(cluster_policies promotion_test.cpp disk_policy_test.cpp slow_disk_detector_test.cpp
  leader_balancer_test.cpp membership_planner_test.cpp node_roster_test.cpp
  start_gate_test.cpp cluster_clock_test.cpp reachability_test.cpp cut_edge_test.cpp
  edge_policies_test.cpp slow_node_test.cpp placement_policy_test.cpp
  placed_policies_test.cpp leader_zones_test.cpp
  site_policy_test.cpp auto_join_test.cpp append_scheduler_test.cpp ticket_exchange_test.cpp)
troupe_suites(cluster_members feed_test.cpp gaps_test.cpp edge_test.cpp moves_test.cpp
  early_claims_test.cpp slow_owners_test.cpp unlogged_test.cpp record_table_test.cpp
  stretched_test.cpp standby_test.cpp stalled_requests_test.cpp one_log_test.cpp
  one_order_test.cpp)
