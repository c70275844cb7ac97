#include "net/tls_library.hpp"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <cstdlib>

namespace troupe::net {

namespace {

#ifdef TROUPE_PRIVATE_OPENSSL
constexpr bool is_private_library = true;
#else
constexpr bool is_private_library = false;
#endif

} // namespace

void prepare_tls_library() {
  if (is_private_library)
    OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
}

std::string tls_library_version() {
  // The portable archive has its own copy too.
  const bool is_copy =
    is_private_library || std::getenv("TROUPE_LAUNCHER") != nullptr;
  return std::string{"OpenSSL "} + OpenSSL_version(OPENSSL_VERSION_STRING)
         + (is_copy ? ", private" : ", of the system");
}

bool has_national_tls() noexcept { return OPENSSL_version_major() >= 4; }

const char* system_ca_file() noexcept {
  if (const auto* file = std::getenv("SSL_CERT_FILE"))
    return file;
  if constexpr (is_private_library)
    return "/etc/ssl/certs/ca-certificates.crt";
  else
    return X509_get_default_cert_file();
}

void trust_system_authorities(SSL_CTX* context) {
  if constexpr (is_private_library) {
    // This variable also replaces the path of the system's library.
    const auto* directory = std::getenv("SSL_CERT_DIR");
    SSL_CTX_load_verify_file(context, system_ca_file());
    SSL_CTX_load_verify_dir(context, directory != nullptr ? directory
                                                          : "/etc/ssl/certs");
  } else {
    SSL_CTX_set_default_verify_paths(context);
  }
  ERR_clear_error();
}

} // namespace troupe::net
