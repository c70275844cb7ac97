# etcd's Raft core with our adapter, as a shared object that the program loads
# when it is a member of a cluster. Debian's packages have all of its sources;
# the Go tool downloads nothing.
find_program(TROUPE_GO go)
troupe_require(RAFT TROUPE_GO Go 1.27)
find_path(TROUPE_GO_PATH src/go.etcd.io/etcd/raft/rawnode.go
  PATHS /usr/share/gocode NO_DEFAULT_PATH)
troupe_require(RAFT TROUPE_GO_PATH golang-etcd-server-dev)

set(core ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.so)
set(header ${CMAKE_CURRENT_BINARY_DIR}/include/libtroupe_raft.h)
set(sources blank.go bulk.go changes.go conflicts.go engine.go flat.go merge.go older.go
  reads.go repair.go replica.go states.go succession.go tail.go)
list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)

set(environment GO111MODULE=off GOPATH=${TROUPE_GO_PATH} GOFLAGS=-trimpath
  GOPROXY=off GOTOOLCHAIN=local
  CGO_ENABLED=1 CC=${CMAKE_C_COMPILER})
# Clones share the user's Go cache. Package builders have no home directory for it.
if(NOT DEFINED ENV{GOCACHE} AND NOT IS_DIRECTORY "$ENV{HOME}")
  list(APPEND environment GOCACHE=${CMAKE_BINARY_DIR}/go-cache)
endif()
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/include)
add_custom_command(OUTPUT ${core} ${header}
  COMMAND ${CMAKE_COMMAND} -E env ${environment}
    ${TROUPE_GO} build -buildmode=c-shared -gcflags=-lang=go1.27 -ldflags=-s
    -o ${core} ${sources}
  COMMAND ${CMAKE_COMMAND} -E rename
    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.h ${header}
  DEPENDS ${sources}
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
