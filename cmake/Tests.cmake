# Functions that register tests. All take the same properties:
#   TIER quick|standard|long|chaos   the first tier of `./dev test` that runs the test
#   LABELS label ...                 for `./dev test -L label`
#   NEEDS name ...                   targets of the build, and things of scripts/testing/needs.py;
#                                    targets in the command or the environment need not be named
#   WANTS name ...                   things without which the test skips only some cases
#   TIMEOUT seconds                  300 unless given; four times as many under ASan
#   ENVIRONMENT NAME=value ...       in addition to the common variables
#
# troupe_test(<name> <properties> COMMAND word ...)
#   Registers one test.
# troupe_folder_needs(<need> ...)
#   Sets what the following Python tests of this folder and its subfolders need at least.
# troupe_needs(<name> <need> ... [WANTS name ...])
#   Adds needs to a registered test. Repeats that are registered afterwards get them too.
# troupe_scripts(<prefix> <properties> SCRIPTS a ...)
#   Registers a_test.py as the test <prefix>_a.
# troupe_test_program(<name> <properties> DEPENDS target ...)
#   Makes the Boost.Test program <name>_test, whose sources troupe_suites adds.
# troupe_suites(<name> a_test.cpp helper.cpp ...)
#   Adds a batch to that program. The suite a_test of a_test.cpp becomes the test
#   <name>_a. The case `chaos` of a suite is left to the tier chaos.
# troupe_test_library(<name> DEPENDS target ...)
#   Makes a library of helpers that several programs share.
# troupe_fuzzer(<name> DEPENDS target ... LABELS label ...)
#   Makes a libFuzzer program of <name>.cpp when TROUPE_FUZZ is on, and otherwise a
#   test that runs the same entry point over the seeds in corpus/<name>.

find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)

# Test code is compiled for a short build. The libraries under test keep the flags
# of the preset.
add_library(troupe_test_options INTERFACE)
target_link_libraries(troupe_test_options INTERFACE troupe_options)
target_compile_definitions(troupe_test_options INTERFACE BOOST_TEST_DYN_LINK)
target_compile_options(troupe_test_options INTERFACE -Og)
troupe_precompiled_header(test DEPENDS troupe_test_options)
if(NOT TROUPE_WITHOUT_CAF)
  troupe_precompiled_header(actor_test DEPENDS troupe_test_options CAF::core)
endif()

set(TROUPE_TEST_ENVIRONMENT
  PYTHONDONTWRITEBYTECODE=1
  PYTHONPATH=${PROJECT_SOURCE_DIR}:${PROJECT_SOURCE_DIR}/build/python
  TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR}
  TROUPE_BUILD_DIR=${PROJECT_BINARY_DIR}
  TROUPE_TEST_PROTOBUF=$<BOOL:${TROUPE_PROTOBUF}>
  TROUPE_TEST_RAFT=$<BOOL:${TROUPE_RAFT}>)
if(TROUPE_OPENSSL_DIR)
  list(APPEND TROUPE_TEST_ENVIRONMENT TROUPE_SM_OPENSSL=${TROUPE_OPENSSL_DIR}/bin/openssl)
endif()
if(NOT TROUPE_WITHOUT_CAF)
  list(APPEND TROUPE_TEST_ENVIRONMENT
    TROUPE_PROGRAM=$<TARGET_FILE:troupe>
    TROUPE_TEST_FAULTS_LIBRARY=$<TARGET_FILE:server_faults>)
endif()

set(TROUPE_TIMEOUT_FACTOR 1)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
  list(APPEND TROUPE_TEST_ENVIRONMENT TROUPE_TEST_SANITIZED=1)
  set(TROUPE_TIMEOUT_FACTOR 4)
endif()

# `./dev test` runs two jobs for each core, so a test with one of these needs gets a whole core.
# `./dev asan broker` gives every test a whole core.
set(TROUPE_HEAVY_NEEDS "^(cluster|browser|iotdb|kafka|rabbitmq|rocketmq)$")

add_custom_target(test_programs)

macro(troupe_folder_needs)
  set(TROUPE_FOLDER_NEEDS ${ARGN})
endmacro()

