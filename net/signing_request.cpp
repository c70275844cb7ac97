#include "net/signing_request.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "net/certificate_signing.hpp"
#include "net/national_tls.hpp"
#include "net/pem_files.hpp"

#include <boost/scope_exit.hpp>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <locale>
#include <set>
#include <vector>

namespace troupe::net {

namespace {
namespace renewal_checks {

/// That of RSA with 2,048 bits.
constexpr int security_bits_min = 112;
/// The CA's clock may be this far ahead.
constexpr std::int64_t clock_lead_max_ms = 60'000;

base::error invalid(std::string message) {
  ERR_clear_error();
  return {base::error_kind::invalid, std::move(message)};
}

/// A type, such as `OU`, and a value. A CA may change the case of a name.
using name_set = std::set<std::pair<std::string, std::string>>;
constexpr const char* alternative_name = "subjectAltName";

/// The text recognizes a name that the CA has spelled differently. Only DER
/// tells apart those that OpenSSL prints in part or not at all.
void add_alternative_name(name_set& names, GENERAL_NAME* name) {
  const bio_ptr output{BIO_new(BIO_s_mem())};
  GENERAL_NAME_print(output.get(), name);
  const auto text = base::lower_case(written_to(output.get()));
  const bool is_text =
    name->type == GEN_DNS || name->type == GEN_EMAIL || name->type == GEN_URI;
  if (is_text || !text.ends_with("<unsupported>"))
    names.emplace(alternative_name, text);
  if (is_text)
    return;
  unsigned char* der = nullptr;
  const int size = i2d_GENERAL_NAME(name, &der);
  names.emplace(alternative_name, std::string(der, der + std::max(size, 0)));
  OPENSSL_free(der);
}

name_set names_in(const X509_NAME* subject,
                  const STACK_OF(X509_EXTENSION) * extensions) {
  name_set names;
  for (int i = 0; i < X509_NAME_entry_count(subject); ++i) {
    const auto* entry = X509_NAME_get_entry(subject, i);
    names.emplace(OBJ_nid2sn(OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry))),
                  base::lower_case(utf8_in(*X509_NAME_ENTRY_get_data(entry))));
  }
  int position = -1;
  do { // A request can repeat the extension.
    auto* others = static_cast<GENERAL_NAMES*>(
      X509V3_get_d2i(extensions, NID_subject_alt_name, nullptr, &position));
    for (int i = 0; i < sk_GENERAL_NAME_num(others); ++i)
      add_alternative_name(names, sk_GENERAL_NAME_value(others, i));
    GENERAL_NAMES_free(others);
  } while (position >= 0);
  return names;
}

name_set names_in(const X509* certificate) {
  return names_in(X509_get_subject_name(certificate),
                  X509_get0_extensions(certificate));
}

name_set names_in(X509_REQ* csr) {
  auto* extensions = X509_REQ_get_extensions(csr);
  auto names = names_in(X509_REQ_get_subject_name(csr), extensions);
  sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
  // Some CAs repeat the requested common name as a DNS name.
  for (const auto& one : name_set{names})
    if (one.first == SN_commonName)
      names.emplace(alternative_name, "dns:" + one.second);
  return names;
}

/// @param subject  may be null.
std::string values_in(const X509_NAME* subject, int type) {
  std::string values;
  for (int i = 0; i < X509_NAME_entry_count(subject); ++i)
    if (const auto* entry = X509_NAME_get_entry(subject, i);
        OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) == type)
      values.append(values.empty() ? "" : ",")
        .append(utf8_in(*X509_NAME_ENTRY_get_data(entry)));
  return values;
}

/// Verifies the chain as a handshake would. @returns empty if it passes.
std::string why_refused(const tls_context& listener,
                        const std::vector<x509_ptr>& chain,
                        std::int64_t at_ms) {
  STACK_OF(X509)* sent = sk_X509_new_null();
  BOOST_SCOPE_EXIT_ALL(sent) { sk_X509_free(sent); };
  for (const auto& one : chain) {
    if (listener.settings().national && !has_sm2_key(one.get()))
      return "a key is not an SM2 key";
    sk_X509_push(sent, one.get());
  }
  const chain_check_ptr check{X509_STORE_CTX_new()};
  if (!check
      || X509_STORE_CTX_init(check.get(),
                             SSL_CTX_get_cert_store(listener.native()),
                             chain.front().get(), sent)
           != 1)
    return openssl_error();
  auto* rules = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set_purpose(rules, X509_PURPOSE_SSL_CLIENT);
  X509_VERIFY_PARAM_set_depth(rules, listener.settings().depth);
  X509_VERIFY_PARAM_set_auth_level(
    rules, SSL_CTX_get_security_level(listener.native()));
  X509_VERIFY_PARAM_set_time(rules, at_ms / 1'000);
  if (X509_verify_cert(check.get()) == 1)
    return {};
  return X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
}

} // namespace renewal_checks
} // namespace

