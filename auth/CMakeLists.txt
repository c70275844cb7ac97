# These packages have no CMake files.
find_path(ARGON2_INCLUDE_DIR argon2.h REQUIRED)
find_library(ARGON2_LIBRARY argon2 REQUIRED)
find_library(CRYPT_LIBRARY crypt REQUIRED)

troupe_library(auth
  DEPENDS troupe::protocol troupe::base troupe::net ${ARGON2_LIBRARY} ${CRYPT_LIBRARY})
troupe_precompile(troupe_auth library)
target_link_libraries(troupe_auth PRIVATE troupe_re2)
troupe_batch(troupe_auth acl_authorizer.cpp address.cpp address_key.cpp
  authorization_chain.cpp ban_patterns.cpp certificate_authenticator.cpp glob.cpp guard.cpp
  acl_file.cpp ban_file.cpp ban_list.cpp flapping.cpp hash_pool.cpp acl_json.cpp
  scram_keys.cpp forwarded_for.cpp subject_spelling.cpp)
troupe_hot_batch(troupe_auth acl.cpp rule_filter.cpp filter_forest.cpp decision_cache.cpp
  authentication_chain.cpp hooks/hook_table.cpp)
troupe_batch(troupe_auth file_authenticator.cpp password_hash_parse.cpp password_hash.cpp
  placeholders.cpp scram.cpp user_file.cpp user_import.cpp user_import_json.cpp
  verified_cache.cpp client_attributes.cpp lockout_name.cpp user_table.cpp name_regex.cpp
  acl_fields.cpp client_id_authenticator.cpp)
troupe_hot_batch(troupe_auth subject_acl.cpp packed_rules.cpp)
add_subdirectory(backends)
add_subdirectory(hooks)
