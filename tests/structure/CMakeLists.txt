set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(properties TIER quick LABELS structure TIMEOUT 60)
troupe_test(structure ${properties}
  COMMAND Python3::Interpreter ${here}/includes.py ${PROJECT_SOURCE_DIR})
troupe_test(structure_documents ${properties}
  COMMAND Python3::Interpreter ${here}/documents.py ${PROJECT_SOURCE_DIR})
troupe_scripts(structure ${properties} SCRIPTS drop_table includes packages registration selection
  translations)
troupe_scripts(structure ${properties} NEEDS git SCRIPTS passed stages)
troupe_scripts(structure ${properties} SCRIPTS branches waits words)
troupe_scripts(structure TIER standard LABELS structure SCRIPTS build)

# A build that lacks a part, or has sanitizers, leaves out some test files on purpose.
if(NOT TROUPE_PARTS_OFF AND NOT TROUPE_WITHOUT_CAF
   AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  troupe_test(structure_tiers ${properties} NEEDS boost_test test_programs
    COMMAND Python3::Interpreter ${here}/registration.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
endif()
