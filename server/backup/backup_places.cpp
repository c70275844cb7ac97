#include "server/backup/backup_places.hpp"

#include "base/whole_file.hpp"

#include <system_error>

namespace troupe::server {

base::result<std::vector<std::string>>
disk_place::list(const std::string& prefix) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{root_, error}, end;
       !error && entry != end; entry.increment(error))
    if (auto name = entry->path().filename().string(); name.starts_with(prefix))
      names.push_back(std::move(name));
  if (error && error != std::errc::no_such_file_or_directory
      && error != std::errc::not_a_directory)
    return base::error{base::error_kind::internal,
                       address() + " cannot be read: " + error.message()};
  return names;
}

base::result<void> disk_place::put(const std::string& name,
                                   const std::string& content) try {
  std::filesystem::create_directory(
    root_); // A parent may be an unmounted disk.
  base::replace_file(root_ / name, content);
  return {};
} catch (const std::filesystem::filesystem_error& failure) {
  return base::error{base::error_kind::internal, failure.what()};
}

base::result<bool> disk_place::delete_backup(const std::string& name) {
  std::error_code error;
  const auto removed = std::filesystem::remove_all(root_ / name, error);
  if (error)
    return base::error{base::error_kind::internal,
                       (root_ / name).string() + ": " + error.message()};
  return removed != 0;
}

base::result<std::vector<std::string>>
bucket_place::list(const std::string& prefix) {
  auto keys = client_.list(folder_.prefix + prefix);
  if (keys)
    for (auto& key : *keys)
      key.erase(0, folder_.prefix.size());
  return keys;
}

base::result<void> bucket_place::put(const std::string& name,
                                     const std::string& content) {
  return put_verified(client_, folder_.prefix + name, content);
}

base::result<bool> bucket_place::delete_backup(const std::string& name) {
  const auto deleted = delete_uploaded_backup(client_, folder_.prefix_of(name));
  if (!deleted)
    return deleted.error();
  return true;
}

} // namespace troupe::server
