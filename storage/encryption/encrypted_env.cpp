#include "storage/encryption/encrypted_env.hpp"

#include "storage/encryption/file_header.hpp"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::storage {

namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// The classes below do not derive from RocksDB's file wrappers, because a call
// that they forgot to override would then pass plaintext through.

/// Decrypts what a read has returned into the caller's buffer.
IOStatus decrypt_into(key_stream& stream, Slice* result, char* scratch) {
  if (scratch == nullptr
      || !stream.apply(result->data(), scratch, result->size()))
    return IOStatus::IOError("OpenSSL failed to decrypt");
  *result = Slice{scratch, result->size()};
  return IOStatus::OK();
}

class sequential_decryptor final : public rocksdb::FSSequentialFile {
public:
  /// @param file  is positioned behind its header.
  /// @param key   nullopt if the file ends inside its header.
  sequential_decryptor(std::unique_ptr<FSSequentialFile> file,
                       std::optional<cipher_key> key)
    : file_(std::move(file)),
      key_(std::move(key)) {}

  IOStatus Read(std::size_t size, const IOOptions& options, Slice* result,
                char* scratch, IODebugContext* debug) override {
    *result = Slice{};
    if (!key_)
      return IOStatus::OK();
    if (auto status = file_->Read(size, options, result, scratch, debug);
        !status.ok())
      return status;
    key_stream stream{*key_, offset_};
    offset_ += result->size();
    return decrypt_into(stream, result, scratch);
  }
  IOStatus Skip(std::uint64_t size) override {
    offset_ += size;
    return file_->Skip(size);
  }

private:
  std::unique_ptr<FSSequentialFile> file_;
  std::optional<cipher_key> key_;
  std::uint64_t offset_ = 0;
};

class random_decryptor final : public rocksdb::FSRandomAccessFile {
public:
  /// @param key  nullopt if the file ends inside its header.
  random_decryptor(std::unique_ptr<FSRandomAccessFile> file,
                   std::optional<cipher_key> key)
    : file_(std::move(file)),
      key_(std::move(key)) {}

  IOStatus Read(std::uint64_t offset, std::size_t size,
                const IOOptions& options, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    *result = Slice{};
    if (!key_)
      return IOStatus::OK();
    if (auto status = file_->Read(offset + file_header_size, size, options,
                                  result, scratch, debug);
        !status.ok())
      return status;
    key_stream stream{*key_, offset};
    return decrypt_into(stream, result, scratch);
  }
  IOStatus Prefetch(std::uint64_t offset, std::size_t size,
                    const IOOptions& options, IODebugContext* debug) override {
    return file_->Prefetch(offset + file_header_size, size, options, debug);
  }
  void Hint(AccessPattern pattern) override { file_->Hint(pattern); }

private:
  std::unique_ptr<FSRandomAccessFile> file_;
  std::optional<cipher_key> key_;
};

class file_encryptor final : public rocksdb::FSWritableFile {
public:
  /// For a new, empty file. The header is written with the first bytes.
  file_encryptor(std::unique_ptr<FSWritableFile> file, const new_file_key& key)
    : file_(std::move(file)),
      stream_(std::in_place, key.key, std::uint64_t{0}),
      header_(key.header) {}
  /// For an existing file, which can only be synced and truncated.
  file_encryptor(std::unique_ptr<FSWritableFile> file, std::uint64_t size)
    : file_(std::move(file)),
      size_(size) {}

