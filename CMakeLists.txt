cmake_minimum_required(VERSION 3.25)
project(troupe VERSION 0.1.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# With TROUPE_WITHOUT_CAF only the libraries below the actors are built: the
# packaged CAF is not instrumented, so the thread sanitizer cannot see into it.
option(TROUPE_WITHOUT_CAF "Build only what does not link CAF" OFF)
set(TROUPE_RAFT AUTO CACHE STRING
  "Build the replicated log on etcd's Raft core: ON, OFF, or AUTO, which is ON \
where Go and the sources are")
option(TROUPE_FUZZ "Build the libFuzzer targets (needs clang)" OFF)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(Troupe)

find_program(TROUPE_GO go)
find_path(TROUPE_GO_PATH src/go.etcd.io/etcd/raft/rawnode.go
  PATHS /usr/share/gocode NO_DEFAULT_PATH)
set(needed "Go and the sources of etcd: golang-go, golang-etcd-server-dev")
if(TROUPE_RAFT STREQUAL "AUTO" AND NOT (TROUPE_GO AND TROUPE_GO_PATH))
  set(TROUPE_RAFT OFF)
  message(STATUS "Without the Raft log: it needs ${needed}")
elseif(NOT TROUPE_RAFT)
  message(STATUS "Without the Raft log: TROUPE_RAFT is OFF")
elseif(NOT (TROUPE_GO AND TROUPE_GO_PATH))
  message(FATAL_ERROR "TROUPE_RAFT needs ${needed}; or set it to OFF")
else()
  set(TROUPE_RAFT ON)
  message(STATUS "With the Raft log: ${TROUPE_GO}, ${TROUPE_GO_PATH}")
endif()

find_package(Boost 1.81 EXACT REQUIRED)
find_package(Threads REQUIRED)
if(NOT TROUPE_WITHOUT_CAF)
  find_package(CAF 0.17 REQUIRED)
endif()

add_subdirectory(protocol)
add_subdirectory(files)
add_subdirectory(config)
add_subdirectory(storage)
add_subdirectory(net)
add_subdirectory(links)
add_subdirectory(cluster)
add_subdirectory(auth)
add_subdirectory(sql)
add_subdirectory(connectors)
if(NOT TROUPE_WITHOUT_CAF)
  add_subdirectory(actors)
  if(TROUPE_RAFT)
    add_subdirectory(members)
  endif()
  add_subdirectory(server)
endif()
add_subdirectory(bench)
add_subdirectory(packaging)

enable_testing()
add_subdirectory(tests)
