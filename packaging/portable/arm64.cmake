# The toolchain of `./dev package --portable --arch arm64`: conda-forge's cross compiler, and
# Debian's libraries, which scripts/sysroot.py has unpacked. The build runs only programs of
# this machine.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_C_COMPILER ${CMAKE_CURRENT_LIST_DIR}/arm64-gcc)
set(CMAKE_CXX_COMPILER ${CMAKE_CURRENT_LIST_DIR}/arm64-g++)
set(CMAKE_STRIP aarch64-linux-gnu-strip)
cmake_path(SET CMAKE_SYSROOT NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../../build/arm64-root)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR}
  ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)

# A cross compiler looks for ld.mold only in its own folders.
add_link_options(-B/usr/bin)

# Go and the compiler of Cap'n Proto are those of this machine.
set(TROUPE_GO env GOARCH=arm64 go)
set(CAPNP_EXECUTABLE /usr/bin/capnp CACHE FILEPATH "")
set(CAPNPC_CXX_EXECUTABLE /usr/bin/capnpc-c++ CACHE FILEPATH "")
