#pragma once
// AES-256 and SM4 in counter mode, over OpenSSL.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct evp_cipher_ctx_st;

namespace troupe::storage {

enum class cipher_kind : std::uint8_t { aes_256_ctr, sm4_ctr };

/// The block size of both ciphers, in bytes.
inline constexpr std::size_t cipher_block_size = 16;

const char* cipher_name(cipher_kind cipher) noexcept;
std::optional<cipher_kind> cipher_named(std::string_view name) noexcept;
/// In bytes.
std::size_t key_size_of(cipher_kind cipher) noexcept;

struct cipher_key {
  cipher_kind cipher = cipher_kind::aes_256_ctr;
  std::string bytes; ///< `key_size_of(cipher)` of them
};

/// Encrypts or decrypts consecutive bytes, which is the same operation in
/// counter mode. No position of a key's stream may ever encrypt two different
/// bytes. For one thread at a time.
class key_stream {
public:
  /// Begins at byte `offset` of the stream whose first counter block is zero.
  key_stream(const cipher_key& key, std::uint64_t offset);
  /// Begins with a counter block of `cipher_block_size` bytes.
  key_stream(const cipher_key& key, std::string_view counter);

  /// `in` and `out` are equal or do not overlap.
  /// @returns false if OpenSSL lacks the cipher or fails.
  [[nodiscard]] bool apply(const char* in, char* out, std::size_t size);

private:
  struct context_deleter {
    void operator()(evp_cipher_ctx_st* context) const noexcept;
  };
  /// Null after a failure.
  std::unique_ptr<evp_cipher_ctx_st, context_deleter> context_;
};

} // namespace troupe::storage
