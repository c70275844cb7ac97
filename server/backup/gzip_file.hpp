#pragma once
// Gzip streams in files that may be encrypted.

#include "base/result.hpp"
#include "storage/encryption/stream_file.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <zlib.h>

namespace troupe::server {

class gzip_writer {
public:
  /// @throws std::bad_alloc
  explicit gzip_writer(storage::file_writer file);
  ~gzip_writer();
  gzip_writer(const gzip_writer&) = delete;
  gzip_writer& operator=(const gzip_writer&) = delete;

  /// @param is_last  ends the stream, and syncs the file.
  base::result<void> write(std::string_view bytes, bool is_last);

private:
  storage::file_writer file_;
  z_stream stream_{};
  std::string buffer_;
};

class gzip_reader {
public:
  /// @throws std::bad_alloc
  explicit gzip_reader(storage::file_reader file);
  ~gzip_reader();
  gzip_reader(const gzip_reader&) = delete;
  gzip_reader& operator=(const gzip_reader&) = delete;

  /// Replaces `into` with the next `size` bytes.
  /// @returns false if fewer are left, or they cannot be read or decoded.
  bool read(std::string& into, std::size_t size);
  /// Whether the whole stream was read, and its checksum matched.
  bool is_at_end() const noexcept { return status_ == Z_STREAM_END; }

private:
  storage::file_reader file_;
  z_stream stream_{};
  int status_ = Z_OK;
};

} // namespace troupe::server
