#pragma once
// The file system through which RocksDB reads and writes encrypted files.

#include <memory>

namespace rocksdb {
class Env;
}

namespace troupe::storage {

class key_ring;

/// Encrypts every file with a key of its own, and hides the header from its
/// users. A file is written once, from its beginning to its end, so that no key
/// stream is used twice: other writes fail. A file that ends inside its header
/// reads as an empty one. It must outlive the databases that use it.
class encrypted_env {
public:
  /// @param keys   null: nothing is encrypted, and `get` returns `below`.
  /// @param below  holds the files; null: the system's.
  explicit encrypted_env(std::shared_ptr<const key_ring> keys,
                         rocksdb::Env* below = nullptr);
  ~encrypted_env();
  encrypted_env(const encrypted_env&) = delete;
  encrypted_env& operator=(const encrypted_env&) = delete;

  rocksdb::Env* get() const noexcept { return own_ ? own_.get() : below_; }

private:
  rocksdb::Env* below_;
  std::unique_ptr<rocksdb::Env> own_;
};

} // namespace troupe::storage
