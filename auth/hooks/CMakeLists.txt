# hook_table.cpp belongs to troupe::auth, so that reactors need no gRPC client.
troupe_library(hooks DEPENDS troupe::backends)
troupe_hot_batch(troupe_hooks hook_worker.cpp hook_mailbox.cpp call_queue.cpp hook_encode.cpp
  hook_decode.cpp hook_connection.cpp hook_definition.cpp hook_access.cpp hook_runtime.cpp
  hook_pool.cpp hook_dialer.cpp retry_policy.cpp instance_health.cpp)
