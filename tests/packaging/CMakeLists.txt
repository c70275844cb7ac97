if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  message(STATUS "Without tests of the package: sanitizers are no part of it, \
and cannot work with the system calls that the unit leaves")
  return()
endif()

# The package is made of the program of this build folder.
troupe_scripts(packaging TIER standard LABELS packaging
  ENVIRONMENT TROUPE_TEST_JQ=$<BOOL:${TROUPE_JQ}> TROUPE_CPACK=${CMAKE_CPACK_COMMAND}
  SCRIPTS alerts configuration container install monitoring package portable unit)
if(TROUPE_RAFT AND TROUPE_CURL AND TROUPE_MYSQL AND TROUPE_POSTGRESQL)
  also_with_long_cases(packaging_portable)
  set_tests_properties(packaging_portable_long PROPERTIES
    SKIP_REGULAR_EXPRESSION "an empty root cannot be made")
endif()
troupe_scripts(packaging TIER quick LABELS packaging SCRIPTS copyright)
# Which installs the package into a file system of its own, where it may.
set_tests_properties(packaging_install PROPERTIES
  COST 100 # It takes long, so it starts early.
  SKIP_REGULAR_EXPRESSION "cannot be made: ")
troupe_scripts(packaging TIER long LABELS packaging sm
  ENVIRONMENT TROUPE_CPACK=${CMAKE_CPACK_COMMAND} SCRIPTS sm)
set_tests_properties(packaging_sm PROPERTIES SKIP_REGULAR_EXPRESSION "has no OpenSSL 4")
