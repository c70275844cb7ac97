troupe_test_program(devices TIER quick LABELS devices DEPENDS troupe::actor_logic)
troupe_suites(devices shadow_test.cpp)

if(TROUPE_WITHOUT_CAF)
  return()
endif()
troupe_scripts(devices TIER standard LABELS devices SCRIPTS shadows topic_access aws_sdk)
set_tests_properties(devices_aws_sdk PROPERTIES SKIP_RETURN_CODE 77)
also_with_four_reactors(devices_shadows devices_topic_access)
