# troupe_precompiled_header(<name> [DEPENDS target ...])
#   Precompiles cmake/precompiled/<name>.hpp. DEPENDS gives it the definitions and options
#   of its users.
# troupe_precompile(<target> <name>)
#   Starts each source of the target from that header.

# CMake would otherwise make them system headers, for which warnings are off.
set(CMAKE_PCH_PROLOGUE "")
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/empty.cpp CONTENT "")

function(troupe_precompiled_header name)
  cmake_parse_arguments(ARG "" "" "DEPENDS" ${ARGN})
  set(target precompiled_${name})
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/generated/empty.cpp)
  target_link_libraries(${target} PRIVATE troupe_options Boost::headers ${ARG_DEPENDS})
  # Angle brackets keep absolute paths out, so that clones share the compiler cache.
  target_precompile_headers(${target} PRIVATE <cmake/precompiled/${name}.hpp>)
endfunction()

function(troupe_precompile target name)
  # With other compilers, ccache does not share the results between clones.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set_property(TARGET ${target} PROPERTY PRECOMPILE_HEADERS_REUSE_FROM precompiled_${name})
    target_compile_options(${target} PRIVATE -fpch-preprocess) # ccache needs it
    # GCC does not precompile the pragmas with which std::string silences these false warnings.
    target_compile_options(${target} PRIVATE
      -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds)
  endif()
endfunction()

troupe_precompiled_header(library)
if(NOT TROUPE_WITHOUT_CAF)
  troupe_precompiled_header(actors DEPENDS CAF::core)
  troupe_precompiled_header(service DEPENDS CAF::core spdlog::spdlog)
endif()
