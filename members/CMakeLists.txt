troupe_library(members SOURCES
  cluster_clock.cpp
  growth.cpp
  introduction.cpp
  kept_entries.cpp
  leader_spread.cpp
  life_watch.cpp
  lives.cpp
  member.cpp
  member_nodes.cpp
  node_list.cpp
  questions.cpp
  recovery.cpp
  replicas.cpp
  reports.cpp
  state_letters.cpp
  state_receiver.cpp
  state_sender.cpp
  DEPENDS troupe::actors troupe::links troupe::raft)
