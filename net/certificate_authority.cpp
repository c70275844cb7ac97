#include "net/certificate_authority.hpp"

#include "net/certificate_signing.hpp"
#include "net/openssl.hpp"
#include "net/pem_files.hpp"
#include "net/signing_request.hpp"

#include <boost/asio/ip/address.hpp>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>

namespace troupe::net {

namespace {

using crl_ptr = std::unique_ptr<X509_CRL, openssl_free<X509_CRL_free>>;
using integer_ptr =
  std::unique_ptr<ASN1_INTEGER, openssl_free<ASN1_INTEGER_free>>;
using time_ptr = std::unique_ptr<ASN1_TIME, openssl_free<ASN1_TIME_free>>;
using extension_ptr =
  std::unique_ptr<X509_EXTENSION, openssl_free<X509_EXTENSION_free>>;
using revoked_ptr =
  std::unique_ptr<X509_REVOKED, openssl_free<X509_REVOKED_free>>;
using time_point = certificate_authority::time_point;

void demand(bool done, std::string_view what) {
  if (!done)
    throw certificate_error(std::string{what} + ": " + openssl_error());
}

template <class Write>
std::string pem_of(Write write) {
  const bio_ptr to{BIO_new(BIO_s_mem())};
  demand(to && write(to.get()) == 1, "PEM cannot be written");
  return written_to(to.get());
}

std::string pem_of(X509* x) {
  return pem_of([x](BIO* to) { return PEM_write_bio_X509(to, x); });
}

std::string pem_of(EVP_PKEY* x) {
  return pem_of([x](BIO* to) {
    return PEM_write_bio_PKCS8PrivateKey(to, x, nullptr, nullptr, 0, nullptr,
                                         nullptr);
  });
}

key_ptr make_key(key_algorithm algorithm) {
  key_ptr made{algorithm == key_algorithm::sm2
                 ? EVP_PKEY_Q_keygen(nullptr, nullptr, "SM2")
                 : EVP_EC_gen("P-256")};
  demand(made != nullptr, "a key cannot be generated");
  return made;
}

time_ptr asn1(time_point x) {
  time_ptr made{
    ASN1_TIME_set(nullptr, std::chrono::system_clock::to_time_t(x))};
  demand(made != nullptr, "a time cannot be written");
  return made;
}

/// Nobody can guess it, and it is not negative (RFC 5280, 4.1.2.2).
void set_serial(X509* x) {
  std::array<unsigned char, 16> bytes{};
  demand(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1,
         "no random bytes");
  bytes[0] = static_cast<unsigned char>((bytes[0] & 0x3FU) | 0x40U);
  std::unique_ptr<BIGNUM, openssl_free<BN_free>> number{
    BN_bin2bn(bytes.data(), static_cast<int>(bytes.size()), nullptr)};
  demand(number
           && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(x))
                != nullptr,
         "no serial number");
}

void extend(X509* x, X509* issuer, int what, const char* value) {
  X509V3_CTX how;
  X509V3_set_ctx(&how, issuer, x, nullptr, nullptr, 0);
  const extension_ptr made{X509V3_EXT_conf_nid(nullptr, &how, what, value)};
  demand(made && X509_add_ext(x, made.get(), -1) == 1,
         std::string{OBJ_nid2ln(what)} + " = " + value);
}

/// What all certificates have; not signed.
x509_ptr blank(const std::string& name, EVP_PKEY* key,
               const certificate_authority::validity& when) {
  x509_ptr made{X509_new()};
  auto* x = made.get();
  demand(x != nullptr && X509_set_version(x, X509_VERSION_3) == 1
           && X509_set1_notBefore(x, asn1(when.from).get()) == 1
           && X509_set1_notAfter(x, asn1(when.to).get()) == 1
           && X509_set_pubkey(x, key) == 1,
         "a certificate cannot be created");
  set_serial(x);
  const std::unique_ptr<X509_NAME, openssl_free<X509_NAME_free>> subject{
    X509_NAME_new()};
  demand(subject
           && X509_NAME_add_entry_by_NID(
                subject.get(), NID_commonName, MBSTRING_UTF8,
                reinterpret_cast<const unsigned char*>(name.data()),
                static_cast<int>(name.size()), -1, 0)
                == 1
           && X509_set_subject_name(x, subject.get()) == 1,
         '"' + name + "\" cannot be a Common Name (1 to 64 characters)");
  return made;
}

void make_leaf(X509* x, X509* issuer, const char* usage) {
  X509_set_issuer_name(x, X509_get_subject_name(issuer));
  extend(x, issuer, NID_basic_constraints, "critical,CA:FALSE");
  extend(x, issuer, NID_key_usage, "critical,digitalSignature");
  extend(x, issuer, NID_ext_key_usage, usage);
  extend(x, issuer, NID_subject_key_identifier, "hash");
  extend(x, issuer, NID_authority_key_identifier, "keyid");
}

} // namespace

