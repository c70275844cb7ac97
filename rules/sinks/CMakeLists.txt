troupe_library(sinks DEPENDS troupe::sql troupe::connectors troupe::actors)
troupe_precompile(troupe_sinks actors)
troupe_batch(troupe_sinks catalog.cpp definitions/definition.cpp definitions/holds.cpp
  delivery/feed.cpp engine.cpp input/trial.cpp schemas/schema_checks.cpp
  definitions/checks.cpp schemas/schema_set.cpp drain_check.cpp
  validations/validation_checks.cpp validations/validation_set.cpp
  definitions/placeholder_check.cpp)
troupe_batch(troupe_sinks dead_letters/dead_letter.cpp dead_letters/dead_letter_queue.cpp
  dead_letters/dead_letter_store.cpp dead_letters/replay.cpp delivery/action_health.cpp
  delivery/built_in.cpp input/message_columns.cpp input/input_kinds.cpp
  input/held_messages.cpp input/source_record.cpp
  losses/delivery_ledger.cpp losses/delivery_notes.cpp losses/target_loss.cpp
  parking/parking.cpp parking/parked_sender.cpp
  parking/parking_entry.cpp parking/parking_log.cpp parking/parking_policy.cpp
  delivery/dispatch.cpp delivery/lookahead.cpp delivery/split_gate.cpp delivery/wave.cpp
  delivery/backlog_counter.cpp delivery/bypass.cpp)
troupe_batch(troupe_sinks delivery/batch.cpp delivery/connection_pool.cpp
  delivery/lane.cpp delivery/retry_policy.cpp delivery/sink.cpp delivery/sink_inbox.cpp
  delivery/worker_pool.cpp input/intake.cpp node_port.cpp rule_set.cpp
  dead_letters/poison_writer.cpp delivery/send_gate.cpp
  schemas/registry_cache.cpp source_set.cpp targets.cpp rule_file.cpp rule_service.cpp)
troupe_batch(troupe_sinks archive/archive_lane.cpp archive/archive_note.cpp
  archive/object_upload.cpp archive/range_finder.cpp)