function(troupe_needs name)
  cmake_parse_arguments(ARG "" "" "WANTS" ${ARGN})
  set(ARG_NEEDS ${ARG_UNPARSED_ARGUMENTS})
  # The helpers that start a broker also make its certificates and inject its faults.
  if(troupe IN_LIST ARG_NEEDS)
    list(APPEND ARG_NEEDS openssl server_faults)
  endif()
  get_property(environment TEST ${name} PROPERTY ENVIRONMENT)
  list(FILTER environment EXCLUDE REGEX "^TROUPE_TEST_(NEEDS|WANTS)=")
  foreach(kind NEEDS WANTS)
    set_property(GLOBAL APPEND PROPERTY TROUPE_${kind}_OF_${name} ${ARG_${kind}})
    get_property(all GLOBAL PROPERTY TROUPE_${kind}_OF_${name})
    string(JOIN "," all ${all})
    list(APPEND environment TROUPE_TEST_${kind}=${all})
  endforeach()
  set_property(TEST ${name} PROPERTY ENVIRONMENT ${environment})
  list(FILTER ARG_NEEDS INCLUDE REGEX ${TROUPE_HEAVY_NEEDS})
  if(ARG_NEEDS AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
    # These start first, because light tests would take each job as it becomes free.
    set_tests_properties(${name} PROPERTIES PROCESSORS 2 COST 90)
  endif()
endfunction()

# start_early(<name> ...): these slow tests start before the other light ones, so that none of
# them runs alone at the end. The cost is below that of heavy tests, also after a slow run.
function(start_early)
  set_tests_properties(${ARGN} PROPERTIES COST 60)
endfunction()

function(troupe_test name)
  cmake_parse_arguments(ARG "" "TIER;TIMEOUT" "LABELS;NEEDS;WANTS;ENVIRONMENT;COMMAND" ${ARGN})
  if(ARG_TIER STREQUAL "chaos")
    # Plain ctest leaves these out, and `./dev chaos` sets their time limit.
    add_test(NAME ${name} CONFIGURATIONS chaos COMMAND ${ARG_COMMAND})
  else()
    add_test(NAME ${name} COMMAND ${ARG_COMMAND})
    if(NOT ARG_TIMEOUT)
      set(ARG_TIMEOUT 300)
    endif()
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * ${TROUPE_TIMEOUT_FACTOR}")
    set_property(TEST ${name} PROPERTY TIMEOUT ${ARG_TIMEOUT})
  endif()
  set_property(TEST ${name} PROPERTY LABELS ${ARG_TIER} ${ARG_LABELS})
  set_property(TEST ${name} PROPERTY
    ENVIRONMENT ${TROUPE_TEST_ENVIRONMENT} ${ARG_ENVIRONMENT})
  set_property(GLOBAL PROPERTY TROUPE_COMMAND_OF_${name} ${ARG_COMMAND})

  string(REGEX MATCHALL "TARGET_FILE:[^>]+" targets "${ARG_COMMAND};${ARG_ENVIRONMENT}")
  list(TRANSFORM targets REPLACE "TARGET_FILE:" "")
  list(GET ARG_COMMAND 0 program)
  if(program STREQUAL "Python3::Interpreter")
    list(APPEND ARG_NEEDS ${TROUPE_FOLDER_NEEDS})
  elseif(program MATCHES "_test$")
    list(APPEND ARG_NEEDS ${program} boost_test)
  elseif(NOT IS_ABSOLUTE ${program})
    list(APPEND ARG_NEEDS ${program})
  endif()
  troupe_needs(${name} ${targets} ${ARG_NEEDS} WANTS ${ARG_WANTS})
endfunction()

function(troupe_scripts prefix)
  cmake_parse_arguments(ARG "" "" "SCRIPTS" ${ARGN})
  foreach(script ${ARG_SCRIPTS})
    troupe_test(${prefix}_${script} ${ARG_UNPARSED_ARGUMENTS}
      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py)
  endforeach()
endfunction()

function(troupe_test_library name)
  cmake_parse_arguments(ARG "" "" "DEPENDS" ${ARGN})
  troupe_library(${name} DEPENDS troupe_test_options ${ARG_DEPENDS})
endfunction()

function(troupe_test_program name)
  cmake_parse_arguments(ARG "" "" "DEPENDS" ${ARGN})
  add_executable(${name}_test $<TARGET_OBJECTS:troupe_test_main>)
  target_link_libraries(${name}_test PRIVATE
    ${ARG_DEPENDS} troupe::test_paths boost_unit_test_framework)
  troupe_precompile(${name}_test test)
  add_dependencies(test_programs ${name}_test)
  set_property(TARGET ${name}_test PROPERTY TROUPE_PROPERTIES ${ARG_UNPARSED_ARGUMENTS})
endfunction()

function(troupe_suites name)
  troupe_batch(${name}_test ${ARGN})
  get_property(properties TARGET ${name}_test PROPERTY TROUPE_PROPERTIES)
  foreach(source ${ARGN})
    if(source MATCHES "^(.+)_test\\.cpp$")
      set(suite ${CMAKE_MATCH_1})
      set(test ${name}_${suite})
      if(name MATCHES "(^|_)${suite}$")
        set(test ${name})
      endif()
      # Boost.Test runs even the disabled cases of a suite that is selected by name.
      troupe_test(${test} ${properties} COMMAND ${name}_test --color_output=no
        --run_test=${suite}_test --run_test=!${suite}_test/chaos)
    endif()
  endforeach()
endfunction()

function(troupe_fuzzer name)
  cmake_parse_arguments(ARG "" "" "DEPENDS;LABELS" ${ARGN})
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE ${ARG_DEPENDS} troupe_test_options)
  if(TROUPE_FUZZ)
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(${name} PRIVATE troupe_fuzz_replay)
    troupe_test(${name} TIER quick LABELS fuzz ${ARG_LABELS}
      COMMAND ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  endif()
endfunction()

# Registers the test <name> again as <name>_<suffix>, in the tier long, with more
# environment variables.
function(troupe_repeat name suffix)
  get_property(command GLOBAL PROPERTY TROUPE_COMMAND_OF_${name})
  add_test(NAME ${name}_${suffix} COMMAND ${command})
  foreach(property LABELS TIMEOUT ENVIRONMENT)
    get_property(value TEST ${name} PROPERTY ${property})
    if(property STREQUAL "LABELS")
      list(TRANSFORM value REPLACE "^(quick|standard)$" long)
    elseif(property STREQUAL "ENVIRONMENT")
      list(APPEND value ${ARGN})
    endif()
    if(value)
      set_property(TEST ${name}_${suffix} PROPERTY ${property} ${value})
    endif()
  endforeach()
  get_property(needs GLOBAL PROPERTY TROUPE_NEEDS_OF_${name})
  get_property(wants GLOBAL PROPERTY TROUPE_WANTS_OF_${name})
  troupe_needs(${name}_${suffix} ${needs} WANTS ${wants})
endfunction()

# also_with_long_cases(<name> ... [NEEDS name ...]): again as <name>_long, with the cases and
# time limits that the script marks with tests/support/tiers.py, and with their further needs.
function(also_with_long_cases)
  cmake_parse_arguments(ARG "" "" "NEEDS" ${ARGN})
  foreach(name ${ARG_UNPARSED_ARGUMENTS})
    troupe_repeat(${name} long TROUPE_TEST_LONG=1)
    troupe_needs(${name}_long ${ARG_NEEDS})
  endforeach()
endfunction()

# also_with_oracle_mysql(<name>): again as <name>_oracle, with MySQL in place of MariaDB.
function(also_with_oracle_mysql name)
  troupe_repeat(${name} oracle TROUPE_TEST_MYSQL_SERVER=mysql TROUPE_TEST_LONG=1)
  troupe_needs(${name}_oracle mysql)
endfunction()

# also_with_four_reactors(<name> ...): a machine that builds has few cores and so one
# reactor, one that serves has many. The test runs with one, and again as
# <name>_4_reactors with four. For tests of what reactors share or send each other.
function(also_with_four_reactors)
  foreach(name ${ARGN})
    troupe_repeat(${name} 4_reactors TROUPE_NODE__REACTORS=4)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT TROUPE_NODE__REACTORS=1)
  endforeach()
endfunction()

# also_with_three_nodes(<name> ...): again as <name>_3_nodes, against a cluster of which
# each connection reaches the next node. For tests that see a broker only from outside.
function(also_with_three_nodes)
  if(NOT TROUPE_RAFT)
    return()
  endif()
  foreach(name ${ARGN})
    troupe_repeat(${name} 3_nodes TROUPE_TEST_NODES=3 TROUPE_NODE__REACTORS=1)
    troupe_needs(${name}_3_nodes cluster)
    set_property(TEST ${name}_3_nodes PROPERTY TIMEOUT 300)
    set_property(TEST ${name}_3_nodes APPEND PROPERTY LABELS members)
  endforeach()
endfunction()
