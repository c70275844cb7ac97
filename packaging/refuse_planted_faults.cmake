# CPack and scripts/portable_archive.py run this before they pack. Only tests/packaging sets
# CPACK_TROUPE_FOR_TESTS, because it packages the program of the other tests.
if(CPACK_TROUPE_FOR_TESTS)
  return()
endif()

execute_process(COMMAND ${CPACK_TROUPE_NM} ${CPACK_TROUPE_PROGRAM}
  OUTPUT_VARIABLE symbols COMMAND_ERROR_IS_FATAL ANY)
if(symbols STREQUAL "")
  message(FATAL_ERROR "${CPACK_TROUPE_PROGRAM} is stripped, so it cannot be checked for "
    "planted faults. Pack the program as it was built.")
endif()
string(FIND "${symbols}" _ZN6troupe5shard11broken_ruleE position)
if(CPACK_TROUPE_PLANTED_FAULTS OR NOT position EQUAL -1)
  message(FATAL_ERROR "${CPACK_TROUPE_PROGRAM} has the faults that tests plant. "
    "Use ./dev package, or build with -DTROUPE_PLANTED_FAULTS=OFF.")
endif()
