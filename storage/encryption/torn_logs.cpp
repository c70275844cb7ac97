#include "storage/encryption/torn_logs.hpp"

#include "storage/encryption/file_header.hpp"
#include "storage/error.hpp"
#include "storage/wal_tail.hpp"

#include <algorithm>
#include <fstream>
#include <system_error>

namespace troupe::storage {

namespace {

/// Fewer zeros cannot be a record header, so RocksDB tolerates them. They are
/// left alone, because ciphertext ends with a zero once in 256 times.
constexpr std::uint64_t torn_zeros_min = 7;

std::string read_range(const std::filesystem::path& file, std::uint64_t offset,
                       std::uint64_t size) {
  std::string bytes(size, '\0');
  std::ifstream in{file, std::ios::binary};
  in.seekg(static_cast<std::streamoff>(offset));
  if (!in.read(bytes.data(), static_cast<std::streamsize>(size)))
    throw storage_error{file.string()
                        + " cannot be read; run as the user who owns the data"};
  return bytes;
}

std::uint64_t size_without_zeros(const std::filesystem::path& file,
                                 std::uint64_t size) {
  while (size != 0) {
    const auto part = std::min<std::uint64_t>(size, std::uint64_t{1} << 20);
    size -= part;
    const auto last = read_range(file, size, part).find_last_not_of('\0');
    if (last != std::string::npos)
      return size + last + 1;
  }
  return 0;
}

/// The size that a log file of `size` bytes has after its repair.
std::uint64_t repaired_size(const std::filesystem::path& file,
                            std::uint64_t size, const key_ring& keys) {
  const auto zeros_at = size_without_zeros(file, size);
  if (size < file_header_size
      || (zeros_at < file_header_size && size - zeros_at >= torn_zeros_min))
    return 0;
  if (size - zeros_at < torn_zeros_min)
    return size;
  const auto key = unwrap_file_key(read_range(file, 0, file_header_size), keys);
  if (!key)
    return size; // Opening the database reports it.
  const std::uint64_t block_at =
    (zeros_at - file_header_size) / wal_block_size * wal_block_size;
  const std::uint64_t stored_at = file_header_size + block_at;
  auto block = read_range(
    file, stored_at, std::min<std::uint64_t>(size - stored_at, wal_block_size));
  if (!key_stream{*key, block_at}.apply(block.data(), block.data(),
                                        block.size()))
    throw storage_error{"OpenSSL failed to decrypt " + file.string()};
  return std::max<std::uint64_t>(zeros_at,
                                 stored_at + end_of_whole_records(block));
}

} // namespace

void repair_torn_logs(const std::filesystem::path& database,
                      const key_ring& keys) {
  std::error_code missing;
  for (const auto& entry :
       std::filesystem::directory_iterator{database, missing}) {
    const auto name = entry.path().filename().string();
    if (!name.ends_with(".log") && !name.starts_with("MANIFEST-"))
      continue;
    std::error_code error;
    const auto size = entry.file_size(error);
    if (!error)
      if (const auto repaired = repaired_size(entry.path(), size, keys);
          repaired != size)
        std::filesystem::resize_file(entry.path(), repaired, error);
    if (error)
      throw storage_error{entry.path().string()
                          + " cannot be repaired: " + error.message()};
  }
}

} // namespace troupe::storage
