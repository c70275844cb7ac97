#include "storage/encryption/file_header.hpp"

#include "base/secrets.hpp"
#include "storage/keys.hpp"

#include <boost/crc.hpp>

#include <unistd.h>
#include <utility>

namespace troupe::storage {

namespace {

constexpr std::string_view encryption_mark = "TroupeEncrypted1";
constexpr std::size_t key_id_at = 16;
constexpr std::size_t counter_at = 24;
constexpr std::size_t wrapped_key_at = 40;
constexpr std::size_t checksum_at = 72;
static_assert(checksum_at + sizeof(std::uint32_t) == file_header_size);

std::uint32_t header_checksum(std::string_view header) {
  boost::crc_32_type crc;
  crc.process_bytes(header.data(), checksum_at);
  return static_cast<std::uint32_t>(crc.checksum());
}

} // namespace

bool has_encryption_mark(std::string_view first_bytes) noexcept {
  return first_bytes.starts_with(encryption_mark);
}

std::optional<std::string> key_id_in(std::string_view header) {
  if (header.size() < file_header_size || !has_encryption_mark(header)
      || get<std::uint32_t>(header, checksum_at) != header_checksum(header))
    return std::nullopt;
  return base::to_hex(header.substr(key_id_at, counter_at - key_id_at));
}

base::result<new_file_key> create_file_key(const master_key& master) {
  // OpenSSL's generator keeps state for each thread, which it cannot free for
  // RocksDB's threads, because they end after its cleanup.
  std::string counter(cipher_block_size, '\0');
  std::string secret(checksum_at - wrapped_key_at, '\0');
  if (::getentropy(counter.data(), counter.size()) != 0
      || ::getentropy(secret.data(), secret.size()) != 0)
    return base::error{
      base::error_kind::internal,
      "the kernel gave no random bytes for the key of a new file"};
  new_file_key made{
    {master.key.cipher, secret.substr(0, key_size_of(master.key.cipher))},
    std::string{encryption_mark}};
  if (!key_stream{master.key, counter}.apply(secret.data(), secret.data(),
                                             secret.size()))
    return base::error{base::error_kind::internal,
                       "OpenSSL failed to wrap the key of a new file"};
  made.header += base::from_hex(master.id).value() + counter + secret;
  put(made.header, header_checksum(made.header));
  return made;
}

base::result<cipher_key> unwrap_file_key(std::string_view header,
                                         const key_ring& keys) {
  const auto id = key_id_in(header);
  if (!id)
    return base::error{base::error_kind::invalid,
                       "has a damaged encryption header"};
  const auto* master = keys.find(*id);
  if (master == nullptr)
    return base::error{base::error_kind::not_found,
                       "needs the encryption key " + *id + ", which is not in "
                         + keys.file()};
  const auto cipher = master->key.cipher;
  std::string secret{header.substr(wrapped_key_at, key_size_of(cipher))};
  if (!key_stream{master->key, header.substr(counter_at, cipher_block_size)}
         .apply(secret.data(), secret.data(), secret.size()))
    return base::error{base::error_kind::internal,
                       "has a key that OpenSSL failed to unwrap"};
  return cipher_key{cipher, std::move(secret)};
}

} // namespace troupe::storage