struct certificate_authority::state {
  x509_ptr certificate;
  key_ptr key;
  crl_ptr list;

  key_algorithm algorithm() const {
    return EVP_PKEY_is_a(key.get(), "SM2") == 1 ? key_algorithm::sm2
                                                : key_algorithm::ecdsa_p256;
  }

  certificate_pair issue(const std::string& name, const validity& when,
                         const char* usage, const std::string& names) {
    const auto own_key = make_key(algorithm());
    const auto made = blank(name, own_key.get(), when);
    auto* x = made.get();
    auto* issuer = certificate.get();
    make_leaf(x, issuer, usage);
    if (!names.empty())
      extend(x, issuer, NID_subject_alt_name, names.c_str());
    demand(sign_certificate(x, key.get()), "cannot be signed");
    return {pem_of(x), pem_of(own_key.get())};
  }
};

certificate_authority::certificate_authority(std::unique_ptr<state> its)
  : state_(std::move(its)) {}
certificate_authority::~certificate_authority() = default;
certificate_authority::certificate_authority(certificate_authority&&) noexcept =
  default;
certificate_authority&
certificate_authority::operator=(certificate_authority&&) noexcept = default;

certificate_authority certificate_authority::make(const std::string& name,
                                                  const validity& when,
                                                  key_algorithm keys) {
  auto made = std::make_unique<state>();
  made->key = make_key(keys);
  made->certificate = blank(name, made->key.get(), when);
  auto* x = made->certificate.get();
  X509_set_issuer_name(x, X509_get_subject_name(x));
  extend(x, x, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  extend(x, x, NID_key_usage, "critical,keyCertSign,cRLSign");
  extend(x, x, NID_subject_key_identifier, "hash");
  demand(sign_certificate(x, made->key.get()), "cannot be signed");
  made->list.reset(X509_CRL_new());
  demand(made->list != nullptr, "no list of revoked certificates");
  return certificate_authority{std::move(made)};
}

certificate_authority certificate_authority::read(const certificate_pair& own,
                                                  const std::string& revoked) {
  auto made = std::make_unique<state>();
  made->certificate.reset(PEM_read_bio_X509(bio_of(own.certificate).get(),
                                            nullptr, nullptr, nullptr));
  demand(made->certificate != nullptr, "its certificate is not in PEM form");
  made->key.reset(
    PEM_read_bio_PrivateKey(bio_of(own.key).get(), nullptr, nullptr, nullptr));
  demand(made->key != nullptr, "its key is not in PEM form");
  demand(X509_check_private_key(made->certificate.get(), made->key.get()) == 1,
         "its key belongs to another certificate");
  made->list.reset(
    PEM_read_bio_X509_CRL(bio_of(revoked).get(), nullptr, nullptr, nullptr));
  demand(made->list && is_signed_by(made->list.get(), made->key.get()),
         "its revocation list is not in PEM form, or belongs to another CA");
  return certificate_authority{std::move(made)};
}

certificate_pair
certificate_authority::issue_server(const std::vector<std::string>& names,
                                    const validity& when) {
  std::string all;
  for (const auto& one : names) {
    if (!is_server_name(one))
      throw certificate_error('"' + one
                              + "\" is neither a host name nor an address");
    boost::system::error_code error;
    const auto address = boost::asio::ip::make_address(one, error);
    all += all.empty() ? "" : ",";
    all += error ? "DNS:" + one : "IP:" + address.to_string();
  }
  if (names.empty())
    throw certificate_error("a server's certificate needs a name");
  return state_->issue(names.front(), when, "serverAuth", all);
}

certificate_pair certificate_authority::issue_client(const std::string& name,
                                                     const validity& when) {
  return state_->issue(name, when, "clientAuth", {});
}

certificate_pair certificate_authority::issue_node(const std::string& name,
                                                   const validity& when) {
  if (!is_server_name(name) || name.starts_with('*'))
    throw certificate_error(
      '"' + name
      + "\" cannot be the name of a node: letters, digits, "
        "-, _ and dots");
  return state_->issue(name, when, "serverAuth,clientAuth", "DNS:" + name);
}

bool certificate_authority::revoke(const std::string& certificate,
                                   time_point now) {
  const x509_ptr x{
    PEM_read_bio_X509(bio_of(certificate).get(), nullptr, nullptr, nullptr)};
  demand(x != nullptr, "is not a certificate in PEM form");
  demand(is_signed_by(x.get(), state_->key.get()), "was not signed by this CA");
  X509_REVOKED* known = nullptr;
  if (X509_CRL_get0_by_cert(state_->list.get(), &known, x.get()) == 1)
    return false;
  revoked_ptr one{X509_REVOKED_new()};
  demand(one
           && X509_REVOKED_set_serialNumber(one.get(),
                                            X509_get_serialNumber(x.get()))
                == 1
           && X509_REVOKED_set_revocationDate(one.get(), asn1(now).get()) == 1
           && X509_CRL_add0_revoked(state_->list.get(), one.get()) == 1,
         "cannot be revoked");
  static_cast<void>(one.release()); // the list's now
  return true;
}

certificate_pair certificate_authority::own() const {
  return {pem_of(state_->certificate.get()), pem_of(state_->key.get())};
}

std::string certificate_authority::revoked(time_point now) {
  auto* list = state_->list.get();
  auto* issuer = state_->certificate.get();
  const integer_ptr before{static_cast<ASN1_INTEGER*>(
    X509_CRL_get_ext_d2i(list, NID_crl_number, nullptr, nullptr))};
  const integer_ptr number{ASN1_INTEGER_new()};
  demand(number
           && ASN1_INTEGER_set(number.get(),
                               before ? ASN1_INTEGER_get(before.get()) + 1 : 1)
                == 1,
         "no number for the list");
  // What was signed before is signed anew.
  while (X509_CRL_get_ext_count(list) > 0)
    X509_EXTENSION_free(X509_CRL_delete_ext(list, 0));
  X509V3_CTX how;
  X509V3_set_ctx(&how, issuer, nullptr, nullptr, list, 0);
  const extension_ptr by{
    X509V3_EXT_conf_nid(nullptr, &how, NID_authority_key_identifier, "keyid")};
  demand(by && X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1
           && X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer)) == 1
           && X509_CRL_set1_lastUpdate(list, asn1(now).get()) == 1
           && X509_CRL_set1_nextUpdate(list, X509_get0_notAfter(issuer)) == 1
           && X509_CRL_add_ext(list, by.get(), -1) == 1
           && X509_CRL_add1_ext_i2d(list, NID_crl_number, number.get(), 0, 0)
                == 1
           && X509_CRL_sort(list) == 1
           && sign_revocation_list(list, state_->key.get()),
         "the list of revoked certificates cannot be signed");
  return pem_of([list](BIO* to) { return PEM_write_bio_X509_CRL(to, list); });
}

