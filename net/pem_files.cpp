#include "net/pem_files.hpp"

#include "base/text_file.hpp"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <fstream>
#include <iterator>
#include <set>

namespace troupe::net {

void refuse(const std::string& file, const std::string& what) {
  throw tls_error(file + ": " + what);
}

std::string contents_of(const std::string& file) {
  std::ifstream from(file, std::ios::binary);
  if (!from)
    refuse(file, "cannot be read: " + std::string{std::strerror(errno)});
  try {
    return {std::istreambuf_iterator<char>{from}, {}};
  } catch (const std::ios_base::failure&) { // of a directory, or a broken disk
    refuse(file, "cannot be read: " + std::string{std::strerror(errno)});
  }
}

namespace {

/// Whether OpenSSL reads `bytes` as what `Read` reads and `Free` frees.
template <auto Read, auto Free>
bool is_der(const std::string& bytes) {
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  auto* const x = Read(nullptr, &at, static_cast<long>(bytes.size()));
  Free(x);
  return x != nullptr;
}

/// @returns what the binary file is and the command that makes PEM of it;
///          empty: it is none of those that people have.
std::string conversion_of(const std::string& file, const std::string& bytes) {
  if (!bytes.starts_with('0')) // the first byte of every ASN.1 SEQUENCE
    return {};
  const auto with = [&](const char* what, const char* command) {
    return std::string{what} + ", and has to be PEM: convert it with openssl "
           + command + " -in " + file + " -out " + file + ".pem";
  };
  std::string made;
  if (is_der<d2i_X509, X509_free>(bytes))
    made = with("is a certificate in DER form", "x509 -inform DER");
  else if (is_der<d2i_X509_CRL, X509_CRL_free>(bytes))
    made = with("is a revocation list in DER form", "crl -inform DER");
  else if (is_der<d2i_PKCS12, PKCS12_free>(bytes))
    made = with("is PKCS#12 (.p12, .pfx), with a certificate and its key",
                "pkcs12 -nodes")
           + " and name the new file as certfile and as keyfile";
  else if (is_der<d2i_AutoPrivateKey, EVP_PKEY_free>(bytes))
    made = with("is a private key in DER form", "pkey -inform DER");
  ERR_clear_error();
  return made;
}

} // namespace

std::string text_of(const std::string& file) {
  auto bytes = contents_of(file);
  if (const auto other = conversion_of(file, bytes); !other.empty())
    refuse(file, other);
  try {
    return base::text_of_lines(std::move(bytes));
  } catch (const base::wrong_encoding& why) {
    refuse(file, why.what());
  }
}

void trust_authorities(SSL_CTX* to, const std::string& file) {
  const auto text = text_of(file);
  STACK_OF(X509_INFO)* all =
    PEM_X509_INFO_read_bio(bio_of(text).get(), nullptr, nullptr, nullptr);
  if (all == nullptr)
    refuse(file, "has a damaged certificate in it: " + openssl_error());
  auto* const store = SSL_CTX_get_cert_store(to);
  std::set<std::string> names; // those of one name are told to clients once
  for (int i = 0; i != sk_X509_INFO_num(all); ++i) {
    const auto* const one = sk_X509_INFO_value(all, i);
    if (one->crl != nullptr)
      X509_STORE_add_crl(store, one->crl);
    if (one->x509 == nullptr)
      continue;
    X509_STORE_add_cert(store, one->x509);
    if (names.insert(subject_of(*one->x509)).second)
      SSL_CTX_add_client_CA(to, one->x509);
  }
  sk_X509_INFO_pop_free(all, X509_INFO_free);
  ERR_clear_error();
  if (names.empty())
    refuse(file, "holds no CA certificates in PEM form; one begins with "
                 "-----BEGIN CERTIFICATE-----");
}

void trust_revocation_lists(SSL_CTX* to, const std::string& file) {
  const auto text = text_of(file);
  const auto from = bio_of(text);
  auto* store = SSL_CTX_get_cert_store(to);
  std::size_t lists = 0;
  while (auto* one =
           PEM_read_bio_X509_CRL(from.get(), nullptr, nullptr, nullptr)) {
    X509_STORE_add_crl(store, one);
    X509_CRL_free(one);
    ++lists;
  }
  demand_end(file, lists + 1, "revocation list");
  if (lists == 0)
    refuse(file, "holds no revocation list in PEM form; one begins with "
                 "-----BEGIN X509 CRL-----");
  X509_STORE_set_flags(store,
                       X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
}

bio_ptr bio_of(const std::string& text) {
  return bio_ptr{BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))};
}

