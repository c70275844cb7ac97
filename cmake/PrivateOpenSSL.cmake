# A build against the OpenSSL 4 in TROUPE_OPENSSL_DIR, which has TLS with SM2, SM3 and SM4.
#
# Only the batches that include a header of OpenSSL get other compiler options, so all
# others come from the compiler cache of the release build. The client libraries of the
# connectors keep the system's OpenSSL; symbol versions keep the two apart in one process.

set(TROUPE_PRIVATE_LIBRARIES) # for the package

# Programs find the libraries in the same relative place before and after installation.
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
set(CMAKE_INSTALL_RPATH "$ORIGIN/../lib/troupe")

foreach(component Crypto SSL)
  string(TOLOWER lib${component}.so.4 name)
  unset(library)
  find_file(library ${name} PATHS ${TROUPE_OPENSSL_DIR} PATH_SUFFIXES lib lib64
    NO_DEFAULT_PATH NO_CACHE)
  if(NOT library OR NOT EXISTS ${TROUPE_OPENSSL_DIR}/include/openssl/ssl.h)
    message(FATAL_ERROR "${TROUPE_OPENSSL_DIR} is no installation of OpenSSL 4: it must "
      "have lib/${name} and include/openssl/ssl.h.")
  endif()
  set(copy ${PROJECT_BINARY_DIR}/lib/troupe/${name})
  configure_file(${library} ${copy} COPYONLY)
  list(APPEND TROUPE_PRIVATE_LIBRARIES ${copy})
  add_library(OpenSSL::${component} SHARED IMPORTED)
  set_target_properties(OpenSSL::${component} PROPERTIES
    IMPORTED_LOCATION ${copy} IMPORTED_SONAME ${name})
endforeach()
target_link_libraries(OpenSSL::SSL INTERFACE OpenSSL::Crypto)

# The directory may have the headers of other libraries too, which must stay unseen.
set(private_openssl_headers ${PROJECT_BINARY_DIR}/private-openssl)
file(MAKE_DIRECTORY ${private_openssl_headers})
file(CREATE_LINK ${TROUPE_OPENSSL_DIR}/include/openssl ${private_openssl_headers}/openssl
  SYMBOLIC)

# Sets <result> to whether the file includes a header of OpenSSL, directly or not.
function(includes_openssl file result)
  get_property(found GLOBAL PROPERTY TROUPE_OPENSSL_IN_${file})
  if(NOT found MATCHES "^(YES|NO)$")
    set(found NO)
    set_property(GLOBAL PROPERTY TROUPE_OPENSSL_IN_${file} NO)
    set(lines)
    if(EXISTS ${file})
      file(STRINGS ${file} lines REGEX "^# *include (\"|<openssl/)" LIMIT_INPUT 16384)
    endif()
    foreach(line IN LISTS lines)
      if(line MATCHES "^# *include \"([^\"]+)\"")
        includes_openssl(${PROJECT_SOURCE_DIR}/${CMAKE_MATCH_1} found)
      elseif(line MATCHES "<openssl/")
        set(found YES)
      endif()
      if(found)
        break()
      endif()
    endforeach()
    set_property(GLOBAL PROPERTY TROUPE_OPENSSL_IN_${file} ${found})
  endif()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

# Call it after all targets of the directory and its subdirectories are defined.
function(use_private_openssl directory)
  get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_property(sources TARGET ${target} PROPERTY SOURCES)
    list(FILTER sources INCLUDE REGEX "\\.cpp$")
    foreach(source ${sources})
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${directory})
      includes_openssl(${source} found)
      if(found)
        # The sources keep to the interface of 3.0, part of which 4.0 calls deprecated.
        set_property(SOURCE ${source} DIRECTORY ${directory} APPEND PROPERTY COMPILE_OPTIONS
          -isystem${private_openssl_headers} -DOPENSSL_API_COMPAT=30000
          -DTROUPE_PRIVATE_OPENSSL)
        set_property(SOURCE ${source} DIRECTORY ${directory} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
      endif()
    endforeach()
  endforeach()
  get_property(subdirectories DIRECTORY ${directory} PROPERTY SUBDIRECTORIES)
  foreach(subdirectory ${subdirectories})
    use_private_openssl(${subdirectory})
  endforeach()
endfunction()
