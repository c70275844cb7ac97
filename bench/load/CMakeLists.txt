# The generator links nothing of the broker: neither its cost nor its mistakes.
troupe_library(load DEPENDS Threads::Threads OpenSSL::SSL)
troupe_batch(troupe_load bank_topics.cpp broadcast_worker.cpp connect_worker.cpp
  durable_worker.cpp event_loop.cpp filters_worker.cpp histogram.cpp link.cpp
  offline_worker.cpp option_groups.cpp options.cpp options_durable.cpp options_fleet.cpp
  options_link.cpp process_probe.cpp progress.cpp shadow_worker.cpp)
troupe_batch(troupe_load publish_template.cpp resume_worker.cpp retained_worker.cpp
  run.cpp storm_worker.cpp stream_worker.cpp subscribe_worker.cpp tls.cpp wire.cpp
  worker.cpp report.cpp ws_client.cpp socket.cpp fleet_group.cpp fleet_receivers.cpp
  fleet_report.cpp fleet_run.cpp fleet_senders.cpp)

add_executable(troupe-bench main.cpp)
target_link_libraries(troupe-bench PRIVATE troupe_load)

# The scripts expect it beside the generator.
add_executable(delay_line delay_line.cpp)
target_link_libraries(delay_line PRIVATE troupe_options)
add_dependencies(troupe-bench delay_line)
