troupe_library(net SOURCES asio.cpp beast.cpp json.cpp
  DEPENDS troupe::protocol troupe::base OpenSSL::SSL Threads::Threads)
troupe_batch(troupe_net descriptor_channel.cpp pem_files.cpp certificate_authority.cpp
  proxy_protocol.cpp psk_file.cpp record_buffers.cpp tcp.cpp timing_wheel.cpp
  tls_stream.cpp unix_socket.cpp websocket_deflate.cpp ocsp.cpp reactor.cpp
  websocket_frames.cpp websocket_stream.cpp input_age.cpp)
troupe_batch(troupe_net ticket_keys.cpp tls_context.cpp websocket_handshake.cpp
  certificate_signing.cpp national_tls.cpp tls_library.cpp)

add_subdirectory(drivers)
