#include "storage/encryption/conversion.hpp"

#include "base/replayed_features.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/directory_keys.hpp"
#include "storage/encryption/stream_file.hpp"

#include <cerrno>
#include <fcntl.h>
#include <system_error>
#include <unistd.h>

namespace troupe::storage {

namespace {

std::error_code try_sync(int (*sync_call)(int),
                         const std::filesystem::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool synced = fd >= 0 && sync_call(fd) == 0;
  const std::error_code why{synced ? 0 : errno, std::generic_category()};
  if (fd >= 0)
    ::close(fd);
  return why;
}

void sync_with(int (*sync_call)(int), const std::filesystem::path& path) {
  if (const auto why = try_sync(sync_call, path))
    throw std::filesystem::filesystem_error("cannot sync", path, why);
}

/// Skips the files and folders of other users, and those that an open database
/// deletes meanwhile.
void sync_files_below(const std::filesystem::path& directory) {
  const auto check = [](const std::filesystem::path& path,
                        const std::error_code& why) {
    if (why && why != std::errc::no_such_file_or_directory
        && why != std::errc::permission_denied)
      throw std::filesystem::filesystem_error("cannot sync", path, why);
  };
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error}, end;
       !error && entry != end; entry.increment(error)) {
    std::error_code why;
    if (entry->is_regular_file(why))
      why = try_sync(::fdatasync, entry->path());
    else if (!entry->is_symlink(why) && entry->is_directory(why))
      sync_files_below(entry->path());
    check(entry->path(), why);
  }
  check(directory, error);
}

void sync_databases(const std::filesystem::path& directory) {
  for (const auto* name : database_names)
    if (std::filesystem::exists(directory / name))
      sync_file_system(directory / name);
}

} // namespace

base::result<std::size_t>
convert_directory(const std::filesystem::path& directory, const key_ring& keys,
                  bool encrypts, const conversion_progress& progress) {
  require_keys(directory, &keys);
  // A crash may have left the files of a snapshot, which nothing reads again.
  std::filesystem::remove_all(directory / "state.new");
  for (const auto* name : database_names)
    std::filesystem::remove(directory / name / conversion_file_name);
  std::filesystem::remove(directory / conversion_file_name);
  sync_databases(directory);

  const auto wanted =
    encrypts ? encryption_state::encrypted : encryption_state::plain;
  auto format = data_format::read(directory);
  // A rotation needs no mark, since a broker reads files of all its keys.
  if (format.encryption != wanted) {
    format.encryption = encryption_state::converting;
    format.write(directory);
  }
  auto files =
    format.cluster_version() >= base::features::encrypted_audit_files.since
      ? list_convertible_files(directory)
      : list_data_files(directory);
  std::erase_if(files, [&](const data_file& file) {
    return encrypts ? file.key_id == keys.active().id : !file.is_encrypted;
  });
  for (std::size_t i = 0; i < files.size(); ++i) {
    const auto copy = files[i].path.parent_path() / conversion_file_name;
    progress(i, files.size());
    if (const auto copied = copy_content(files[i].path, copy, keys, encrypts);
        !copied) {
      std::error_code ignored;
      std::filesystem::remove(copy, ignored);
      return copied.error();
    }
    progress(i, files.size());
    std::filesystem::rename(copy, files[i].path);
  }
  sync_databases(directory);
  sync_with(::fsync, directory); // It has the files of the audit log.
  format.encryption = wanted;
  format.write(directory);
  return files.size();
}

void sync_file_system(const std::filesystem::path& directory) {
  sync_with(::syncfs, directory);
  // Before Linux 5.8, syncfs does not report writes that have failed.
  sync_files_below(directory);
}

} // namespace troupe::storage
