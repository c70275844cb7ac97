troupe_test_program(net TIER quick LABELS net DEPENDS troupe::net troupe::test_support)
troupe_suites(net tls_support.cpp proxy_protocol_test.cpp reactor_test.cpp
  record_buffers_test.cpp tcp_test.cpp timing_wheel_test.cpp tls_files_test.cpp
  tls_test.cpp unix_socket_test.cpp websocket_deflate_test.cpp websocket_frames_test.cpp
  websocket_handshake_test.cpp websocket_stream_test.cpp)
