#include "auth/backends/jwt_key.hpp"

#include "auth/backends/login_fields.hpp"
#include "base/secrets.hpp"
#include "net/openssl.hpp"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

template <class T, auto Free>
using openssl_ptr = std::unique_ptr<T, net::openssl_free<Free>>;
using number_ptr = openssl_ptr<BIGNUM, BN_free>;
using parameter_builder = openssl_ptr<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free>;

struct signature_algorithm {
  std::string_view name;
  std::string_view key_kind;
  const char* digest;
  std::size_t coordinate_bytes = 0; ///< of an ECDSA curve
  std::string_view jwk_curve{};
};

constexpr signature_algorithm signature_algorithms[] = {
  {"RS256", "RSA", "SHA256"},
  {"RS384", "RSA", "SHA384"},
  {"RS512", "RSA", "SHA512"},
  {"PS256", "RSA", "SHA256"},
  {"PS384", "RSA", "SHA384"},
  {"PS512", "RSA", "SHA512"},
  {"ES256", "prime256v1", "SHA256", 32, "P-256"},
  {"ES256K", "secp256k1", "SHA256", 32, "secp256k1"},
  {"ES384", "secp384r1", "SHA384", 48, "P-384"},
  {"ES512", "secp521r1", "SHA512", 66, "P-521"},
  {"EdDSA", "EdDSA", nullptr},
  {"Ed25519", "EdDSA", nullptr},
  {"Ed448", "EdDSA", nullptr}};

const signature_algorithm*
find_algorithm(std::string_view signature_algorithm::*field,
               std::string_view value) {
  for (const auto& one : signature_algorithms)
    if (!value.empty() && one.*field == value)
      return &one;
  return nullptr;
}

const unsigned char* unsigned_bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

number_ptr number_from(std::string_view bytes) {
  return number_ptr{
    BN_bin2bn(unsigned_bytes(bytes), static_cast<int>(bytes.size()), nullptr)};
}

std::string kind_of_key(const EVP_PKEY* key) {
  if (key == nullptr)
    return {};
  if (EVP_PKEY_is_a(key, "RSA") == 1 || EVP_PKEY_is_a(key, "RSA-PSS") == 1)
    return EVP_PKEY_get_bits(key) >= 2'048 ? "RSA" : ""; // RFC 7518, 3.3
  if (EVP_PKEY_is_a(key, "ED25519") == 1 || EVP_PKEY_is_a(key, "ED448") == 1)
    return "EdDSA";
  char curve[64] = {};
  if (EVP_PKEY_get_group_name(key, curve, sizeof curve, nullptr) == 1
      && find_algorithm(&signature_algorithm::key_kind, curve) != nullptr)
    return curve;
  return {};
}

/// A token has the two numbers of an ECDSA signature side by side.
/// @returns their DER form, or an empty text.
std::string ecdsa_der(std::string_view signature, std::size_t half) {
  if (signature.size() != 2 * half)
    return {};
  const openssl_ptr<ECDSA_SIG, ECDSA_SIG_free> pair{ECDSA_SIG_new()};
  auto r = number_from(signature.substr(0, half));
  auto s = number_from(signature.substr(half));
  if (!pair || !r || !s)
    return {};
  ECDSA_SIG_set0(pair.get(), r.release(), s.release());
  unsigned char der[160]; // P-521 needs at most 141 bytes.
  auto* end = der;
  const auto size = i2d_ECDSA_SIG(pair.get(), &end);
  if (size <= 0)
    return {};
  return {reinterpret_cast<const char*>(der), static_cast<std::size_t>(size)};
}

net::key_ptr key_from_parameters(const char* type,
                                 const parameter_builder& builder) {
  const openssl_ptr<OSSL_PARAM, OSSL_PARAM_free> parameters{
    OSSL_PARAM_BLD_to_param(builder.get())};
  const openssl_ptr<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context{
    EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr)};
  EVP_PKEY* key = nullptr;
  if (parameters && context && EVP_PKEY_fromdata_init(context.get()) == 1)
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY,
                      parameters.get());
  return net::key_ptr{key};
}

