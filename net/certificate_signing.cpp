#include "net/certificate_signing.hpp"

#include <openssl/evp.h>

#include <string_view>

namespace troupe::net {

namespace {

using signature_context =
  std::unique_ptr<EVP_MD_CTX, openssl_free<EVP_MD_CTX_free>>;

constexpr std::string_view sm2_identifier = "1234567812345678";

/// @param Begin  EVP_DigestSignInit or EVP_DigestVerifyInit.
/// @returns null if the key cannot be used.
template <auto Begin>
signature_context begin_signature(EVP_PKEY* key) {
  const bool is_sm2 = EVP_PKEY_is_a(key, "SM2") == 1;
  signature_context context{EVP_MD_CTX_new()};
  EVP_PKEY_CTX* parameters = nullptr;
  if (!context
      || Begin(context.get(), &parameters, is_sm2 ? EVP_sm3() : EVP_sha256(),
               nullptr, key)
           != 1
      || (is_sm2
          && EVP_PKEY_CTX_set1_id(parameters, sm2_identifier.data(),
                                  static_cast<int>(sm2_identifier.size()))
               != 1))
    return nullptr;
  return context;
}

/// OpenSSL 3.0 cannot verify a revocation list with an identifier, so the
/// signed part is encoded and verified here.
template <auto Encode, class Signed>
bool verify_signed_part(Signed* object, const ASN1_BIT_STRING* signature,
                        EVP_PKEY* key) {
  const auto context = begin_signature<EVP_DigestVerifyInit>(key);
  unsigned char* bytes = nullptr;
  const auto size = Encode(object, &bytes);
  const bool valid =
    context && size > 0
    && EVP_DigestVerify(context.get(), ASN1_STRING_get0_data(signature),
                        static_cast<std::size_t>(ASN1_STRING_length(signature)),
                        bytes, static_cast<std::size_t>(size))
         == 1;
  OPENSSL_free(bytes);
  return valid;
}

} // namespace

bool sign_certificate(X509* certificate, EVP_PKEY* key) {
  const auto context = begin_signature<EVP_DigestSignInit>(key);
  return context && X509_sign_ctx(certificate, context.get()) > 0;
}

bool sign_revocation_list(X509_CRL* list, EVP_PKEY* key) {
  const auto context = begin_signature<EVP_DigestSignInit>(key);
  return context && X509_CRL_sign_ctx(list, context.get()) > 0;
}

bool is_signed_by(X509* certificate, EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "SM2") != 1)
    return X509_verify(certificate, key) == 1;
  const ASN1_BIT_STRING* signature = nullptr;
  X509_get0_signature(&signature, nullptr, certificate);
  return verify_signed_part<i2d_re_X509_tbs>(certificate, signature, key);
}

bool is_signed_by(X509_CRL* list, EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "SM2") != 1)
    return X509_CRL_verify(list, key) == 1;
  const ASN1_BIT_STRING* signature = nullptr;
  X509_CRL_get0_signature(list, &signature, nullptr);
  return verify_signed_part<i2d_re_X509_CRL_tbs>(list, signature, key);
}

bool is_signed_by(X509_REQ* csr, EVP_PKEY* key) {
  if (X509_REQ_verify(csr, key) == 1)
    return true;
  const ASN1_BIT_STRING* signature = nullptr;
  X509_REQ_get0_signature(csr, &signature, nullptr);
  return EVP_PKEY_is_a(key, "SM2") == 1
         && verify_signed_part<i2d_re_X509_REQ_tbs>(csr, signature, key);
}

} // namespace troupe::net
