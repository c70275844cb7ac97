# Samples and the round trip are shared with the fuzzers.
troupe_test_library(protocol_samples DEPENDS troupe::protocol)
troupe_batch(troupe_protocol_samples describe.cpp repair_check.cpp round_trip.cpp samples.cpp)

troupe_test_program(protocol TIER quick LABELS protocol DEPENDS
  troupe::protocol_samples)
troupe_suites(protocol answer_test.cpp block_cache_test.cpp buffer_test.cpp
  client_session_model_test.cpp client_session_queue_test.cpp client_session_test.cpp
  connect_test.cpp control_test.cpp frame_test.cpp publish_rules_test.cpp
  publish_test.cpp read_block_test.cpp ring_test.cpp safe_text_test.cpp topic_keys_test.cpp
  topic_test.cpp publish_digest_test.cpp)
