if(TROUPE_WITHOUT_CAF)
  return()
endif()
troupe_test(dashboard_files SOURCES dashboard_files_test.cpp
  DEPENDS troupe::server LABELS dashboard)

find_package(Python3 REQUIRED COMPONENTS Interpreter)

add_test(NAME dashboard_texts COMMAND Python3::Interpreter
  ${CMAKE_CURRENT_SOURCE_DIR}/texts_test.py ${PROJECT_SOURCE_DIR})
set_tests_properties(dashboard_texts PROPERTIES LABELS dashboard TIMEOUT 60
  ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
# Before real brokers; the last one before a cluster.
set(subjects served pages changes data nodes)
if(TROUPE_POSTGRESQL AND TROUPE_KAFKA)
  list(PREPEND subjects story)
endif()
foreach(subject ${subjects})
  add_test(NAME dashboard_${subject} COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py)
  set_tests_properties(dashboard_${subject} PROPERTIES LABELS dashboard TIMEOUT 600
    SKIP_RETURN_CODE 77 ENVIRONMENT
    "PYTHONDONTWRITEBYTECODE=1;TROUPE_PROGRAM=$<TARGET_FILE:troupe>;TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard")
endforeach()
# It measures the time to the first paint.
set_tests_properties(dashboard_served PROPERTIES RUN_SERIAL TRUE)
if(TEST dashboard_story)
  set(tests ${PROJECT_SOURCE_DIR}/tests)
  set_property(TEST dashboard_story APPEND PROPERTY ENVIRONMENT
    PYTHONPATH=${tests}/sinks:${tests}/support:${tests}/clients:${PROJECT_SOURCE_DIR}/scripts
    TROUPE_KAFKA_MOCK=$<TARGET_FILE:kafka_mock>)
endif()
