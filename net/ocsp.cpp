#include "net/ocsp.hpp"

#include "net/pem_files.hpp"
#include "net/tls_context.hpp"

#include <openssl/ocsp.h>
#include <openssl/x509v3.h>

#include <ctime>

namespace troupe::net {

namespace {

using request_ptr =
  std::unique_ptr<OCSP_REQUEST, openssl_free<OCSP_REQUEST_free>>;
using response_ptr =
  std::unique_ptr<OCSP_RESPONSE, openssl_free<OCSP_RESPONSE_free>>;
using basic_ptr =
  std::unique_ptr<OCSP_BASICRESP, openssl_free<OCSP_BASICRESP_free>>;
using id_ptr = std::unique_ptr<OCSP_CERTID, openssl_free<OCSP_CERTID_free>>;
using store_ptr = std::unique_ptr<X509_STORE, openssl_free<X509_STORE_free>>;

/// Clocks that differ so much are no trouble.
constexpr long skew_seconds = 300;

/// SHA-1 names the issuer here and protects nothing: every responder knows it.
id_ptr id_of(const X509* certificate, const X509* issuer) {
  return id_ptr{OCSP_cert_to_id(nullptr, certificate, issuer)};
}

/// What `basic` says of `certificate`. A responder may name it by another hash
/// than it was asked with (RFC 6960, 4.1.1; RFC 5019 has SHA-1 alone), so each
/// answer is compared by the hash that it has itself.
/// @returns null: nothing.
OCSP_SINGLERESP* answer_about(OCSP_BASICRESP* basic, const X509* certificate,
                              const X509* issuer) {
  for (int i = 0; i < OCSP_resp_count(basic); ++i) {
    auto* one = OCSP_resp_get0(basic, i);
    const auto* named = OCSP_SINGLERESP_get0_id(one);
    ASN1_OBJECT* hash = nullptr;
    // It changes nothing, though it does not say so.
    if (OCSP_id_get0_info(nullptr, &hash, nullptr, nullptr,
                          const_cast<OCSP_CERTID*>(named))
        != 1)
      continue;
    const auto* algorithm = EVP_get_digestbyobj(hash);
    if (algorithm == nullptr)
      continue;
    const id_ptr ours{OCSP_cert_to_id(algorithm, certificate, issuer)};
    if (ours && OCSP_id_cmp(ours.get(), named) == 0)
      return one;
  }
  return nullptr;
}

[[noreturn]] void refuse(const std::string& what) { throw tls_error(what); }

} // namespace

std::vector<std::uint8_t> ocsp_request(const X509* certificate,
                                       const X509* issuer) {
  const request_ptr made{OCSP_REQUEST_new()};
  auto id = id_of(certificate, issuer);
  if (!made || !id || OCSP_request_add0_id(made.get(), id.get()) == nullptr)
    refuse("an OCSP request cannot be created: " + openssl_error());
  static_cast<void>(id.release()); // the request's now
  unsigned char* at = nullptr;
  const auto size = i2d_OCSP_REQUEST(made.get(), &at);
  if (size <= 0)
    refuse("an OCSP request cannot be created: " + openssl_error());
  std::vector<std::uint8_t> bytes{at, at + size};
  OPENSSL_free(at);
  return bytes;
}

ocsp_validity check_ocsp_response(std::span<const std::uint8_t> response,
                                  const X509* certificate, X509* issuer) {
  const auto* at = response.data();
  const response_ptr parsed{
    d2i_OCSP_RESPONSE(nullptr, &at, static_cast<long>(response.size()))};
  if (!parsed) {
    ERR_clear_error();
    refuse("is not an OCSP response in DER form");
  }
  if (const auto status = OCSP_response_status(parsed.get());
      status != OCSP_RESPONSE_STATUS_SUCCESSFUL)
    refuse(std::string{"the responder refuses: "}
           + OCSP_response_status_str(status));
  const basic_ptr basic{OCSP_response_get1_basic(parsed.get())};
  const store_ptr trusted{X509_STORE_new()};
  if (!basic || !trusted
      || X509_STORE_add_cert(trusted.get(), issuer) != 1
      // The issuer need not be a root.
      || X509_STORE_set_flags(trusted.get(), X509_V_FLAG_PARTIAL_CHAIN) != 1)
    refuse("the OCSP response cannot be read: " + openssl_error());
  const std::unique_ptr<stack_st_X509, void (*)(stack_st_X509*)> known{
    sk_X509_new_null(), [](stack_st_X509* all) { sk_X509_free(all); }};
  if (!known || sk_X509_push(known.get(), issuer) == 0)
    throw std::bad_alloc{};
  if (OCSP_basic_verify(basic.get(), known.get(), trusted.get(), 0) != 1)
    refuse("the OCSP response is signed neither by the issuer of the "
           "certificate nor by its delegated responder: "
           + openssl_error());
  auto* answer = answer_about(basic.get(), certificate, issuer);
  if (answer == nullptr)
    refuse("the OCSP response is about another certificate");
  ASN1_GENERALIZEDTIME* from = nullptr;
  ASN1_GENERALIZEDTIME* to = nullptr;
  const int status =
    OCSP_single_get0_status(answer, nullptr, nullptr, &from, &to);
  if (status != V_OCSP_CERTSTATUS_GOOD)
    refuse(std::string{"the OCSP response says that the certificate is "}
           + OCSP_cert_status_str(status));
  if (OCSP_check_validity(from, to, skew_seconds, -1) != 1)
    refuse("the OCSP response has expired or is not valid yet: "
           + openssl_error());
  return {time_of(to).value_or(std::chrono::system_clock::now()
                               + std::chrono::hours{24})};
}

} // namespace troupe::net
