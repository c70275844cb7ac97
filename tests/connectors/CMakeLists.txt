troupe_test(connectors_settings SOURCES settings_test.cpp
  DEPENDS troupe::connectors LABELS rules)
if(TROUPE_CURL AND TROUPE_KAFKA)
  troupe_test(connectors_rendering SOURCES rendering_test.cpp
    DEPENDS troupe::connectors LABELS rules)
endif()
troupe_test(connectors_databases SOURCES databases_test.cpp
  DEPENDS troupe::connectors LABELS rules)
