#pragma once
// Owners of OpenSSL's objects, and its errors as text.

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <string_view>

namespace troupe::net {

template <auto Free>
struct openssl_free {
  template <class T>
  void operator()(T* x) const noexcept {
    Free(x);
  }
};

using ssl_ctx_ptr = std::unique_ptr<SSL_CTX, openssl_free<SSL_CTX_free>>;
using x509_ptr = std::unique_ptr<X509, openssl_free<X509_free>>;
using key_ptr = std::unique_ptr<EVP_PKEY, openssl_free<EVP_PKEY_free>>;
using bio_ptr = std::unique_ptr<BIO, openssl_free<BIO_free_all>>;
using chain_check_ptr =
  std::unique_ptr<X509_STORE_CTX, openssl_free<X509_STORE_CTX_free>>;

/// The newest error of this thread, and forgets all; never empty.
inline std::string openssl_error() {
  const auto code = ERR_peek_last_error();
  ERR_clear_error();
  const auto* text = ERR_reason_error_string(code);
  return text != nullptr ? text : "unknown error";
}

inline std::string_view bytes_in(const ASN1_STRING& value) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(&value)),
          static_cast<std::size_t>(ASN1_STRING_length(&value))};
}

/// Empty if the value is no text.
inline std::string utf8_in(const ASN1_STRING& value) {
  unsigned char* bytes = nullptr;
  const auto size = ASN1_STRING_to_UTF8(&bytes, &value);
  std::string text;
  if (size > 0)
    text.assign(reinterpret_cast<char*>(bytes), static_cast<std::size_t>(size));
  OPENSSL_free(bytes);
  return text;
}

/// Returns what has been written to a memory BIO.
inline std::string written_to(BIO* memory) {
  char* at = nullptr;
  const auto size = BIO_get_mem_data(memory, &at);
  return {at, static_cast<std::size_t>(size)};
}

/// A name as RFC 2253 writes it.
inline std::string print_name(const X509_NAME& name) {
  const bio_ptr to{BIO_new(BIO_s_mem())};
  X509_NAME_print_ex(to.get(), &name, 0,
                     XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
  return written_to(to.get());
}

/// Whose certificate it is.
inline std::string subject_of(const X509& x) {
  return print_name(*X509_get_subject_name(&x));
}

} // namespace troupe::net
