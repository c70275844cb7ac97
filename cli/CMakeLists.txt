find_library(YAML_LIBRARY yaml REQUIRED)
find_package(ZLIB REQUIRED)

troupe_library(cli DEPENDS troupe::admin ${YAML_LIBRARY} ZLIB::ZLIB)
troupe_batch(troupe_cli config_commands.cpp import/erlang_terms.cpp completion.cpp
  serve.cpp data_check.cpp data_commands.cpp log_check.cpp outbox_check.cpp
  data_export.cpp data_salvage.cpp message_search.cpp
  shard_check.cpp encryption_commands.cpp)
troupe_cold_batch(troupe_cli import/hocon.cpp import/mosquitto_conf.cpp manual.cpp
  import/emqx_values.cpp import/emqx_import.cpp import/emqx_listeners.cpp import/emqx_clients.cpp
  import/emqx_authentication.cpp import/emqx_authorization.cpp import/emqx_rules.cpp
  import/emqx_definitions.cpp import/emqx_backends.cpp import/emqx4_conf.cpp
  import/emqx_exhooks.cpp import/emqx_oauth2.cpp
  import/emqx4_listeners.cpp import/emqx4_backends.cpp import/emqx4_data.cpp
  import/emqx4_access.cpp import/emqx4_web_hooks.cpp import/emqx4_import.cpp)
troupe_cold_batch(troupe_cli import/env_file.cpp import/compose_file.cpp
  import/emqx_environment.cpp import/emqx_variables.cpp import/emqx_bridges.cpp
  import/emqx_bans.cpp import/emqx4_export.cpp import/emqx4_users.cpp
  import/emqx4_resources.cpp import/emqx4_rule_engine.cpp import/emqx_schemas.cpp
  import/tar_reader.cpp import/mnesia_backup.cpp import/emqx_archive.cpp
  import/emqx_tables.cpp import/embedded_files.cpp import/emqx_s3.cpp
  import/emqx_acl_tables.cpp import/emqx_namespaces.cpp import/mosquitto_dynsec.cpp
  import/import_accounts.cpp import/import_draft.cpp import/import_rule.cpp
  import/import_files.cpp import/mosquitto_import.cpp import/mosquitto_listeners.cpp
  import/mosquitto_access.cpp import/mosquitto_rules.cpp ca_files.cpp
  setup/node_argument.cpp setup/cluster_plan.cpp setup/new_folders.cpp
  setup/setup_directory.cpp
  import/emqx_sso.cpp
  import/emqx_deliveries.cpp import/emqx_rewrites.cpp import/emqx_effects.cpp)

set(version ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
list(JOIN TROUPE_PARTS " " parts)
list(JOIN TROUPE_PARTS_OFF " " parts_off)
add_custom_target(troupe_version_text BYPRODUCTS ${version}
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${version} -DSOURCE_DIR=${PROJECT_SOURCE_DIR}
    -DVERSION=${PROJECT_VERSION} -DPARTS=${parts} -DPARTS_OFF=${parts_off}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/version.cmake
  COMMENT "Reading the commit" VERBATIM)

# The main function and the sources that use CLI11. A test links them too.
add_library(troupe_main OBJECT ${version})
target_link_libraries(troupe_main PUBLIC troupe::cli)
troupe_cold_batch(troupe_main command_tree.cpp ctl_client.cpp import/import_commands.cpp
  certs_commands.cpp main.cpp self_description.cpp setup/setup_commands.cpp
  passwd_commands.cpp)

# The linker keeps the first copy of an inline function, so the fully optimized
# objects come first.
get_property(hot_objects GLOBAL PROPERTY TROUPE_HOT_OBJECTS)
add_executable(troupe ${hot_objects})
target_link_libraries(troupe PRIVATE troupe_main)
# Private libraries have the same relative place before and after installation.
set_target_properties(troupe PROPERTIES
  BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "$ORIGIN/../lib/troupe")
