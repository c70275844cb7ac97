troupe_library(backends DEPENDS troupe::auth troupe::drivers)
troupe_batch(troupe_backends definition.cpp request_template.cpp acl_rules.cpp
  login_fields.cpp http_request_template.cpp http_backend.cpp)
troupe_batch(troupe_backends runtime.cpp thread_group.cpp keyed_hash.cpp worker_pool.cpp
  answer_cache.cpp pooled_link.cpp jwt_key.cpp jwt_token.cpp jwks.cpp jwt_link.cpp)
