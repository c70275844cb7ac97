#include "storage/encryption/cipher.hpp"

#include "storage/keys.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <array>

namespace troupe::storage {

namespace {

/// Fetched once, because each random read of a file makes a stream.
const EVP_CIPHER* fetched_cipher(cipher_kind cipher) {
  static const EVP_CIPHER* const aes =
    EVP_CIPHER_fetch(nullptr, "AES-256-CTR", nullptr);
  static const EVP_CIPHER* const sm4 =
    EVP_CIPHER_fetch(nullptr, "SM4-CTR", nullptr);
  return cipher == cipher_kind::sm4_ctr ? sm4 : aes;
}

const unsigned char* as_octets(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

} // namespace

const char* cipher_name(cipher_kind cipher) noexcept {
  return cipher == cipher_kind::sm4_ctr ? "sm4-ctr" : "aes-256-ctr";
}

std::optional<cipher_kind> cipher_named(std::string_view name) noexcept {
  for (const auto cipher : {cipher_kind::aes_256_ctr, cipher_kind::sm4_ctr})
    if (name == cipher_name(cipher))
      return cipher;
  return std::nullopt;
}

std::size_t key_size_of(cipher_kind cipher) noexcept {
  return cipher == cipher_kind::sm4_ctr ? 16 : 32;
}

void key_stream::context_deleter::operator()(
  evp_cipher_ctx_st* context) const noexcept {
  EVP_CIPHER_CTX_free(context);
}

key_stream::key_stream(const cipher_key& key, std::uint64_t offset)
  : key_stream(
    key, key_of(std::uint64_t{0}, std::uint64_t{offset / cipher_block_size})) {
  std::array<char, cipher_block_size> skipped{};
  // After a failure here, the caller's `apply` fails too.
  static_cast<void>(
    apply(skipped.data(), skipped.data(), offset % cipher_block_size));
}

key_stream::key_stream(const cipher_key& key, std::string_view counter)
  : context_(EVP_CIPHER_CTX_new()) {
  const auto* cipher = fetched_cipher(key.cipher);
  if (!context_ || cipher == nullptr || counter.size() != cipher_block_size
      || key.bytes.size() != key_size_of(key.cipher)
      || EVP_EncryptInit_ex2(context_.get(), cipher,
                             as_octets(key.bytes.data()),
                             as_octets(counter.data()), nullptr)
           != 1)
    context_.reset();
}

bool key_stream::apply(const char* in, char* out, std::size_t size) {
  constexpr std::size_t part_max = std::size_t{1} << 30; // OpenSSL takes an int
  for (std::size_t done = 0; context_ && done < size; done += part_max) {
    const auto part = static_cast<int>(std::min(size - done, part_max));
    int written = 0;
    if (EVP_EncryptUpdate(context_.get(),
                          reinterpret_cast<unsigned char*>(out + done),
                          &written, as_octets(in + done), part)
          != 1
        || written != part)
      context_.reset();
  }
  return context_ != nullptr;
}

} // namespace troupe::storage
