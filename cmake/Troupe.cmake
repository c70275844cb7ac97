# troupe_library(<name> [SOURCES a.cpp ...] [DEPENDS target ...])
#   Makes the static library troupe::<name>. Headers are included from the root.
#   Each of SOURCES is compiled alone; most sources are added by troupe_batch.
# troupe_batch(<target> a.cpp b.cpp ...)
#   Compiles the sources as one translation unit, so that the headers that they
#   share are parsed once. See "Batches" in docs/internals/contributing.md.
# troupe_hot_batch(<target> a.cpp b.cpp ...)
#   A batch that the release build compiles with -O3 instead of -O1. It is for
#   sources in which a benchmark's profile shows time.
# troupe_cold_batch(<target> a.cpp b.cpp ...)
#   A batch that the release build compiles with -Og, unless it makes a package. It is for
#   sources that a serving node does not run, in a target without a precompiled header.
# troupe_fault_switch(<target> a.cpp)
#   Adds a source that reads TROUPE_PLANTED_FAULTS. The package compiles only these anew.
# troupe_schemas(<library> a.capnp ...)
#   Makes a library of the code that Cap'n Proto generates.

add_library(troupe_options INTERFACE)
target_include_directories(troupe_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(troupe_options INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wold-style-cast
  -Wcast-qual -Wunused -Woverloaded-virtual -Wnull-dereference)
target_compile_definitions(troupe_options INTERFACE
  BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_SEPARATE_COMPILATION
  BOOST_BEAST_SEPARATE_COMPILATION)

# The version is in a header, so that a new one rebuilds only the sources that name it.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/base/version.hpp
  CONTENT "#pragma once\n#define TROUPE_VERSION \"${PROJECT_VERSION}\"\n")
target_include_directories(troupe_options SYSTEM INTERFACE ${PROJECT_BINARY_DIR}/generated)

# Each header there includes the library's header of the same name, and adds what it lacks.
include_directories(SYSTEM ${PROJECT_SOURCE_DIR}/cmake/adapted)

# A GCC that was built for an old glibc, such as conda-forge's, times the waits of condition
# variables and mutexes by the wall clock, so setting that clock back would stall our threads.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1
  _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1 _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)

# A warning of a compiler that the project is not tested with must not stop a
# user's build.
set(tested_compiler OFF)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION MATCHES "^16\\."
   AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  set(tested_compiler ON)
endif()
option(TROUPE_WERROR "Warnings are errors" ${tested_compiler})
if(TROUPE_WERROR)
  target_compile_options(troupe_options INTERFACE -Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC reports these falsely inside the standard library and Boost.
  target_compile_options(troupe_options INTERFACE
    -Wno-null-dereference -Wno-restrict -Wno-maybe-uninitialized)
  # This warning takes the sources of a batch for headers.
  target_compile_options(troupe_options INTERFACE -Wno-subobject-linkage)
  # The compiler does not collect its garbage below 1 GiB, which few batches reach.
  target_compile_options(troupe_options INTERFACE --param=ggc-min-heapsize=1048576)
endif()

function(troupe_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPENDS" ${ARGN})
  add_library(troupe_${name} STATIC ${ARG_SOURCES})
  add_library(troupe::${name} ALIAS troupe_${name})
  target_link_libraries(troupe_${name} PUBLIC troupe_options ${ARG_DEPENDS})
endfunction()

# CMake's own UNITY_BUILD writes absolute paths, with which clones in different
# folders could not share the compiler cache.
function(troupe_write_batch target batch)
  set(includes)
  foreach(source ${ARGN})
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${source})
    string(APPEND includes "#include \"${path}\"\n")
  endforeach()
  file(CONFIGURE OUTPUT ${batch} CONTENT "${includes}")
  target_sources(${target} PRIVATE ${batch})
endfunction()

function(troupe_batch target first)
  cmake_path(GET first STEM name)
  troupe_write_batch(${target} ${CMAKE_CURRENT_BINARY_DIR}/${name}.batch.cpp ${first} ${ARGN})
endfunction()

function(troupe_hot_batch target first)
  cmake_path(GET first STEM name)
  set(batch ${CMAKE_CURRENT_BINARY_DIR}/${name}.hot.batch.cpp)
  troupe_write_batch(${target} ${batch} ${first} ${ARGN})
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    set_property(SOURCE ${batch} APPEND PROPERTY COMPILE_OPTIONS -O3)
    # GCC stores the optimization options in a precompiled header.
    set_property(SOURCE ${batch} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
  endif()
  set_property(GLOBAL APPEND PROPERTY TROUPE_HOT_OBJECTS
    "$<FILTER:$<TARGET_OBJECTS:${target}>,INCLUDE,/${name}.hot.batch.cpp>")
endfunction()

function(troupe_cold_batch target first)
  troupe_batch(${target} ${first} ${ARGN})
  cmake_path(GET first STEM name)
  if(CMAKE_BUILD_TYPE STREQUAL "Release" AND TROUPE_COLD_BATCHES)
    set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/${name}.batch.cpp
      APPEND PROPERTY COMPILE_OPTIONS -Og)
  endif()
endfunction()

function(troupe_fault_switch target source)
  target_sources(${target} PRIVATE ${source})
  set_source_files_properties(${source} PROPERTIES SKIP_PRECOMPILE_HEADERS ON
    COMPILE_DEFINITIONS TROUPE_PLANTED_FAULTS=$<BOOL:${TROUPE_PLANTED_FAULTS}>)
endfunction()

add_custom_target(generated_headers) # what the linter needs of a build

# The generated code is compiled without our warnings.
function(troupe_schemas library)
  find_package(CapnProto REQUIRED)
  set(CAPNPC_SRC_PREFIX ${PROJECT_SOURCE_DIR})
  set(CAPNPC_OUTPUT_DIR ${PROJECT_BINARY_DIR}/generated)
  set(CAPNPC_IMPORT_DIRS ${PROJECT_SOURCE_DIR})
  file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR})
  capnp_generate_cpp(sources headers ${ARGN})
  add_library(${library} STATIC ${sources})
  target_include_directories(${library} SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR})
  target_compile_options(${library} PRIVATE -w)
  target_link_libraries(${library} PUBLIC CapnProto::capnp)
  add_dependencies(generated_headers ${library})
endfunction()
