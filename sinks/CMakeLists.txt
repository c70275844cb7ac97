troupe_library(sinks SOURCES
  catalog.cpp
  engine.cpp
  node_port.cpp
  rule_set.cpp
  source_set.cpp
  targets.cpp
  definitions/checks.cpp
  definitions/definition.cpp
  definitions/holds.cpp
  delivery/action_health.cpp
  delivery/batch.cpp
  delivery/built_in.cpp
  delivery/connection_pool.cpp
  delivery/feed.cpp
  delivery/lane.cpp
  delivery/retry_rules.cpp
  delivery/sink.cpp
  delivery/sink_inbox.cpp
  delivery/worker_pool.cpp
  input/input_kinds.cpp
  input/intake.cpp
  input/message_columns.cpp
  input/trial.cpp
  schemas/registry_cache.cpp
  schemas/schema_checks.cpp
  schemas/schema_set.cpp
  DEPENDS troupe::sql troupe::connectors troupe::actors)
