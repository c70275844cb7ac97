#include "storage/wal_tail.hpp"

#include "storage/database.hpp"
#include "storage/error.hpp"

#include <boost/crc.hpp>
#include <rocksdb/env.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::storage {

namespace {

constexpr std::size_t header_size = 7;
constexpr std::uint8_t last_type = 4; ///< whole, first, middle, last

struct record {
  std::size_t end;
  bool known_type;
};

std::uint32_t little_endian(std::string_view in, std::size_t bytes) {
  std::uint32_t x = 0;
  for (std::size_t i = 0; i < bytes; ++i)
    x |= std::uint32_t{static_cast<std::uint8_t>(in[i])} << (8 * i);
  return x;
}

/// What the header at `at` says.
record record_at(std::string_view block, std::size_t at) {
  const auto type = static_cast<std::uint8_t>(block[at + 6]);
  return {at + header_size + little_endian(block.substr(at + 4), 2),
          type >= 1 && type <= last_type};
}

bool is_whole(std::string_view block, std::size_t at) {
  const auto [end, known_type] = record_at(block, at);
  if (!known_type || end > block.size())
    return false;
  // From the type to the end, rotated and moved so that a log in a log is none.
  boost::crc_optimal<32, 0x1edc6f41, 0xffffffff, 0xffffffff, true, true> crc;
  crc.process_block(block.data() + at + 6, block.data() + end);
  const auto sum = crc.checksum();
  return little_endian(block.substr(at), 4)
         == ((sum >> 15) | (sum << 17)) + 0xa282ead8U;
}

} // namespace

std::size_t end_of_whole_records(std::string_view block) {
  std::size_t at = 0;
  while (at + header_size <= block.size() && is_whole(block, at))
    at = record_at(block, at).end;
  return at;
}

bool has_damaged_record(std::string_view block) {
  const auto at = end_of_whole_records(block);
  // A power failure may have left zeros at the end of an earlier log.
  if (at + header_size > block.size()
      || block.find_first_not_of('\0', at) == block.npos)
    return false;
  const auto end = record_at(block, at).end;
  return end <= block.size() || end > wal_block_size;
}

std::optional<std::size_t> wrong_length_in(std::string_view block) {
  std::size_t at = 0;
  while (at + header_size <= block.size()) {
    const auto end = record_at(block, at).end;
    if (end > block.size())
      break;
    at = end;
  }
  for (auto i = at + 1; i + header_size <= block.size(); ++i)
    if (is_whole(block, i))
      return at;
  return std::nullopt;
}

namespace {

void must(const rocksdb::Status& status, const std::string& file) {
  if (status.ok())
    return;
  const auto problem = file + " cannot be read (" + status.ToString() + ")";
  if (is_damage(status))
    throw damage_error{problem};
  throw storage_error{problem};
}

/// Calls `f(path)` for each write-ahead log; for none if there is no database.
template <class F>
void for_each_wal(const std::filesystem::path& directory, rocksdb::Env* env,
                  F&& f) {
  std::vector<std::string> names;
  if (!env->GetChildren(directory.string(), &names).ok())
    return;
  for (const auto& name : names)
    if (name.ends_with(".log"))
      f((directory / name).string());
}

rocksdb::Env* or_system(rocksdb::Env* env) {
  return env == nullptr ? rocksdb::Env::Default() : env;
}

} // namespace

void check_wal_tails(const std::filesystem::path& directory,
                     rocksdb::Env* env) {
  env = or_system(env);
  for_each_wal(directory, env, [&](const std::string& file) {
    std::uint64_t size = 0;
    must(env->GetFileSize(file, &size), file);
    const auto begin = size / wal_block_size * wal_block_size;
    std::string bytes(size - begin, '\0');
    if (bytes.empty())
      return;
    std::unique_ptr<rocksdb::RandomAccessFile> data;
    must(env->NewRandomAccessFile(file, &data, {}), file);
    rocksdb::Slice block;
    must(data->Read(begin, bytes.size(), &block, bytes.data()), file);
    if (const auto at = wrong_length_in({block.data(), block.size()}))
      throw damage_error{
        file + " is damaged: the record at byte " + std::to_string(begin + *at)
        + " extends beyond the end of the file, but other records follow it; "
          "restore the data directory from a backup"};
  });
}

std::uint64_t largest_wal(const std::filesystem::path& directory,
                          rocksdb::Env* env) {
  env = or_system(env);
  std::uint64_t greatest = 0;
  for_each_wal(directory, env, [&](const std::string& file) {
    std::uint64_t size = 0;
    must(env->GetFileSize(file, &size), file);
    greatest = std::max(greatest, size);
  });
  return greatest;
}

void sync_wals(const std::filesystem::path& directory, rocksdb::Env* env) {
  env = or_system(env);
  for_each_wal(directory, env, [&](const std::string& file) {
    std::unique_ptr<rocksdb::WritableFile> opened;
    auto status = env->ReopenWritableFile(file, &opened, {});
    if (status.ok())
      status = opened->Fsync();
    if (!status.ok())
      throw storage_error{file + " cannot be synced (" + status.ToString()
                          + ")"};
  });
}

} // namespace troupe::storage
