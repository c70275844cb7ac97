#pragma once
// Signatures of certificates and revocation lists, with ECDSA or SM2 keys.
//
// An SM2 signature covers an identifier of the signer. OpenSSL 3.0 uses an
// empty one unless it is told otherwise, and other libraries refuse that. These
// functions use 1234567812345678, as GM/T 0009 and RFC 8998 demand.

#include "net/openssl.hpp"

namespace troupe::net {

/// These return whether they succeeded.
bool sign_certificate(X509* certificate, EVP_PKEY* key);
bool sign_revocation_list(X509_CRL* list, EVP_PKEY* key);

bool is_signed_by(X509* certificate, EVP_PKEY* key);
bool is_signed_by(X509_CRL* list, EVP_PKEY* key);
/// A signing request may also have the empty identifier.
bool is_signed_by(X509_REQ* csr, EVP_PKEY* key);

} // namespace troupe::net
