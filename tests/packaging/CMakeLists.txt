if(TROUPE_WITHOUT_CAF)
  return()
endif()
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  message(STATUS "Without tests of the package: sanitizers are no part of it, \
and cannot work with the system calls that the unit leaves")
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# The package is made of the program of this build folder.
foreach(subject configuration container install monitoring package unit)
  add_test(NAME packaging_${subject} COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py)
  set_tests_properties(packaging_${subject} PROPERTIES
    LABELS packaging TIMEOUT 300 ENVIRONMENT
    "PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/server;TROUPE_PROGRAM=$<TARGET_FILE:troupe>;TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR};TROUPE_BUILD_DIR=${PROJECT_BINARY_DIR};TROUPE_TEST_JQ=$<BOOL:${TROUPE_JQ}>;TROUPE_CPACK=${CMAKE_CPACK_COMMAND}")
endforeach()
# Which installs the package into a file system of its own, where it may.
set_tests_properties(packaging_install PROPERTIES
  SKIP_REGULAR_EXPRESSION "cannot be made: ")
