#pragma once
// The header of an encrypted file. See docs/formats/encryption.md.

#include "base/result.hpp"
#include "storage/encryption/key_ring.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::storage {

inline constexpr std::size_t file_header_size = 76;

/// Whether a file with these first bytes is an encrypted one. No file of
/// RocksDB and no gzip file begins like that.
bool has_encryption_mark(std::string_view first_bytes) noexcept;

/// The ID of the master key; nullopt unless `header` is whole and intact.
std::optional<std::string> key_id_in(std::string_view header);

struct new_file_key {
  cipher_key key;
  std::string header;
};

/// Makes a random key for one file, and a header in which `master` wraps it.
base::result<new_file_key> create_file_key(const master_key& master);

/// Unwraps the key of a file. The error's message continues the file's name.
base::result<cipher_key> unwrap_file_key(std::string_view header,
                                         const key_ring& keys);

} // namespace troupe::storage
