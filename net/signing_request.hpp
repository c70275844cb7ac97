#pragma once
// A client's request for a new certificate, and the check of the CA's answer.

#include "base/result.hpp"
#include "net/certificate_facts.hpp"
#include "net/openssl.hpp"
#include "net/transport.hpp"

#include <string>
#include <utility>

namespace troupe::net {

class tls_context;

struct issued_certificate {
  std::string pem{}; ///< the certificate, followed by its issuers'
  certificate_facts facts{};
  bool drops_unit = false; ///< The current certificate's O or OU is missing.
};

/// Takes only the key from a PKCS #10 request. The identity is that of the
/// certificate which the client has now. For one thread.
class signing_request {
public:
  /// Checks the form, the signature and the strength of the key.
  /// @param current  has `encoded`, unless a load balancer has ended TLS.
  static base::result<signing_request> read(const std::string& text,
                                            const peer_certificate& current);

  /// The request in PEM form, without any text around it.
  std::string pem() const;
  EVP_PKEY* key() const { return X509_REQ_get0_pubkey(csr_.get()); }
  const std::string& common_name() const noexcept { return common_name_; }
  /// Null if only the common name is known.
  const X509_NAME* subject() const {
    return current_ ? X509_get_subject_name(current_.get()) : nullptr;
  }

  /// The O and the OU of that subject. Several values are joined with commas.
  std::string organization() const;
  std::string organizational_unit() const;

  /// Fails unless the first certificate has this key and common name, is no CA,
  /// has no further name of the request, and passes the listener's handshake.
  /// @param listener  null if a load balancer verifies the certificates.
  base::result<issued_certificate> check_answer(const std::string& text,
                                                const tls_context* listener,
                                                std::int64_t now_ms) const;

private:
  signing_request() = default;
  std::string why_other_identity(X509* issued) const;

  std::unique_ptr<X509_REQ, openssl_free<X509_REQ_free>> csr_;
  x509_ptr current_;
  std::string common_name_;
};

} // namespace troupe::net
