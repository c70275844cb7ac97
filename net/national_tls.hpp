#pragma once
// TLS 1.3 with the Chinese national algorithms SM2, SM3 and SM4 (RFC 8998).

#include "net/openssl.hpp"

namespace troupe::net {

/// Restricts a server's context to RFC 8998. Every certificate in a client's
/// chain must then have an SM2 key, and so every signature in it is SM2.
/// @throws tls_error  if the library lacks these algorithms.
void allow_only_national_algorithms(SSL_CTX* context);

bool has_sm2_key(const X509* certificate);

} // namespace troupe::net
