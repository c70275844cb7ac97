#include "base/secrets.hpp"

#include <boost/algorithm/hex.hpp>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cassert>
#include <charconv>
#include <stdexcept>
#include <utility>

namespace troupe::base {

namespace {

const unsigned char* raw(std::string_view x) noexcept {
  return reinterpret_cast<const unsigned char*>(x.data());
}

/// With the result of a function such as `EVP_sha256`, OpenSSL looks the
/// algorithm up for each digest, which takes longer than hashing a short text.
template <const EVP_MD* (*Algorithm)()>
const EVP_MD* fetched_digest() {
  // It is never freed, because threads may use it until the process ends.
  static const EVP_MD* const fetched =
    EVP_MD_fetch(nullptr, EVP_MD_get0_name(Algorithm()), nullptr);
  return fetched != nullptr ? fetched : Algorithm();
}

const EVP_MD* openssl_digest(hmac_hash with) {
  switch (with) {
  case hmac_hash::sha256:
    return fetched_digest<EVP_sha256>();
  case hmac_hash::sm3:
    return fetched_digest<EVP_sm3>();
  case hmac_hash::md5:
    return fetched_digest<EVP_md5>();
  case hmac_hash::sha1:
    return fetched_digest<EVP_sha1>();
  case hmac_hash::sha224:
    return fetched_digest<EVP_sha224>();
  case hmac_hash::sha384:
    return fetched_digest<EVP_sha384>();
  case hmac_hash::sha512:
    break;
  }
  return fetched_digest<EVP_sha512>();
}

} // namespace

std::string random_bytes(std::size_t count) {
  std::string made(count, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(made.data()),
                 static_cast<int>(count))
      != 1)
    throw std::runtime_error(
      "the random number generator failed: check the configuration of OpenSSL");
  return made;
}

bool equal_in_constant_time(std::string_view a, std::string_view b) noexcept {
  return a.size() == b.size()
         && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

void wipe(std::string& secret) noexcept {
  OPENSSL_cleanse(secret.data(), secret.size());
  secret.clear();
}

digest sha256(std::string_view text) {
  digest made{};
  if (EVP_Digest(text.data(), text.size(), made.data(), nullptr,
                 openssl_digest(hmac_hash::sha256), nullptr)
      != 1)
    throw std::runtime_error("OpenSSL has no SHA-256");
  return made;
}

std::string sha512(std::string_view text) {
  std::string made(SHA512_DIGEST_LENGTH, '\0');
  SHA512(raw(text), text.size(), reinterpret_cast<unsigned char*>(made.data()));
  return made;
}

digest hmac_sha256(std::string_view key, std::string_view text) {
  digest made{};
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), raw(text),
           text.size(), made.data(), nullptr)
      == nullptr)
    throw std::runtime_error("OpenSSL has no HMAC-SHA256");
  return made;
}

std::size_t digest_size(hmac_hash with) {
  return static_cast<std::size_t>(EVP_MD_get_size(openssl_digest(with)));
}

std::string digest_of(hmac_hash with, std::string_view text) {
  std::string made(digest_size(with), '\0');
  if (EVP_Digest(text.data(), text.size(),
                 reinterpret_cast<unsigned char*>(made.data()), nullptr,
                 openssl_digest(with), nullptr)
      != 1)
    throw std::runtime_error("OpenSSL refuses to compute the digest");
  return made;
}

std::string hmac_of(hmac_hash with, std::string_view key,
                    std::string_view text) {
  std::string made(digest_size(with), '\0');
  if (HMAC(openssl_digest(with), key.data(), static_cast<int>(key.size()),
           raw(text), text.size(),
           reinterpret_cast<unsigned char*>(made.data()), nullptr)
      == nullptr)
    throw std::runtime_error("OpenSSL refuses to compute the HMAC");
  return made;
}

std::string pbkdf2(hmac_hash with, std::string_view password,
                   std::string_view salt, std::uint32_t iterations,
                   std::size_t size) {
  std::string made(size, '\0');
  if (PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                        raw(salt), static_cast<int>(salt.size()),
                        static_cast<int>(iterations), openssl_digest(with),
                        static_cast<int>(size),
                        reinterpret_cast<unsigned char*>(made.data()))
      != 1)
    throw std::runtime_error("OpenSSL refuses to compute PBKDF2");
  return made;
}

std::string to_base64(std::string_view bytes, base64 form) {
  std::string made((bytes.size() + 2) / 3 * 4, '\0');
  // It also writes the zero that ends a string.
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(made.data()), raw(bytes),
                  static_cast<int>(bytes.size()));
  if (form == base64::unpadded || form == base64::adapted)
    std::erase(made, '=');
  if (form == base64::adapted)
    std::ranges::replace(made, '+', '.');
  return made;
}

std::optional<std::string> from_base64(std::string_view text, base64 form) {
  if (text.empty())
    return std::string{};
  if (form == base64::unpadded || form == base64::adapted) {
    std::string padded{text};
    if (form == base64::adapted)
      std::ranges::replace(padded, '.', '+');
    padded.resize((text.size() + 3) / 4 * 4, '=');
    return text.ends_with('=') ? std::nullopt
                               : from_base64(padded, base64::padded);
  }
  std::string made(text.size() / 4 * 3, '\0');
  const auto size =
    EVP_DecodeBlock(reinterpret_cast<unsigned char*>(made.data()), raw(text),
                    static_cast<int>(text.size()));
  // OpenSSL skips blanks and hyphens at the ends, and takes = anywhere for zero
  // bits. The surplus bits are in the byte that the first = stands for.
  const auto padding = text.size() - std::min(text.find('='), text.size());
  if (text.size() % 4 != 0 || std::cmp_not_equal(size, made.size())
      || padding > 2 || (padding != 0 && !text.ends_with('='))
      || (padding != 0 && form != base64::lenient
          && made[made.size() - padding] != '\0'))
    return std::nullopt;
  made.resize(made.size() - padding);
  return made;
}

std::string to_hex(std::string_view bytes, hex_case letters) {
  std::string made(2 * bytes.size(), '\0');
  if (letters == hex_case::upper)
    boost::algorithm::hex(bytes.begin(), bytes.end(), made.begin());
  else
    boost::algorithm::hex_lower(bytes.begin(), bytes.end(), made.begin());
  return made;
}

void append_hex(std::string& to, std::uint64_t number, std::size_t digits,
                hex_case letters) {
  std::array<char, 16> all{};
  assert(digits == all.size()
         || (digits < all.size() && number >> 4 * digits == 0));
  const auto* const first = &number;
  if (letters == hex_case::upper)
    boost::algorithm::hex(first, first + 1, all.begin());
  else
    boost::algorithm::hex_lower(first, first + 1, all.begin());
  to.append(all.end() - digits, digits);
}

std::optional<std::string> from_hex(std::string_view text) {
  if (text.size() % 2 != 0)
    return std::nullopt;
  std::string made;
  for (std::size_t i = 0; i < text.size(); i += 2) {
    unsigned byte = 0;
    const auto* end = text.data() + i + 2;
    const auto [at, error] = std::from_chars(text.data() + i, end, byte, 16);
    if (error != std::errc{} || at != end)
      return std::nullopt;
    made += static_cast<char>(byte);
  }
  return made;
}

std::optional<std::uint32_t> to_number(std::string_view text) noexcept {
  std::uint32_t made = 0;
  const auto* end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, made);
  if (error != std::errc{} || at != end)
    return std::nullopt;
  return made;
}

} // namespace troupe::base
