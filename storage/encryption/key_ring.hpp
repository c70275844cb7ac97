#pragma once
// The master keys of a key file. See docs/formats/encryption.md.

#include "base/result.hpp"
#include "storage/encryption/cipher.hpp"

#include <cstdint>
#include <exception>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {

struct master_key {
  /// 16 hexadecimal digits that are derived from the key, and are no secret.
  std::string id;
  cipher_key key;
};

/// One or more master keys. Threads can share a const ring. No error
/// message quotes the key file.
class key_ring {
public:
  static constexpr std::uint64_t file_size_max = std::uint64_t{1} << 20;

  /// @param file  the name of the key file, for error messages.
  static base::result<key_ring> parse(std::string_view text, std::string file);

  /// The key for new files, which is the last one.
  const master_key& active() const noexcept { return keys_.back(); }
  /// Null if the ring lacks the key.
  const master_key* find(std::string_view id) const noexcept;
  const std::vector<master_key>& all() const noexcept { return keys_; }
  const std::string& file() const noexcept { return file_; }

  /// The wrapped keys of the file that the key store has not given, by ID, with
  /// its errors. `find` and `all` do not have them.
  using failures = std::map<std::string, std::exception_ptr, std::less<>>;
  const failures& unavailable() const noexcept { return unavailable_; }
  void set_unavailable(failures keys);
  /// Throws the key store's error if the key is among those.
  void throw_if_unavailable(std::string_view id) const;

private:
  key_ring() = default;

  std::string file_;
  std::vector<master_key> keys_;
  failures unavailable_;
};

/// Returns a line of a key file with a new random key.
/// @throws std::runtime_error  the system supplies no random bytes.
std::string new_key_line(cipher_kind cipher);

/// Returns the text of a key file without the lines of one key.
std::string without_key(std::string_view text, std::string_view id);

} // namespace troupe::storage
