# Runs at every build, as a script, and writes the text of `troupe --version` into the
# source OUTPUT. The file keeps its time stamp while the text is the same.
set(commit unknown)
if(EXISTS ${SOURCE_DIR}/.git)
  execute_process(
    COMMAND git -C ${SOURCE_DIR} describe --always --abbrev=12 --dirty --exclude=*
    RESULT_VARIABLE failed OUTPUT_VARIABLE described
    OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT failed)
    set(commit ${described})
  endif()
endif()

set(text "troupe ${VERSION}\\ncommit: ${commit}\\nparts: ${PARTS}")
if(PARTS_OFF)
  string(APPEND text "\\nswitched off: ${PARTS_OFF}")
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "cli/version.hpp"

const char* troupe::cli::version_text() { return "@text@"; }
]] @ONLY)