std::string jwk_bytes(const json::object& jwk, std::string_view name) {
  return from_base64url(drivers::text_of(jwk, name)).value_or("");
}

bool is_for_signatures(const json::object& jwk) {
  const auto use = drivers::text_of(jwk, "use");
  return use.empty() || use == "sig";
}

net::key_ptr rsa_key_from(const json::object& jwk) {
  const auto modulus = number_from(jwk_bytes(jwk, "n"));
  const auto exponent = number_from(jwk_bytes(jwk, "e"));
  const parameter_builder builder{OSSL_PARAM_BLD_new()};
  // With the exponent 1, anybody could sign.
  if (!modulus || !exponent || !builder || BN_num_bits(exponent.get()) < 2)
    return nullptr;
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get());
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get());
  return key_from_parameters("RSA", builder);
}

net::key_ptr ec_key_from(const json::object& jwk) {
  const auto* algorithm = find_algorithm(&signature_algorithm::jwk_curve,
                                         drivers::text_of(jwk, "crv"));
  const parameter_builder builder{OSSL_PARAM_BLD_new()};
  if (algorithm == nullptr || !builder)
    return nullptr;
  std::string point = "\x04";
  for (const auto* name : {"x", "y"}) {
    const auto coordinate = jwk_bytes(jwk, name);
    if (coordinate.size() > algorithm->coordinate_bytes)
      return nullptr;
    // Some libraries leave out leading zeros.
    point.append(algorithm->coordinate_bytes - coordinate.size(), '\0');
    point += coordinate;
  }
  OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME,
                                  algorithm->key_kind.data(),
                                  algorithm->key_kind.size());
  OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY,
                                   point.data(), point.size());
  return key_from_parameters("EC", builder);
}

net::key_ptr edwards_key_from(const json::object& jwk) {
  const auto curve = drivers::text_of(jwk, "crv");
  if (curve != "Ed25519" && curve != "Ed448")
    return nullptr;
  const auto point = jwk_bytes(jwk, "x");
  return net::key_ptr{EVP_PKEY_new_raw_public_key_ex(
    nullptr, curve.c_str(), nullptr, unsigned_bytes(point), point.size())};
}

/// Keeps OpenSSL from asking for a password on the terminal.
int no_pem_password(char*, int, int, void*) { return -1; }

net::key_ptr key_from_pem(std::string_view pem) {
  const net::bio_ptr input{
    BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()))};
  if (!input)
    return nullptr;
  if (pem.find("-----BEGIN CERTIFICATE-----") == std::string_view::npos)
    return net::key_ptr{
      PEM_read_bio_PUBKEY(input.get(), nullptr, no_pem_password, nullptr)};
  const net::x509_ptr holder{
    PEM_read_bio_X509(input.get(), nullptr, no_pem_password, nullptr)};
  return net::key_ptr{holder ? X509_get_pubkey(holder.get()) : nullptr};
}

} // namespace

jwt_secret::jwt_secret(std::string_view secret)
  : hashes_{keyed_hash{"SHA256", secret}, keyed_hash{"SHA384", secret},
            keyed_hash{"SHA512", secret}} {}

bool jwt_secret::verifies(const jwt_token& token) const {
  constexpr std::array<std::string_view, 3> names{"HS256", "HS384", "HS512"};
  for (std::size_t i = 0; i < names.size(); ++i)
    if (token.algorithm == names[i])
      return base::equal_in_constant_time(hashes_[i].of(token.signed_text),
                                          token.signature);
  return false;
}

std::optional<jwt_shared_key>
jwt_shared_key::from_jwk(const json::object& jwk) {
  constexpr std::size_t secret_bytes_min = 32;
  const auto algorithm = drivers::text_of(jwk, "alg");
  if (drivers::text_of(jwk, "kty") != "oct" || !is_for_signatures(jwk)
      || (!algorithm.empty() && !is_hmac_algorithm(algorithm)))
    return std::nullopt;
  const auto secret = jwk_bytes(jwk, "k");
  if (secret.size() < secret_bytes_min)
    return std::nullopt;
  jwt_shared_key key{secret};
  if (const auto* given = member_of(jwk, "kid"))
    key.id_ = as_plain_text(*given);
  key.algorithm_ = algorithm;
  return key;
}

