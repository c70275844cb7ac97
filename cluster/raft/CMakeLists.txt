# etcd's Raft core with our adapter, as a shared object that the program loads
# when it is a member of a cluster. Debian's packages have all of its sources;
# the Go tool downloads nothing and keeps its cache in the build.
set(core ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.so)
set(header ${CMAKE_CURRENT_BINARY_DIR}/include/libtroupe_raft.h)
set(sources blank.go changes.go engine.go flat.go merge.go older.go reads.go
  replica.go states.go succession.go tail.go)
list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)

set(environment GO111MODULE=off GOPATH=${TROUPE_GO_PATH} GOFLAGS=-trimpath
  GOCACHE=${CMAKE_BINARY_DIR}/go-cache GOPROXY=off GOTOOLCHAIN=local
  CGO_ENABLED=1 CC=${CMAKE_C_COMPILER})
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/include)
add_custom_command(OUTPUT ${core} ${header}
  COMMAND ${CMAKE_COMMAND} -E env ${environment}
    ${TROUPE_GO} build -buildmode=c-shared -ldflags=-s -o ${core} ${sources}
  COMMAND ${CMAKE_COMMAND} -E rename
    ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.h ${header}
  DEPENDS ${sources}
  COMMENT "Building libtroupe_raft.so with Go" VERBATIM)
add_custom_target(troupe_raft_object DEPENDS ${core} ${header})

add_library(troupe_raft_core INTERFACE)
add_dependencies(troupe_raft_core troupe_raft_object)
target_include_directories(troupe_raft_core SYSTEM INTERFACE
  ${CMAKE_CURRENT_BINARY_DIR}/include)
target_link_libraries(troupe_raft_core INTERFACE ${CMAKE_DL_LIBS})