  using FSWritableFile::Append;
  IOStatus Append(const Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    constexpr std::size_t part_max = std::size_t{256} << 10;
    if (!stream_)
      return IOStatus::IOError("an encrypted file cannot grow after it was "
                               "reopened or truncated, or a write failed");
    for (std::size_t done = 0; done < data.size(); done += part_max) {
      const auto part = std::min(data.size() - done, part_max);
      const auto total = header_.size() + part;
      buffer_.resize(std::max(buffer_.size(), total));
      std::copy(header_.begin(), header_.end(), buffer_.begin());
      auto status =
        stream_->apply(data.data() + done, buffer_.data() + header_.size(),
                       part)
          ? file_->Append(Slice{buffer_.data(), total}, options, debug)
          : IOStatus::IOError("OpenSSL failed to encrypt");
      if (!status.ok()) {
        stream_.reset(); // The file may have any part of these bytes.
        return status;
      }
      header_.clear();
      size_ += part;
    }
    return IOStatus::OK();
  } // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the library's own text
  IOStatus Truncate(std::uint64_t size, const IOOptions& options,
                    IODebugContext* debug) override {
    stream_.reset();
    if (size > size_)
      return IOStatus::NotSupported("an encrypted file cannot be extended");
    size_ = size;
    return file_->Truncate(size == 0 ? 0 : size + file_header_size, options,
                           debug);
  }
  std::uint64_t GetFileSize(const IOOptions&, IODebugContext*) override {
    return size_;
  }

  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return file_->Close(options, debug);
  }
  IOStatus Flush(const IOOptions& options, IODebugContext* debug) override {
    return file_->Flush(options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return file_->Sync(options, debug);
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return file_->Fsync(options, debug);
  }
  bool IsSyncThreadSafe() const override { return file_->IsSyncThreadSafe(); }
  IOStatus RangeSync(std::uint64_t offset, std::uint64_t size,
                     const IOOptions& options, IODebugContext* debug) override {
    return file_->RangeSync(offset + file_header_size, size, options, debug);
  }
  void SetPreallocationBlockSize(std::size_t size) override {
    file_->SetPreallocationBlockSize(size);
  }
  void PrepareWrite(std::size_t offset, std::size_t size,
                    const IOOptions& options, IODebugContext* debug) override {
    file_->PrepareWrite(offset + file_header_size, size, options, debug);
  }
  void SetWriteLifeTimeHint(rocksdb::Env::WriteLifeTimeHint hint) override {
    file_->SetWriteLifeTimeHint(hint);
  }
  IOStatus InvalidateCache(std::size_t offset, std::size_t size) override {
    return file_->InvalidateCache(offset, size);
  }

private:
  std::unique_ptr<FSWritableFile> file_;
  std::optional<key_stream> stream_; ///< nullopt: nothing may be appended
  std::string header_;               ///< empty once it is written
  std::vector<char> buffer_;
  std::uint64_t size_ = 0; ///< without the header
};

class encrypted_file_system final : public rocksdb::FileSystemWrapper {
public:
  encrypted_file_system(const std::shared_ptr<FileSystem>& below,
                        std::shared_ptr<const key_ring> keys)
    : FileSystemWrapper(below),
      keys_(std::move(keys)) {}

  const char* Name() const override { return "TroupeEncryptedFileSystem"; }

  IOStatus NewSequentialFile(const std::string& name,
                             const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* result,
                             IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSSequentialFile> file;
    std::array<char, file_header_size> bytes{};
    Slice header;
    std::optional<cipher_key> key;
    auto status = target()->NewSequentialFile(name, options, &file, debug);
    if (status.ok())
      status = file->Read(bytes.size(), options.io_options, &header,
                          bytes.data(), debug);
    if (status.ok())
      status = read_key(name, header, key);
    if (status.ok())
      *result =
        std::make_unique<sequential_decryptor>(std::move(file), std::move(key));
    return status;
  }

  IOStatus
  NewRandomAccessFile(const std::string& name, const FileOptions& options,
                      std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                      IODebugContext* debug) override {
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    std::array<char, file_header_size> bytes{};
    Slice header;
    std::optional<cipher_key> key;
    auto status = target()->NewRandomAccessFile(name, options, &file, debug);
    if (status.ok())
      status = file->Read(0, bytes.size(), options.io_options, &header,
                          bytes.data(), debug);
    if (status.ok())
      status = read_key(name, header, key);
    if (status.ok())
      *result =
        std::make_unique<random_decryptor>(std::move(file), std::move(key));
    return status;
  }

