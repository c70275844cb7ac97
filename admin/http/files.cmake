# Sets `dashboard` to a source that has the files of admin/dashboard/ in it, as browsers
# get them. With TROUPE_DASHBOARD=OFF it has a page that says so.
find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)

set(pages ${PROJECT_SOURCE_DIR}/admin/dashboard)
set(maker ${PROJECT_SOURCE_DIR}/scripts/dashboard.py)
set(dashboard ${CMAKE_CURRENT_BINARY_DIR}/dashboard_files.cpp)
if(TROUPE_DASHBOARD)
  find_program(TROUPE_NPM npm)
  troupe_require(DASHBOARD TROUPE_NPM Node.js 26)
  find_program(TROUPE_ESBUILD esbuild)
  troupe_require(DASHBOARD TROUPE_ESBUILD esbuild)
  set(bundle ${CMAKE_BINARY_DIR}/dashboard)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${pages}/src/* ${pages}/texts/*)
  add_custom_command(OUTPUT ${dashboard}
    COMMAND Python3::Interpreter ${maker} bundle ${bundle}
    COMMAND Python3::Interpreter ${maker} embed ${bundle} ${dashboard}
    DEPENDS ${maker} ${sources} ${pages}/index.html ${pages}/icon.svg
      ${pages}/package-lock.json
    COMMENT "Building the dashboard" VERBATIM)
else()
  add_custom_command(OUTPUT ${dashboard}
    COMMAND Python3::Interpreter ${maker} embed ${pages}/missing ${dashboard}
    DEPENDS ${maker} ${pages}/missing/index.html VERBATIM)
endif()
