#include "storage/encryption/stream_file.hpp"

#include "storage/encryption/file_header.hpp"

#include <cerrno>
#include <cstring>
#include <unistd.h>

namespace troupe::storage {

namespace {

/// The error for a system call that has just failed.
base::error io_failure(const std::filesystem::path& path, const char* what) {
  const int number = errno;
  return {base::error_kind::unavailable,
          path.string() + " cannot be " + what + ": " + std::strerror(number)};
}

base::error cipher_failure(const std::filesystem::path& path) {
  return {base::error_kind::internal,
          "OpenSSL failed to encrypt or decrypt " + path.string()};
}

} // namespace

base::result<file_writer> file_writer::create(const std::filesystem::path& path,
                                              const key_ring* keys) {
  file_writer writer;
  writer.path_ = path;
  writer.file_.reset(std::fopen(path.c_str(), "wbxe"));
  if (!writer.file_)
    return io_failure(path, "created");
  if (keys == nullptr)
    return writer;
  const auto key = create_file_key(keys->active());
  if (!key)
    return key.error();
  if (const auto written = writer.write(key->header); !written)
    return written.error();
  writer.stream_.emplace(key->key, std::uint64_t{0});
  return writer;
}

base::result<void> file_writer::write(std::string_view bytes) {
  if (stream_) {
    buffer_.resize(bytes.size());
    if (!stream_->apply(bytes.data(), buffer_.data(), bytes.size()))
      return cipher_failure(path_);
    bytes = buffer_;
  }
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) != bytes.size())
    return io_failure(path_, "written");
  return {};
}

base::result<void> file_writer::sync() {
  if (std::fflush(file_.get()) != 0 || ::fsync(::fileno(file_.get())) != 0)
    return io_failure(path_, "written");
  return {};
}

base::result<file_reader> file_reader::open(const std::filesystem::path& path,
                                            const key_ring* keys) {
  file_reader reader;
  reader.path_ = path;
  reader.buffer_.resize(std::size_t{256} << 10);
  reader.file_.reset(std::fopen(path.c_str(), "rbe"));
  auto* file = reader.file_.get();
  if (file == nullptr)
    return io_failure(path, "read");
  std::string header(file_header_size, '\0');
  header.resize(std::fread(header.data(), 1, header.size(), file));
  if (std::ferror(file) != 0)
    return io_failure(path, "read");
  if (!has_encryption_mark(header)) {
    std::rewind(file);
    return reader;
  }
  if (keys == nullptr)
    return base::error{base::error_kind::invalid,
                       path.string() + " is encrypted, but no key is set"};
  const auto key = unwrap_file_key(header, *keys);
  if (!key)
    return base::error{key.error().kind,
                       path.string() + ' ' + key.error().message};
  reader.stream_.emplace(*key, std::uint64_t{0});
  return reader;
}

base::result<std::string_view> file_reader::read() {
  const auto size = std::fread(buffer_.data(), 1, buffer_.size(), file_.get());
  if (std::ferror(file_.get()) != 0)
    return io_failure(path_, "read");
  if (stream_ && !stream_->apply(buffer_.data(), buffer_.data(), size))
    return cipher_failure(path_);
  return std::string_view{buffer_.data(), size};
}

base::result<void> copy_content(const std::filesystem::path& from,
                                const std::filesystem::path& to,
                                const key_ring& keys, bool encrypts) {
  auto in = file_reader::open(from, &keys);
  if (!in)
    return in.error();
  auto out = file_writer::create(to, encrypts ? &keys : nullptr);
  if (!out)
    return out.error();
  while (true) {
    const auto bytes = in->read();
    if (!bytes)
      return bytes.error();
    if (bytes->empty())
      return out->sync();
    if (auto written = out->write(*bytes); !written)
      return written;
  }
}

} // namespace troupe::storage