time_point certificate_authority::good_until() const {
  const auto end = time_of(X509_get0_notAfter(state_->certificate.get()));
  demand(end.has_value(), "the expiry date of the CA cannot be read");
  return *end;
}

key_algorithm certificate_authority::algorithm() const {
  return state_->algorithm();
}

std::string issue_requested(const server_identity& ca,
                            const signing_request& asked,
                            const certificate_authority::validity& when) {
  auto* issuer = ca.certificate.get();
  // A device must not appear to be valid for longer than its chain is.
  const auto ca_end = time_of(X509_get0_notAfter(issuer)).value_or(when.to);
  const auto made = blank(asked.common_name(), asked.key(),
                          {when.from, std::min(when.to, ca_end)});
  demand(asked.subject() == nullptr
           || X509_set_subject_name(made.get(), asked.subject()) == 1,
         "the subject cannot be copied");
  make_leaf(made.get(), issuer, "clientAuth");
  demand(sign_certificate(made.get(), ca.key.get()),
         "the certificate cannot be signed");
  auto chain = pem_of(made.get());
  if (X509_self_signed(issuer, 0) != 1)
    chain += pem_of(issuer);
  for (const auto& above : ca.issuers)
    chain += pem_of(above.get());
  return chain;
}

bool is_server_name(std::string_view text) {
  boost::system::error_code error;
  boost::asio::ip::make_address(text, error);
  if (!error)
    return text.find('%') == text.npos; // a zone is of one machine
  constexpr std::size_t longest = 64;   // it is a Common Name as well
  constexpr std::size_t longest_label = 63;
  if (text.starts_with("*."))
    text.remove_prefix(2);
  if (text.empty() || text.size() > longest - 2)
    return false;
  while (true) {
    const auto label = text.substr(0, text.find('.'));
    const auto good = [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
             || (c >= '0' && c <= '9') || c == '-' || c == '_';
    };
    if (label.empty() || label.size() > longest_label || label.front() == '-'
        || label.back() == '-'
        || !std::all_of(label.begin(), label.end(), good))
      return false;
    if (label.size() == text.size())
      return true;
    text.remove_prefix(label.size() + 1);
  }
}

} // namespace troupe::net
