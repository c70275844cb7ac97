if(TROUPE_WITHOUT_CAF)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(environment "PYTHONDONTWRITEBYTECODE=1;TROUPE_PROGRAM=$<TARGET_FILE:troupe>")

add_test(NAME crash COMMAND Python3::Interpreter ${here}/crash_test.py --kills 5)
set_tests_properties(crash PROPERTIES
  LABELS crash TIMEOUT 120 ENVIRONMENT "${environment}")
also_with_four_reactors(crash
  COMMAND Python3::Interpreter ${here}/crash_test.py --kills 5)

# The checks of that test, against histories in which something is wrong.
add_test(NAME crash_self_test COMMAND
  Python3::Interpreter ${here}/checker_test.py)
set_tests_properties(crash_self_test PROPERTIES
  LABELS crash TIMEOUT 60 ENVIRONMENT "${environment}")

# Only for `ctest -C chaos`, which `./dev chaos` is.
add_test(NAME crash_chaos CONFIGURATIONS chaos COMMAND
  Python3::Interpreter ${here}/crash_test.py --chaos --kills 50)
set_tests_properties(crash_chaos PROPERTIES
  LABELS chaos ENVIRONMENT "${environment}")

if(NOT TROUPE_RAFT)
  return()
endif()
list(APPEND environment
  "TROUPE_TEST_FAULTS_LIBRARY=$<TARGET_FILE:server_faults>")

# The same clients, and three processes that are one broker.
add_test(NAME cluster_crash COMMAND Python3::Interpreter
  ${here}/cluster_crash_test.py --kills 10)
set_tests_properties(cluster_crash PROPERTIES
  LABELS "crash;members" TIMEOUT 300 ENVIRONMENT "${environment}")
add_test(NAME cluster_crash_chaos CONFIGURATIONS chaos COMMAND
  Python3::Interpreter ${here}/cluster_crash_test.py --chaos --kills 50)
set_tests_properties(cluster_crash_chaos PROPERTIES
  LABELS chaos ENVIRONMENT "${environment}")
# A node wakes up as its lease ends, and finds CONNECTs that have waited.
string(REPEAT "--trouble;pause;" 6 pauses)
add_test(NAME cluster_crash_pauses CONFIGURATIONS chaos COMMAND
  Python3::Interpreter ${here}/cluster_crash_test.py --kills 0 ${pauses})
add_test(NAME cluster_crash_two_of_five CONFIGURATIONS chaos COMMAND
  Python3::Interpreter ${here}/cluster_crash_test.py
  --nodes 5 --kills 5 --trouble two_away --trouble two_away)
set_tests_properties(cluster_crash_pauses cluster_crash_two_of_five PROPERTIES
  LABELS chaos ENVIRONMENT "${environment}")