base::result<signing_request>
signing_request::read(const std::string& text,
                      const peer_certificate& current) {
  using renewal_checks::invalid;
  signing_request made;
  made.csr_.reset(
    PEM_read_bio_X509_REQ(bio_of(text).get(), nullptr, no_password, nullptr));
  if (!made.csr_)
    return invalid("certificateSigningRequest is no PKCS #10 request in PEM "
                   "form; one begins with -----BEGIN CERTIFICATE REQUEST-----");
  if (made.key() == nullptr || !is_signed_by(made.csr_.get(), made.key()))
    return invalid("the signing request is not signed with its own key");
  if (EVP_PKEY_get_security_bits(made.key())
      < renewal_checks::security_bits_min)
    return invalid("the key of the signing request is too weak; use P-256, SM2 "
                   "or RSA with at least 2048 bits");
  made.common_name_ = current.common_name;
  if (const auto der = base::from_base64(current.encoded, base::base64::padded);
      der && !der->empty())
    made.current_.reset(d2i_X509_bio(bio_of(*der).get(), nullptr));
  ERR_clear_error();
  return {std::move(made)};
}

std::string signing_request::pem() const {
  const bio_ptr text{BIO_new(BIO_s_mem())};
  PEM_write_bio_X509_REQ(text.get(), csr_.get());
  return written_to(text.get());
}

std::string signing_request::organization() const {
  return renewal_checks::values_in(subject(), NID_organizationName);
}

std::string signing_request::organizational_unit() const {
  return renewal_checks::values_in(subject(), NID_organizationalUnitName);
}

std::string signing_request::why_other_identity(X509* issued) const {
  using renewal_checks::names_in;
  const auto* issued_key = X509_get0_pubkey(issued);
  if (issued_key == nullptr || EVP_PKEY_eq(issued_key, key()) != 1)
    return "the CA's certificate has another key than the request";
  if (common_name_of(*issued) != common_name_)
    return "the CA's certificate has another common name than the device";
  if (X509_check_ca(issued) != 0)
    return "the CA's certificate would make the device a CA";
  // The CA may add names of its own choice, but none of the client's.
  auto own = current_ ? names_in(current_.get()) : renewal_checks::name_set{};
  const auto name = base::lower_case(common_name_);
  own.emplace(SN_commonName, name);
  own.emplace(renewal_checks::alternative_name, "dns:" + name);
  const auto asked = names_in(csr_.get());
  for (const auto& one : names_in(issued))
    if (asked.contains(one) && !own.contains(one))
      return "the CA's certificate has the request's " + one.first
             + ", which the device's current certificate lacks";
  return {};
}

base::result<issued_certificate>
signing_request::check_answer(const std::string& text,
                              const tls_context* listener,
                              std::int64_t now_ms) const {
  using renewal_checks::invalid;
  const auto input = bio_of(text);
  const bio_ptr output{BIO_new(BIO_s_mem())};
  std::vector<x509_ptr> chain;
  while (x509_ptr next{
    PEM_read_bio_X509(input.get(), nullptr, no_password, nullptr)}) {
    PEM_write_bio_X509(output.get(), next.get());
    chain.push_back(std::move(next));
  }
  if (chain.empty())
    return invalid("the CA's answer has no certificate in PEM form");
  auto* issued = chain.front().get();
  if (auto why = why_other_identity(issued); !why.empty())
    return invalid(std::move(why));
  auto facts = facts_of_certificate(*issued);
  const auto from_ms = unix_ms_of(X509_get0_notBefore(issued));
  if (from_ms > now_ms + renewal_checks::clock_lead_max_ms
      || facts.expires_at_ms <= now_ms)
    return invalid("the CA's certificate is not valid at the broker's time");
  if (listener != nullptr)
    if (const auto why = renewal_checks::why_refused(*listener, chain,
                                                     std::max(from_ms, now_ms));
        !why.empty())
      return invalid("the listener would refuse the CA's certificate: " + why);
  ERR_clear_error();
  const auto is_dropped = [&](int type) {
    using renewal_checks::values_in;
    return !values_in(subject(), type).empty()
           && values_in(X509_get_subject_name(issued), type).empty();
  };
  return issued_certificate{written_to(output.get()), std::move(facts),
                            is_dropped(NID_organizationName)
                              || is_dropped(NID_organizationalUnitName)};
}

} // namespace troupe::net
