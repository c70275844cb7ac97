#pragma once
// What differs between the system's OpenSSL and the private OpenSSL 4 of the
// package troupe-sm.

#include <string>
#include <string_view>

struct ssl_ctx_st;

namespace troupe::net {

/// Keeps a private OpenSSL from loading `openssl.cnf` from the path on the
/// machine that built it. Call it once, before any other use of OpenSSL except
/// `keep_record_buffers`.
void prepare_tls_library();

/// The name and version of the library, and whether it is a private copy.
std::string tls_library_version();

/// Whether the library has TLS 1.3 with SM2, SM3 and SM4 (RFC 8998).
bool has_national_tls() noexcept;

/// The end of an error message of a build that lacks RFC 8998.
inline constexpr std::string_view national_tls_remedy =
  "this build's OpenSSL has no TLS with SM2, SM3 and SM4: install the package "
  "troupe-sm";

/// The PEM file with the certificate authorities that the system trusts.
const char* system_ca_file() noexcept;

/// Makes `context` trust the system's certificate authorities. If they cannot
/// be read, it trusts none.
void trust_system_authorities(ssl_ctx_st* context);

} // namespace troupe::net
