if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  message(STATUS "Without tests of the package: sanitizers are no part of it, \
and cannot work with the system calls that the unit leaves")
  return()
endif()

troupe_scripts(packaging TIER quick LABELS packaging SCRIPTS copyright)

# The package is made of the program of this build folder.
troupe_folder_needs(troupe)
set(properties TIER standard LABELS packaging
  ENVIRONMENT TROUPE_TEST_JQ=$<BOOL:${TROUPE_JQ}> TROUPE_CPACK=${CMAKE_CPACK_COMMAND})
troupe_scripts(packaging ${properties} SCRIPTS configuration)
troupe_scripts(packaging ${properties} NEEDS promtool yaml SCRIPTS alerts)
troupe_scripts(packaging ${properties} NEEDS yaml SCRIPTS monitoring)
troupe_scripts(packaging ${properties} NEEDS helm yaml SCRIPTS helm)
if(TROUPE_RAFT)
  troupe_scripts(packaging TIER long LABELS packaging TIMEOUT 1800
    NEEDS cluster kubernetes SCRIPTS kubernetes)
endif()

troupe_folder_needs(troupe package_tools)
if(TROUPE_KAFKA)
  list(APPEND properties WANTS librdkafka)
endif()
troupe_scripts(packaging ${properties} SCRIPTS package portable unit)
list(TRANSFORM properties REPLACE "^standard$" long)
troupe_scripts(packaging ${properties} NEEDS yaml WANTS root SCRIPTS container)
troupe_scripts(packaging ${properties} NEEDS root SCRIPTS install)
if(TROUPE_RAFT AND TROUPE_CURL AND TROUPE_MYSQL AND TROUPE_POSTGRESQL)
  also_with_long_cases(packaging_portable NEEDS cluster kafka kerberos mariadb mysql postgresql root)
endif()
# It takes long, so it starts early.
set_tests_properties(packaging_install PROPERTIES COST 100)
troupe_scripts(packaging TIER long LABELS packaging sm NEEDS root
  ENVIRONMENT TROUPE_CPACK=${CMAKE_CPACK_COMMAND} SCRIPTS sm)
troupe_scripts(packaging TIER long LABELS packaging docs TIMEOUT 600 NEEDS mkdocs
  ENVIRONMENT TROUPE_CPACK=${CMAKE_CPACK_COMMAND} SCRIPTS site)
troupe_scripts(packaging TIER long LABELS packaging NEEDS root rpm SCRIPTS rpm)
troupe_scripts(packaging ${properties} NEEDS root rpm SCRIPTS smoke)
if(TROUPE_RAFT)
  troupe_scripts(packaging TIER long LABELS packaging TIMEOUT 3600
    NEEDS arm64 cluster conformance_test boost_test mosquitto_clients rpm SCRIPTS arm64)
endif()
start_early(packaging_container packaging_package packaging_portable)
