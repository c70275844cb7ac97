# What is installed, and the Debian package of it: `./dev package`.
if(TROUPE_WITHOUT_CAF)
  return()
endif()

# Whoever packages has built what is installed: tests, above all, are not.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY TRUE PARENT_SCOPE)

install(TARGETS troupe RUNTIME DESTINATION bin)
install(FILES ${TROUPE_RUNTIME_LIBRARIES} DESTINATION lib/troupe)
if(TROUPE_RAFT)
  install(FILES ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/libtroupe_raft.so
    DESTINATION lib/troupe)
endif()
if(TROUPE_KAFKA) # scripts/private_librdkafka.py puts it there.
  install(FILES ${PROJECT_BINARY_DIR}/lib/troupe/librdkafka.so.1 DESTINATION lib/troupe OPTIONAL)
endif()
install(FILES troupe.service DESTINATION /lib/systemd/system)
install(FILES troupe.sysusers DESTINATION lib/sysusers.d RENAME troupe.conf)
install(FILES troupe.toml DESTINATION /etc/troupe)
install(FILES troupe.logrotate DESTINATION /etc/logrotate.d RENAME troupe)
# The manual, whose links describe.cmake adapts. Its pages link to the changelog,
# which is therefore not compressed.
install(FILES copyright ${PROJECT_SOURCE_DIR}/README.md
  ${PROJECT_SOURCE_DIR}/README.zh-CN.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md
  DESTINATION share/doc/troupe)
install(FILES haproxy.cfg DESTINATION share/doc/troupe/examples)
install(DIRECTORY container kubernetes monitoring
  DESTINATION share/doc/troupe/examples PATTERN *.deb EXCLUDE)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION share/doc/troupe
  PATTERN __pycache__ EXCLUDE)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME troupe)
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_PACKAGE_VENDOR "The Troupe developers")
set(CPACK_PACKAGE_CONTACT
  "The Troupe developers <maintainers@troupe.invalid>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "MQTT broker for fleets of devices")
set(CPACK_PACKAGE_DESCRIPTION
  "Troupe is a server for MQTT 3.1, 3.1.1 and 5.0. What it acknowledges for a
session that outlives its connection is on the disk first, and what is kept
for those who are away need not be in memory.")
set(CPACK_SET_DESTDIR ON) # there are files outside the prefix
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR})
set(CPACK_THREADS 0)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${PROJECT_BINARY_DIR}/lib/troupe)
# Which makes the user, with systemd or without.
set(CPACK_DEBIAN_PACKAGE_DEPENDS
  "systemd | systemd-standalone-sysusers | systemd-sysusers")
# Whom connectors trust unless they name an authority.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "ca-certificates")
set(CPACK_DEBIAN_PACKAGE_PROVIDES "mqtt-broker")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "libsasl2-modules-gssapi-mit, logrotate, mosquitto-clients")

set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/refuse_planted_faults.cmake)
set(CPACK_TROUPE_PLANTED_FAULTS ${TROUPE_PLANTED_FAULTS})
set(CPACK_TROUPE_PROGRAM ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/troupe) # It still has its symbols.
set(CPACK_TROUPE_NM ${CMAKE_NM})

# The package troupe-sm has the same files, and its own OpenSSL.
if(TROUPE_OPENSSL_DIR)
  set(CPACK_PACKAGE_NAME troupe-sm)
  string(APPEND CPACK_PACKAGE_DESCRIPTION_SUMMARY ", with SM2, SM3 and SM4 in TLS")
  string(APPEND CPACK_PACKAGE_DESCRIPTION "

This variant has a private copy of OpenSSL 4, which Debian's security updates
do not cover.")
  string(APPEND CPACK_DEBIAN_PACKAGE_PROVIDES ", troupe")
  set(CPACK_DEBIAN_PACKAGE_CONFLICTS troupe)
  set(CPACK_DEBIAN_PACKAGE_REPLACES troupe)
  install(FILES ${TROUPE_PRIVATE_LIBRARIES} DESTINATION lib/troupe)
  # CPack strips only what this project has built.
  install(CODE "
    file(GLOB copies \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/troupe/lib*.so.4\")
    execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded \${copies}
      COMMAND_ERROR_IS_FATAL ANY)")
  install(FILES copyright DESTINATION share/doc/troupe-sm)
endif()

# Manual pages and completions are what the program prints of itself. With
# SOURCE_DATE_EPOCH the same source makes the same package.
find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)
string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
install(CODE "
  set(program \"$<TARGET_FILE:troupe>\")
  set(package \"${CPACK_PACKAGE_NAME}\")
  set(python \"${Python3_EXECUTABLE}\")
  set(version \"${PROJECT_VERSION}\")
  set(contact \"${CPACK_PACKAGE_CONTACT}\")
  set(date \"${date}\")")
install(SCRIPT describe.cmake)

# The copies have Debian's permissions. CPack's strict ones would make `triggers` executable.
set(control ${CMAKE_CURRENT_BINARY_DIR}/debian)
set(readable OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
foreach(name conffiles triggers postinst prerm postrm)
  set(permissions ${readable})
  if(name MATCHES "^(pre|post)")
    list(APPEND permissions OWNER_EXECUTE GROUP_EXECUTE WORLD_EXECUTE)
  endif()
  configure_file(debian/${name} ${control}/${name} COPYONLY FILE_PERMISSIONS ${permissions})
  list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${control}/${name})
endforeach()
include(CPack)