  IOStatus NewWritableFile(const std::string& name, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           IODebugContext* debug) override {
    const auto key = create_file_key(keys_->active());
    if (!key)
      return IOStatus::IOError(name, key.error().message);
    std::unique_ptr<rocksdb::FSWritableFile> file;
    auto status = target()->NewWritableFile(name, options, &file, debug);
    if (status.ok())
      *result = std::make_unique<file_encryptor>(std::move(file), *key);
    return status;
  }

  /// RocksDB 7.8 reopens a file only to sync it (ingestion) or to truncate it
  /// (recovery and slow deletion), and never appends to it.
  IOStatus ReopenWritableFile(const std::string& name,
                              const FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* result,
                              IODebugContext* debug) override {
    std::uint64_t size = 0;
    std::unique_ptr<rocksdb::FSWritableFile> file;
    auto status = GetFileSize(name, options.io_options, &size, debug);
    if (status.ok())
      status = target()->ReopenWritableFile(name, options, &file, debug);
    if (status.ok())
      *result = std::make_unique<file_encryptor>(std::move(file), size);
    return status;
  }

  /// The file gets a new key, so what is left of its content reads as noise.
  IOStatus ReuseWritableFile(const std::string& name, const std::string& former,
                             const FileOptions& options,
                             std::unique_ptr<rocksdb::FSWritableFile>* result,
                             IODebugContext* debug) override {
    const auto key = create_file_key(keys_->active());
    if (!key)
      return IOStatus::IOError(name, key.error().message);
    std::unique_ptr<rocksdb::FSWritableFile> file;
    auto status =
      target()->ReuseWritableFile(name, former, options, &file, debug);
    if (status.ok())
      *result = std::make_unique<file_encryptor>(std::move(file), *key);
    return status;
  }
  IOStatus NewRandomRWFile(const std::string& name, const FileOptions&,
                           std::unique_ptr<rocksdb::FSRandomRWFile>*,
                           IODebugContext*) override {
    return unsupported(name);
  }
  IOStatus NewMemoryMappedFileBuffer(
    const std::string& name,
    std::unique_ptr<rocksdb::MemoryMappedFileBuffer>*) override {
    return unsupported(name);
  }
  IOStatus Truncate(const std::string& name, std::size_t, const IOOptions&,
                    IODebugContext*) override {
    return unsupported(name);
  }

  IOStatus GetFileSize(const std::string& name, const IOOptions& options,
                       std::uint64_t* size, IODebugContext* debug) override {
    auto status = target()->GetFileSize(name, options, size, debug);
    if (status.ok())
      *size -= std::min<std::uint64_t>(*size, file_header_size);
    return status;
  }
  IOStatus GetChildrenFileAttributes(const std::string& directory,
                                     const IOOptions& options,
                                     std::vector<rocksdb::FileAttributes>* all,
                                     IODebugContext* debug) override {
    auto status =
      target()->GetChildrenFileAttributes(directory, options, all, debug);
    for (auto& file : *all)
      file.size_bytes -=
        std::min<std::uint64_t>(file.size_bytes, file_header_size);
    return status;
  }

private:
  static IOStatus unsupported(const std::string& name) {
    return IOStatus::NotSupported(name,
                                  "an encrypted file cannot change in place");
  }

  /// Leaves `key` empty if the file ends inside its header.
  IOStatus read_key(const std::string& name, const Slice& header,
                    std::optional<cipher_key>& key) const {
    if (header.size() < file_header_size)
      return IOStatus::OK();
    auto found = unwrap_file_key({header.data(), header.size()}, *keys_);
    if (!found)
      return IOStatus::Corruption(name + ' ' + found.error().message);
    key = std::move(*found);
    return IOStatus::OK();
  }

  std::shared_ptr<const key_ring> keys_;
};

} // namespace

encrypted_env::encrypted_env(std::shared_ptr<const key_ring> keys,
                             rocksdb::Env* below)
  : below_(below) {
  if (keys)
    own_ = rocksdb::NewCompositeEnv(std::make_shared<encrypted_file_system>(
      below == nullptr ? rocksdb::FileSystem::Default()
                       : below->GetFileSystem(),
      std::move(keys)));
}

encrypted_env::~encrypted_env() = default;

} // namespace troupe::storage
