# RE2 is linked statically, because its shared library does not export the hooks with which
# rules/sql/pattern_search.cpp bounds a search. Later versions also need Abseil's libraries.
pkg_check_modules(RE2 REQUIRED QUIET re2)
find_library(RE2_ARCHIVE libre2.a HINTS ${RE2_LIBRARY_DIRS} REQUIRED)
list(FILTER RE2_LINK_LIBRARIES EXCLUDE REGEX "/libre2\\.[^/]*$")
add_library(troupe_re2 INTERFACE)
target_include_directories(troupe_re2 SYSTEM INTERFACE ${RE2_INCLUDE_DIRS})
target_link_libraries(troupe_re2 INTERFACE ${RE2_ARCHIVE} ${RE2_LINK_LIBRARIES})
