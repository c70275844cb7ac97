// Digests, SM4 and SM2, all by OpenSSL.

#include "rules/sql/functions/call.hpp"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>

namespace troupe::rules::sql {

namespace {

template <class T>
using owned = std::unique_ptr<T, void (*)(T*)>;

/// Errors left in the thread's queue would be taken for those of its next TLS
/// connection.
void require_success(bool succeeded, const char* reason) {
  if (succeeded)
    return;
  ERR_clear_error();
  fail(reason);
}

constexpr const char* not_offered = "this OpenSSL does not offer the algorithm";

constexpr std::string_view digest_names =
  "md5, sha, sha1, sha224, sha256, sha384, sha512, sha512_224, sha512_256, "
  "sha3_224, sha3_256, sha3_384, sha3_512, shake128, shake256, blake2b, "
  "blake2s, ripemd160, sm3";

std::string openssl_name(std::string_view digest) {
  std::string name{digest};
  std::replace(name.begin(), name.end(), '_', '-');
  if (name == "sha")
    return "sha1";
  if (name.starts_with("blake2"))
    return name + (name == "blake2b" ? "512" : "256");
  return name;
}

value digest_of(const call& in, std::string_view algorithm,
                std::string_view bytes) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  std::size_t size = 0;
  require_success(EVP_Q_digest(nullptr, openssl_name(algorithm).c_str(),
                               nullptr, bytes_of(bytes), bytes.size(),
                               writable_bytes_of(digest), &size)
                    == 1,
                  not_offered);
  return in.result(to_hex({digest.data(), size}));
}

value digest_of_own_name(const call& in) {
  return digest_of(in, in.site().name, in.text(0));
}

value chosen_digest(const call& in) {
  return digest_of(in, in.text(0), in.text(1));
}

value hmac(const call& in) {
  const auto key = in.text(1);
  const auto bytes = in.text(2);
  std::string code(EVP_MAX_MD_SIZE, '\0');
  std::size_t size = 0;
  require_success(
    EVP_Q_mac(nullptr, "HMAC", nullptr, openssl_name(in.text(0)).c_str(),
              nullptr, bytes_of(key), key.size(), bytes_of(bytes), bytes.size(),
              writable_bytes_of(code), code.size(), &size)
      != nullptr,
    not_offered);
  return in.result(to_hex({code.data(), size}));
}

constexpr std::string_view sm4_modes = "cbc, ctr, cfb, ofb, ecb";

/// Of mode, key, initialization vector and data.
template <bool Encrypts>
value sm4(const call& in) {
  constexpr std::size_t block_size = 16;
  const std::string mode{in.text(0)};
  const auto key = in.text(1);
  const auto vector = in.text(2);
  const auto bytes = in.text(3);
  if (key.size() != block_size)
    fail("the key must have 16 bytes; hexstr2bin makes them of 32 digits");
  if (vector.size() != (mode == "ecb" ? 0 : block_size))
    fail("the initialization vector must have 16 bytes, or be '' for ecb");
  check_text_size(bytes.size());
  const owned<EVP_CIPHER_CTX> cipher{EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
  require_success(
    cipher
      && EVP_CipherInit(cipher.get(),
                        EVP_get_cipherbyname(("sm4-" + mode).c_str()),
                        bytes_of(key), bytes_of(vector), Encrypts)
           == 1,
    not_offered);
  std::string out(bytes.size() + 2 * block_size, '\0');
  int size = 0;
  int last_size = 0;
  require_success(EVP_CipherUpdate(cipher.get(), writable_bytes_of(out), &size,
                                   bytes_of(bytes), bytes.size())
                      == 1
                    && EVP_CipherFinal(cipher.get(),
                                       writable_bytes_of(out) + size,
                                       &last_size)
                         == 1,
                  "the data is damaged or the key is wrong");
  out.resize(size + last_size);
  return in.result(out);
}

EVP_PKEY* key_from_point(std::string point) {
  char curve[] = "SM2";
  OSSL_PARAM parts[] = {
    OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, curve, 0),
    OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                      point.size()),
    OSSL_PARAM_construct_end()};
  const owned<EVP_PKEY_CTX> maker{
    EVP_PKEY_CTX_new_from_name(nullptr, curve, nullptr), EVP_PKEY_CTX_free};
  EVP_PKEY* key = nullptr;
  if (maker && EVP_PKEY_fromdata_init(maker.get()) == 1)
    EVP_PKEY_fromdata(maker.get(), &key, EVP_PKEY_PUBLIC_KEY, parts);
  return key;
}