bool jwt_shared_key::verifies(const jwt_token& token) const {
  return (algorithm_.empty() || algorithm_ == token.algorithm)
         && secret_.verifies(token);
}

bool is_hmac_algorithm(std::string_view algorithm) {
  return algorithm == "HS256" || algorithm == "HS384" || algorithm == "HS512";
}

bool is_public_key_algorithm(std::string_view algorithm) {
  return find_algorithm(&signature_algorithm::name, algorithm) != nullptr;
}

jwt_public_key::jwt_public_key(std::shared_ptr<evp_pkey_st> key)
  : key_{std::move(key)},
    kind_{kind_of_key(key_.get())} {
  ERR_clear_error();
}

base::result<jwt_public_key> jwt_public_key::from_pem(std::string_view pem) {
  if (pem.find("PRIVATE KEY-----") != std::string_view::npos)
    return base::error{base::error_kind::invalid,
                       "is a private key; give the public key, which `openssl "
                       "pkey -pubout` prints"};
  jwt_public_key key{key_from_pem(pem)};
  if (!key.key_)
    return base::error{base::error_kind::invalid,
                       "is not a public key or a certificate in PEM format"};
  if (key.kind_.empty())
    return base::error{base::error_kind::invalid,
                       "must be an RSA key of at least 2048 bits, an EC key on "
                       "P-256, P-384, P-521 or secp256k1, or an EdDSA key"};
  return key;
}

std::optional<jwt_public_key>
jwt_public_key::from_jwk(const json::object& jwk) {
  if (!is_for_signatures(jwk))
    return std::nullopt;
  const auto type = drivers::text_of(jwk, "kty");
  net::key_ptr parsed;
  if (type == "RSA")
    parsed = rsa_key_from(jwk);
  else if (type == "EC")
    parsed = ec_key_from(jwk);
  else if (type == "OKP")
    parsed = edwards_key_from(jwk);
  jwt_public_key key{std::move(parsed)};
  if (key.kind_.empty())
    return std::nullopt;
  if (const auto* given = member_of(jwk, "kid"))
    key.id_ = as_plain_text(*given);
  key.algorithm_ = drivers::text_of(jwk, "alg");
  return key;
}

bool jwt_public_key::verifies(const jwt_token& token) const {
  const auto* algorithm =
    find_algorithm(&signature_algorithm::name, token.algorithm);
  if (algorithm == nullptr || algorithm->key_kind != kind_
      || (!algorithm_.empty() && algorithm_ != token.algorithm))
    return false;
  const auto signature =
    algorithm->coordinate_bytes != 0
      ? ecdsa_der(token.signature, algorithm->coordinate_bytes)
      : token.signature;
  const openssl_ptr<EVP_MD_CTX, EVP_MD_CTX_free> context{EVP_MD_CTX_new()};
  EVP_PKEY_CTX* key_context = nullptr;
  bool valid =
    context && !signature.empty()
    && EVP_DigestVerifyInit_ex(context.get(), &key_context, algorithm->digest,
                               nullptr, nullptr, key_.get(), nullptr)
         == 1;
  if (valid && kind_ == "RSA") {
    const auto padding = token.algorithm.starts_with("PS")
                           ? RSA_PKCS1_PSS_PADDING
                           : RSA_PKCS1_PADDING;
    valid = EVP_PKEY_CTX_set_rsa_padding(key_context, padding) > 0;
  }
  valid = valid
          && EVP_DigestVerify(
               context.get(), unsigned_bytes(signature), signature.size(),
               unsigned_bytes(token.signed_text), token.signed_text.size())
               == 1;
  ERR_clear_error();
  return valid;
}

} // namespace troupe::auth::backends
