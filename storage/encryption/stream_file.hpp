#pragma once
// Plain or encrypted files that are written or read once, without RocksDB.

#include "base/result.hpp"
#include "storage/encryption/key_ring.hpp"

#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::storage {

struct file_closer {
  void operator()(std::FILE* file) const noexcept { std::fclose(file); }
};

/// All methods block on the disk.
class file_writer {
public:
  /// Creates a file that does not exist yet.
  /// @param keys  the active one encrypts the file; null: it is plain.
  static base::result<file_writer> create(const std::filesystem::path& path,
                                          const key_ring* keys);
  base::result<void> write(std::string_view bytes);
  /// Returns when all bytes are on the disk.
  base::result<void> sync();

private:
  file_writer() = default;

  std::filesystem::path path_;
  std::unique_ptr<std::FILE, file_closer> file_;
  std::optional<key_stream> stream_;
  std::string buffer_;
};

/// All methods block on the disk.
class file_reader {
public:
  /// Opens a file, which is decrypted if it has an encryption header.
  /// @param keys  may be null.
  static base::result<file_reader> open(const std::filesystem::path& path,
                                        const key_ring* keys);
  /// Returns the next bytes, which are borrowed until the next call. They are
  /// empty at the end of the file.
  base::result<std::string_view> read();

private:
  file_reader() = default;

  std::filesystem::path path_;
  std::unique_ptr<std::FILE, file_closer> file_;
  std::optional<key_stream> stream_;
  std::string buffer_;
};

/// Copies the content of a file to a new one, and syncs that.
/// @param keys      decrypt `from`, if it is encrypted.
/// @param encrypts  whether the active key encrypts `to`.
base::result<void> copy_content(const std::filesystem::path& from,
                                const std::filesystem::path& to,
                                const key_ring& keys, bool encrypts);

} // namespace troupe::storage
