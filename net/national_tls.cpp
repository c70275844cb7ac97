#include "net/national_tls.hpp"

#include "net/tls_context.hpp"
#include "net/tls_library.hpp"

#include <openssl/evp.h>

namespace troupe::net {

namespace {

/// OpenSSL applies the list of signature algorithms to the handshake only, and
/// would accept an SM2 key that an RSA authority has certified.
int verify_sm2_chain(X509_STORE_CTX* check, void*) {
  if (X509_verify_cert(check) != 1)
    return 0;
  const auto* chain = X509_STORE_CTX_get0_chain(check);
  for (int depth = 0; depth < sk_X509_num(chain); ++depth)
    if (!has_sm2_key(sk_X509_value(chain, depth))) {
      X509_STORE_CTX_set_error_depth(check, depth);
      X509_STORE_CTX_set_error(check,
                               X509_V_ERR_UNSUPPORTED_SIGNATURE_ALGORITHM);
      X509_STORE_CTX_get_verify_cb(check)(0, check); // notes the reason
      return 0;
    }
  return 1;
}

} // namespace

void allow_only_national_algorithms(SSL_CTX* context) {
  if (!has_national_tls())
    throw tls_error("national = true cannot be used, because "
                    + std::string{national_tls_remedy});
  if (SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1
      || SSL_CTX_set_ciphersuites(context, "TLS_SM4_GCM_SM3:TLS_SM4_CCM_SM3")
           != 1
      || SSL_CTX_set1_groups_list(context, "curveSM2") != 1
      || SSL_CTX_set1_sigalgs_list(context, "sm2sig_sm3") != 1
      || SSL_CTX_set1_client_sigalgs_list(context, "sm2sig_sm3") != 1)
    throw tls_error("national = true cannot be used, because OpenSSL was built "
                    "without SM2, SM3 or SM4: "
                    + openssl_error());
  SSL_CTX_set_cert_verify_callback(context, verify_sm2_chain, nullptr);
}

bool has_sm2_key(const X509* certificate) {
  const auto* key = X509_get0_pubkey(certificate);
  return key != nullptr && EVP_PKEY_is_a(key, "SM2") == 1;
}

} // namespace troupe::net