/// nullptr if it is neither a point nor DER nor PEM.
EVP_PKEY* read_public_key(std::string_view bytes) {
  constexpr std::size_t key_size_max = 1024;
  if (bytes.size() > key_size_max)
    return nullptr;
  if (bytes.size() == 33 || bytes.size() == 64 || bytes.size() == 65)
    return key_from_point(
      std::string{bytes.size() == 64 ? "\4" : ""}.append(bytes));
  const auto* start = bytes_of(bytes);
  if (bytes.find("-----BEGIN PUBLIC KEY") == std::string_view::npos)
    return d2i_PUBKEY(nullptr, &start, bytes.size());
  const owned<BIO> pem{BIO_new_mem_buf(start, bytes.size()), BIO_free_all};
  // Without this OpenSSL would ask the terminal.
  const auto no_password = [](char*, int, int, void*) { return -1; };
  return PEM_read_bio_PUBKEY(pem.get(), nullptr, no_password, nullptr);
}

/// Devices often send r and s side by side, 32 bytes each.
std::string signature_in_der(std::string_view signature) {
  constexpr int half = 32;
  constexpr std::size_t der_size_max = 72;
  if (signature.size() != 2 * half)
    return std::string{signature};
  const owned<ECDSA_SIG> pair{ECDSA_SIG_new(), ECDSA_SIG_free};
  if (!pair
      || ECDSA_SIG_set0(pair.get(),
                        BN_bin2bn(bytes_of(signature), half, nullptr),
                        BN_bin2bn(bytes_of(signature) + half, half, nullptr))
           != 1)
    throw std::bad_alloc{};
  std::string der(der_size_max, '\0');
  auto* start = writable_bytes_of(der);
  der.resize(std::max(i2d_ECDSA_SIG(pair.get(), &start), 0));
  return der;
}

/// Of public key, data, signature and the signer's identifier.
value sm2_verify(const call& in) {
  constexpr std::size_t work_of_verifying = 1 << 20;
  in.limits().spend(work_of_verifying);
  const auto bytes = in.text(1);
  const auto signature = signature_in_der(in.text(2));
  const auto signer = in.text_or(3, "1234567812345678"); // GB/T 35276
  const owned<EVP_PKEY> key{read_public_key(in.text(0)), EVP_PKEY_free};
  require_success(key && EVP_PKEY_is_a(key.get(), "SM2") == 1,
                  "the key is not an SM2 public key; give it as PEM, DER or "
                  "the bytes of its point");
  const owned<EVP_MD_CTX> verifier{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  EVP_PKEY_CTX* settings = nullptr;
  require_success(
    verifier
      && EVP_DigestVerifyInit_ex(verifier.get(), &settings, "SM3", nullptr,
                                 nullptr, key.get(), nullptr)
           == 1
      && EVP_PKEY_CTX_set1_id(settings, signer.data(), signer.size()) == 1,
    not_offered);
  const bool is_genuine =
    EVP_DigestVerify(verifier.get(), bytes_of(signature), signature.size(),
                     bytes_of(bytes), bytes.size())
    == 1;
  ERR_clear_error();
  return value::boolean(is_genuine);
}

constexpr function crypto_table[] = {
  {"md5", 1, 1, digest_of_own_name},
  {"sha", 1, 1, digest_of_own_name},
  {"sha256", 1, 1, digest_of_own_name},
  {"sm3", 1, 1, digest_of_own_name},
  {"hash", 2, 2, chosen_digest, {digest_names}},
  {"hmac", 3, 3, hmac, {digest_names}},
  {"sm4_encrypt", 4, 4, sm4<true>, {sm4_modes}},
  {"sm4_decrypt", 4, 4, sm4<false>, {sm4_modes}},
  {"sm2_verify", 3, 4, sm2_verify},
};

} // namespace

function_family crypto_functions() { return crypto_table; }

} // namespace troupe::rules::sql
