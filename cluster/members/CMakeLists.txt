troupe_library(members DEPENDS troupe::actors troupe::links troupe::raft)
troupe_batch(troupe_members cluster_clock.cpp growth.cpp introduction.cpp
  kept_entries.cpp leader_spread.cpp lives.cpp member_nodes.cpp node_list.cpp
  life_watch.cpp questions.cpp replicas.cpp member.cpp reports.cpp state_letters.cpp
  state_sender.cpp)
troupe_batch(troupe_members recovery.cpp)
troupe_batch(troupe_members state_receiver.cpp)
