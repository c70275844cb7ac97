# etcd's Raft core with our adapter, as a shared object that the program loads
# when it is a member of a cluster. The Go tool fetches the modules of go.mod once,
# and checks them against go.sum.
find_program(TROUPE_GO go)
troupe_require(RAFT TROUPE_GO Go 1.27)

set(core ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.so)
set(header ${CMAKE_CURRENT_BINARY_DIR}/include/libtroupe_raft.h)
# They are named, because Go would also compile the C++ files of a folder.
set(sources blank.go bulk.go changes.go conflicts.go engine.go flat.go merge.go older.go
  reads.go repair.go replica.go states.go succession.go tail.go writes.go)
list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)

set(environment GO111MODULE=on GOWORK=off GOFLAGS=-trimpath GOTOOLCHAIN=local
  CGO_ENABLED=1 CC=${CMAKE_C_COMPILER})
# Clones share the user's Go caches. Package builders have no home directory for them.
foreach(cache GOCACHE GOMODCACHE)
  if(NOT DEFINED ENV{${cache}} AND NOT IS_DIRECTORY "$ENV{HOME}")
    list(APPEND environment ${cache}=${CMAKE_BINARY_DIR}/go/${cache})
  endif()
endforeach()
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/include)
add_custom_command(OUTPUT ${core} ${header}
  COMMAND ${CMAKE_COMMAND} -E env ${environment}
    ${TROUPE_GO} build -buildmode=c-shared -modcacherw -ldflags=-s
    -o ${core} ${sources}
  COMMAND ${CMAKE_COMMAND} -E rename
    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.h ${header}
  DEPENDS ${sources} go.mod go.sum
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  COMMENT "Building libtroupe_raft.so with Go" VERBATIM)
add_custom_target(troupe_raft_object DEPENDS ${core} ${header})
add_dependencies(generated_headers troupe_raft_object)

add_library(troupe_raft_core INTERFACE)
add_dependencies(troupe_raft_core troupe_raft_object)
target_include_directories(troupe_raft_core SYSTEM INTERFACE
  ${CMAKE_CURRENT_BINARY_DIR}/include)
target_link_libraries(troupe_raft_core INTERFACE ${CMAKE_DL_LIBS})

troupe_library(raft DEPENDS troupe::shard)
target_link_libraries(troupe_raft PRIVATE troupe_raft_core)
troupe_hot_batch(troupe_raft log_history.cpp log_opening.cpp member_log.cpp
  entry_submitter.cpp older_entries.cpp raft_engine.cpp raft_log.cpp core_calls.cpp
  read_requests.cpp)
