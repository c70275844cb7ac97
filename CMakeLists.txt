cmake_minimum_required(VERSION 4.4)
project(troupe VERSION 0.12.0 LANGUAGES C CXX)

# The cross build for ARM64 uses the newest cross compiler of conda-forge.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16
   AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Troupe needs GCC 16, but ${CMAKE_CXX_COMPILER} is GCC "
    "${CMAKE_CXX_COMPILER_VERSION}. See docs/internals/dependencies.md#toolchain.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # There are none, and ccache cannot cache the scan.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  # A fused multiply-add rounds once, so nodes would compute other results than on x86-64.
  add_compile_options(-ffp-contract=off)
endif()

# With TROUPE_WITHOUT_CAF only the libraries below the actors are built: the
# packaged CAF is not instrumented, so the thread sanitizer cannot see into it.
option(TROUPE_WITHOUT_CAF "Build only what does not link CAF" OFF)
option(TROUPE_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(TROUPE_PLANTED_FAULTS "Compile the faults that the simulators switch on" ON)
option(TROUPE_COLD_BATCHES "Compile the imports and the command line for a short build" ON)
set(TROUPE_OPENSSL_DIR "" CACHE PATH
  "An installation of OpenSSL 4 to use instead of the system's OpenSSL")

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(Troupe)
include(Parts)

find_package(Boost 1.81 REQUIRED CONFIG COMPONENTS url)
if(TROUPE_OPENSSL_DIR)
  include(PrivateOpenSSL)
else()
  find_package(OpenSSL 3.0 REQUIRED)
endif()
find_package(Threads REQUIRED)
if(NOT TROUPE_WITHOUT_CAF)
  find_package(CAF 0.17 REQUIRED)
  find_package(spdlog REQUIRED)
endif()

include(RE2)
include(Runtime)
include(Precompiled)

add_subdirectory(base)
add_subdirectory(protocol)
add_subdirectory(config)
add_subdirectory(storage)
add_subdirectory(net)
add_subdirectory(devices)
add_subdirectory(shard)
add_subdirectory(auth)
add_subdirectory(actors)
add_subdirectory(cluster)
add_subdirectory(rules)
if(NOT TROUPE_WITHOUT_CAF)
  add_subdirectory(server)
  add_subdirectory(admin)
  add_subdirectory(cli)
  include(Profile)
endif()
add_subdirectory(bench)
add_subdirectory(packaging)

enable_testing()
add_subdirectory(tests)

if(TROUPE_OPENSSL_DIR)
  use_private_openssl(${PROJECT_SOURCE_DIR})
endif()
