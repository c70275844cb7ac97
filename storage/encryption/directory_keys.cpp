#include "storage/encryption/directory_keys.hpp"

#include "storage/data_format.hpp"
#include "storage/encryption/file_header.hpp"
#include "storage/encryption/stream_file.hpp"
#include "storage/encryption/torn_logs.hpp"
#include "storage/error.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <system_error>

namespace troupe::storage {

namespace {

[[noreturn]] void fail_to_read(const std::filesystem::path& path,
                               const std::error_code& why) {
  throw unavailable_error{path.string() + " cannot be read: " + why.message()
                          + "; run as the user who owns the data"};
}

void add_data_files(const std::filesystem::path& directory, bool is_database,
                    std::vector<data_file>& files) {
  std::error_code error;
  const std::filesystem::directory_iterator entries{directory, error};
  if (error && error != std::errc::no_such_file_or_directory)
    fail_to_read(directory, error);
  for (const auto& entry : entries) {
    const auto name = entry.path().filename().string();
    // A directory has no size, and a running broker deletes files meanwhile.
    const auto bytes = entry.file_size(error);
    if (error || bytes == 0
        || !(is_database || name.ends_with(".rows.gz") || is_audit_file(name))
        || name == conversion_file_name)
      continue;
    const std::unique_ptr<std::FILE, file_closer> file{
      std::fopen(entry.path().c_str(), "rbe")};
    if (!file && errno == ENOENT)
      continue;
    std::string header(file_header_size, '\0');
    if (file)
      header.resize(std::fread(header.data(), 1, header.size(), file.get()));
    if (!file || std::ferror(file.get()) != 0)
      fail_to_read(entry.path(), {errno, std::generic_category()});
    if (has_encryption_mark(header) && header.size() < file_header_size)
      continue; // It ends inside its header, so it is empty.
    files.push_back({entry.path(), bytes, has_encryption_mark(header),
                     key_id_in(header).value_or("")});
  }
}

void add_to_id_list(std::string& list, const std::string& id) {
  list.append(list.empty() ? "" : ", ").append(id);
}

/// Returns whether the directory is encrypted, after checking its keys.
bool check_encryption(const std::filesystem::path& directory,
                      const key_ring* keys) {
  const auto state = data_format::read(directory).encryption;
  if (state == encryption_state::converting)
    throw storage_error{
      "the conversion of " + directory.string()
      + " was interrupted: run troupe encryption convert again, with --decrypt "
        "if the data is to be plain"};
  if (state == encryption_state::plain)
    return false;
  require_keys(directory, keys);
  return true;
}

} // namespace

bool is_audit_file(const std::filesystem::path& file) {
  const auto name = file.filename().string();
  return name.starts_with("audit") && name.find(".jsonl") != std::string::npos;
}

std::vector<data_file>
list_convertible_files(const std::filesystem::path& directory) {
  std::vector<data_file> files;
  for (const auto* name : database_names)
    add_data_files(directory / name, true, files);
  add_data_files(directory, false, files);
  return files;
}

std::vector<data_file> list_data_files(const std::filesystem::path& directory) {
  auto files = list_convertible_files(directory);
  std::erase_if(files, [](const data_file& file) {
    return !file.is_encrypted && is_audit_file(file.path);
  });
  return files;
}

std::map<std::string, key_usage>
usage_of_keys(const std::filesystem::path& directory) {
  std::map<std::string, key_usage> usage;
  for (const auto& file : list_data_files(directory)) {
    ++usage[file.key_id].files;
    usage[file.key_id].bytes += file.bytes;
  }
  return usage;
}

void require_keys(const std::filesystem::path& directory,
                  const key_ring* keys) {
  std::string lacking;
  for (const auto& [id, usage] : usage_of_keys(directory)) {
    if (keys != nullptr)
      keys->throw_if_unavailable(id);
    if (!id.empty() && (keys == nullptr || keys->find(id) == nullptr))
      add_to_id_list(lacking, id);
  }
  if (keys == nullptr)
    throw storage_error{"missing encryption key: " + directory.string()
                        + " is encrypted"
                        + (lacking.empty() ? "" : " with the key " + lacking)
                        + "; name its key file in storage.encryption_key_file"};
  if (lacking.empty())
    return;
  std::string present;
  for (const auto& key : keys->all())
    add_to_id_list(present, key.id);
  throw storage_error{"wrong encryption key: " + directory.string()
                      + " needs the key " + lacking + ", but " + keys->file()
                      + " has only " + present
                      + "; use the right key file, or add that key to it"};
}

void prepare_encryption(const std::filesystem::path& directory,
                        std::uint32_t shards, const key_ring* keys) {
  const bool has_format = data_format::exists(directory);
  if ((has_format && check_encryption(directory, keys)) || keys == nullptr)
    return;
  const bool has_databases = std::any_of(
    database_names.begin(), database_names.end(), [&](const char* name) {
      return std::filesystem::exists(directory / name);
    });
  if (has_databases && !has_format)
    return; // `require_format` refuses this directory as damaged.
  if (has_databases)
    throw storage_error{
      directory.string()
      + " is not encrypted, but storage.encryption_key_file is set: run troupe "
        "encryption convert while the broker is stopped, or remove the "
        "setting"};
  auto format = has_format ? data_format::read(directory)
                           : data_format{data_format::initial, shards};
  format.encryption = encryption_state::encrypted;
  format.write(directory);
}

std::shared_ptr<const key_ring>
unlock_directory(const std::filesystem::path& directory,
                 std::shared_ptr<const key_ring> keys) {
  if (!check_encryption(directory, keys.get()))
    return nullptr;
  for (const auto* name : database_names)
    repair_torn_logs(directory / name, *keys);
  return keys;
}

} // namespace troupe::storage