void demand_end(const std::string& file, std::size_t number,
                const std::string& what) {
  const bool ended =
    ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const auto why = openssl_error();
  if (!ended)
    refuse(file, what + " number " + std::to_string(number)
                   + " in it is damaged: " + why);
}

namespace {

int give_password(char* to, int room, int, void* password) {
  const auto& from = *static_cast<const std::string*>(password);
  const auto size =
    std::min<std::size_t>(static_cast<std::size_t>(room), from.size());
  std::copy_n(from.begin(), size, to);
  return static_cast<int>(size);
}

} // namespace

server_identity read_identity(const std::string& chain_file,
                              const std::string& key_file,
                              const std::string& password) {
  server_identity made;
  const auto chain = text_of(chain_file);
  const auto from = bio_of(chain);
  made.certificate.reset(
    PEM_read_bio_X509_AUX(from.get(), nullptr, nullptr, nullptr));
  if (!made.certificate)
    refuse(chain_file, "holds no certificate in PEM form (" + openssl_error()
                         + "); one begins with -----BEGIN CERTIFICATE-----");
  for (;;) {
    x509_ptr next{PEM_read_bio_X509(from.get(), nullptr, nullptr, nullptr)};
    if (!next)
      break;
    made.issuers.push_back(std::move(next));
  }
  demand_end(chain_file, made.issuers.size() + 2, "certificate");
  const auto key_text = text_of(key_file);
  made.key.reset(PEM_read_bio_PrivateKey(bio_of(key_text).get(), nullptr,
                                         give_password,
                                         const_cast<std::string*>(&password)));
  if (!made.key)
    refuse(key_file,
           "holds no private key that can be read (" + openssl_error()
             + "); is it PEM, and is the password right if it is encrypted?");
  const auto has_key = [&](const x509_ptr& x) {
    return X509_check_private_key(x.get(), made.key.get()) == 1;
  };
  const bool fits = has_key(made.certificate);
  if (!fits && std::any_of(made.issuers.begin(), made.issuers.end(), has_key))
    refuse(chain_file, "begins with the certificate of "
                         + subject_of(*made.certificate)
                         + ", and the one that belongs to " + key_file
                         + " comes later: put the server's certificate first, "
                           "then its issuers'");
  if (!fits)
    refuse(key_file, "is not the key of the certificate in " + chain_file);
  ERR_clear_error();
  return made;
}

void use(SSL_CTX* to, const server_identity& who, const std::string& file) {
  STACK_OF(X509)* chain = sk_X509_new_null();
  for (const auto& x : who.issuers)
    sk_X509_push(chain, x.get());
  const auto done = SSL_CTX_use_cert_and_key(to, who.certificate.get(),
                                             who.key.get(), chain, 1);
  sk_X509_free(chain);
  if (done != 1)
    refuse(file, "cannot be used: " + openssl_error());
}

std::optional<std::chrono::system_clock::time_point>
time_of(const ASN1_TIME* time) {
  constexpr std::time_t year_2200 = 7'258'118'400;
  std::tm at{};
  if (time == nullptr || ASN1_TIME_to_tm(time, &at) != 1)
    return std::nullopt;
  return std::chrono::system_clock::from_time_t(
    std::clamp<std::time_t>(::timegm(&at), 0, year_2200));
}

std::int64_t unix_ms_of(const ASN1_TIME* time) {
  const auto moment = time_of(time);
  return moment ? moment->time_since_epoch() / std::chrono::milliseconds{1} : 0;
}

certificate_expiry expiry_of(const std::string& file, const X509* x) {
  return {file, subject_of(*x),
          time_of(X509_get0_notAfter(x))
            .value_or(std::chrono::system_clock::time_point{})};
}

std::vector<std::string> dns_names_of(const X509* x) {
  std::vector<std::string> made;
  auto* names = static_cast<GENERAL_NAMES*>(
    X509_get_ext_d2i(x, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_DNS)
      continue;
    const auto* text = ASN1_STRING_get0_data(name->d.dNSName);
    made.emplace_back(
      reinterpret_cast<const char*>(text),
      static_cast<std::size_t>(ASN1_STRING_length(name->d.dNSName)));
  }
  GENERAL_NAMES_free(names);
  return made;
}

} // namespace troupe::net
