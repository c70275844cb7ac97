troupe_library(protocol DEPENDS Boost::headers troupe::base)
troupe_hot_batch(troupe_protocol decode_publish.cpp)
troupe_hot_batch(troupe_protocol block_cache.cpp client_session.cpp decode_connect.cpp
  decode_control.cpp decode_server.cpp decode_subscribe.cpp encode_client.cpp
  encode_message.cpp frame.cpp message.cpp properties.cpp publish_rules.cpp read_block.cpp
  reason_codes.cpp safe_text.cpp encode_server.cpp origin.cpp topic.cpp topic_keys.cpp
  utf8.cpp repair.cpp copy_bundle.cpp publish_digest.cpp)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU"
   AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # GCC clears a packet with `rep stos`, which takes longer to start than the
  # rest of the decoder to run.
  set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/decode_publish.hot.batch.cpp APPEND
    PROPERTY COMPILE_OPTIONS -mmemset-strategy=unrolled_loop:256:noalign,libcall:-1:noalign)
endif()
