#include "server/backup/row_archive.hpp"

#include "server/backup/gzip_file.hpp"
#include "server/backup/running_sha256.hpp"
#include "storage/keys.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <utility>

namespace troupe::server {

namespace {

constexpr std::size_t archive_chunk = std::size_t{1} << 20;
/// A row begins with the sizes of its key and its value.
constexpr std::size_t row_head_size = 2 * sizeof(std::uint32_t);

using stdio_file = std::unique_ptr<std::FILE, storage::file_closer>;

/// The error for a system call that has just failed.
base::error file_error(const std::filesystem::path& path, const char* what) {
  const int number = errno;
  return {base::error_kind::unavailable,
          path.string() + " cannot be " + what + ": " + std::strerror(number)};
}

base::error damaged_file(const std::filesystem::path& path,
                         const std::string& how) {
  return {base::error_kind::invalid, "the backup is damaged: " + path.string()
                                       + ' ' + how
                                       + "; restore another backup"};
}

base::result<backup_manifest::file>
hash_file(const std::filesystem::path& path) {
  const stdio_file in{std::fopen(path.c_str(), "rbe")};
  if (!in)
    return file_error(path, "read");
  running_sha256 hash;
  backup_manifest::file found;
  std::string chunk(archive_chunk, '\0');
  while (const auto size =
           std::fread(chunk.data(), 1, chunk.size(), in.get())) {
    hash.add({chunk.data(), size});
    found.bytes += size;
  }
  if (std::ferror(in.get()) != 0)
    return file_error(path, "read");
  const auto sha256 = hash.finish();
  if (!sha256)
    return sha256.error();
  found.sha256 = *sha256;
  return found;
}

} // namespace

std::string row_file_name(shard::row_family family) {
  return std::string{shard::row_family_names[static_cast<std::size_t>(family)]}
         + ".rows.gz";
}

base::result<backup_manifest::file>
write_row_file(const std::filesystem::path& path, storage::row_cursor& rows,
               const storage::key_ring* keys, const row_progress& progress) {
  auto file = storage::file_writer::create(path, keys);
  if (!file)
    return file.error();
  gzip_writer out{std::move(*file)};
  std::string chunk;
  for (rows.seek({}); rows.valid(); rows.next()) {
    storage::put(chunk, static_cast<std::uint32_t>(rows.key().size()));
    storage::put(chunk, static_cast<std::uint32_t>(rows.value().size()));
    chunk.append(rows.key()).append(rows.value());
    if (chunk.size() < archive_chunk)
      continue;
    if (const auto written = out.write(chunk, false); !written)
      return written.error();
    chunk.clear();
    if (const auto goes_on = progress(); !goes_on)
      return goes_on.error();
  }
  if (const auto written = out.write(chunk, true); !written)
    return written.error();
  return hash_file(path);
}

base::result<void> verify_row_files(const std::filesystem::path& directory,
                                    const backup_manifest& manifest) {
  if (!manifest.complete)
    return base::error{base::error_kind::invalid,
                       "the backup in " + directory.string()
                         + " is incomplete, because it was interrupted or is "
                           "still running; restore another backup"};
  // The sizes come first, so that a truncated backup is refused at once.
  for (const bool reads_content : {false, true})
    for (std::size_t i = 0; i < shard::row_family_names.size(); ++i) {
      const auto name = row_file_name(static_cast<shard::row_family>(i));
      const auto path = directory / name;
      const auto listed = manifest.files.find(name);
      if (listed == manifest.files.end())
        return damaged_file(path, "is not listed in the manifest");
      std::error_code error;
      const auto bytes = std::filesystem::file_size(path, error);
      if (error)
        return damaged_file(path, "is missing");
      if (bytes != listed->second.bytes)
        return damaged_file(path, "has " + std::to_string(bytes)
                                    + " bytes instead of "
                                    + std::to_string(listed->second.bytes));
      if (!reads_content)
        continue;
      const auto found = hash_file(path);
      if (!found)
        return found.error();
      if (found->sha256 != listed->second.sha256)
        return damaged_file(path, "does not match its checksum");
    }
  return {};
}

base::result<void> read_row_files(
  const std::filesystem::path& directory, const storage::key_ring* keys,
  const std::function<void(shard::row_family family, std::string_view key,
                           std::string_view value)>& each) {
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i) {
    const auto family = static_cast<shard::row_family>(i);
    const auto path = directory / row_file_name(family);
    auto file = storage::file_reader::open(path, keys);
    if (!file)
      return file.error();
    gzip_reader in{std::move(*file)};
    std::string head;
    std::string key;
    std::string value;
    while (in.read(head, row_head_size)) {
      if (!in.read(key, storage::get<std::uint32_t>(head))
          || !in.read(value,
                      storage::get<std::uint32_t>(head, sizeof(std::uint32_t))))
        break;
      each(family, key, value);
    }
    if (!head.empty() || !in.is_at_end())
      return damaged_file(path, "cannot be decoded");
  }
  return {};
}

} // namespace troupe::server
