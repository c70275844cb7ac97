# Samples and the round trip are shared with the fuzzers.
add_library(troupe_protocol_samples STATIC
  describe.cpp round_trip.cpp samples.cpp)
target_link_libraries(troupe_protocol_samples PUBLIC troupe::protocol)

foreach(subject answer buffer connect control frame publish read_block safe_text
    topic block_cache)
  troupe_test(protocol_${subject} SOURCES ${subject}_test.cpp
    DEPENDS troupe_protocol_samples LABELS protocol)
endforeach()
