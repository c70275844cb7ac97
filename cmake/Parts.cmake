# The parts of the program that can be switched off. Every part is built unless
# its option is OFF, and a missing dependency is an error.

set(TROUPE_PARTS)     # for `troupe --version`
set(TROUPE_PARTS_OFF)

# troupe_part(<NAME> <name in troupe --version> <description>)
#   Declares the option TROUPE_<NAME>.
macro(troupe_part name label description)
  option(TROUPE_${name} "Build ${description}" ON)
  if(TROUPE_${name})
    list(APPEND TROUPE_PARTS ${label})
  else()
    list(APPEND TROUPE_PARTS_OFF ${label})
  endif()
endmacro()

troupe_part(RAFT cluster "cluster support, on etcd's Raft core")
troupe_part(DASHBOARD dashboard "the dashboard")
troupe_part(JQ jq "the rule function jq")
troupe_part(PROTOBUF protobuf "schemas of the type protobuf")
troupe_part(CURL http "the connectors and back ends that use HTTP")
troupe_part(KAFKA kafka "the Kafka connector")
troupe_part(POSTGRESQL postgresql "the PostgreSQL connector and back ends")
troupe_part(MYSQL mysql "the MySQL connector and back ends")
troupe_part(REDIS redis "the Redis connector and back ends")
troupe_part(RABBITMQ rabbitmq "the RabbitMQ connector")
troupe_part(LDAP ldap "the LDAP back ends and dashboard logins")

# troupe_require(<NAME> <variable> <Debian package, or name and version of a tool>)
#   Stops with an error if the search that set <variable> found nothing.
function(troupe_require name variable)
  string(JOIN " " needed ${ARGN})
  if(ARGC EQUAL 3)
    set(needed "the Debian package ${needed}")
  endif()
  if(NOT ${variable})
    message(FATAL_ERROR "The part TROUPE_${name} needs ${needed}, which was not found. "
      "Install it, or switch the part off: give "
      "-DTROUPE_${name}=OFF to CMake, or to ./dev in TROUPE_CMAKE_OPTIONS.")
  endif()
endfunction()

find_package(PkgConfig REQUIRED)

# troupe_link_part(<target> <NAME> <pkg-config module> <Debian package>)
#   Links the client library of the part TROUPE_<NAME>, and defines
#   TROUPE_WITH_<NAME> for the sources of the target.
function(troupe_link_part target name module package)
  pkg_check_modules(${name} QUIET IMPORTED_TARGET GLOBAL ${module})
  troupe_require(${name} ${name}_FOUND ${package})
  target_link_libraries(${target} PRIVATE ${${name}_LINK_LIBRARIES})
  target_include_directories(${target} SYSTEM PRIVATE ${${name}_INCLUDE_DIRS})
  target_compile_definitions(${target} PRIVATE TROUPE_WITH_${name})
endfunction()
