troupe_schemas(troupe_link_frames link.capnp)

troupe_library(links DEPENDS troupe::protocol troupe::base troupe::net)
target_link_libraries(troupe_links PRIVATE troupe_link_frames)
troupe_hot_batch(troupe_links connection.cpp dialer.cpp hello.cpp hub.cpp hub_core.cpp
  hub_peers.cpp link_end.cpp mailbox.cpp message_history.cpp node_tls.cpp frames.cpp
  pairing.cpp refusals.cpp setting_list.cpp)
