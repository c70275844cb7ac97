#include "server/settings/encryption_keys.hpp"

#include <algorithm>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace troupe::server {

namespace {

/// Both paths exist, or the answer is false.
bool is_in_directory(const std::filesystem::path& file,
                     const std::filesystem::path& directory) {
  std::error_code error;
  const auto inner = std::filesystem::canonical(file, error);
  const auto outer = std::filesystem::canonical(directory, error);
  return !outer.empty()
         && std::mismatch(outer.begin(), outer.end(), inner.begin(),
                          inner.end())
                .first
              == outer.end();
}

} // namespace

std::shared_ptr<const storage::key_ring>
encryption_keys_of(const config::settings& settings) {
  const auto& file = settings.storage.encryption_key_file;
  if (file.empty())
    return nullptr;
  auto keys = storage::key_ring::read(file);
  if (!keys)
    throw std::runtime_error{"storage.encryption_key_file: "
                             + keys.error().message};
  if (is_in_directory(file, settings.node.data_dir))
    throw std::runtime_error{
      "storage.encryption_key_file: " + file
      + " is in the data directory, so a copy of the data would have its key; "
        "move the file elsewhere, such as to /etc/troupe"};
  return std::make_shared<const storage::key_ring>(std::move(*keys));
}

bool is_key_file_public(const config::settings& settings) {
  using std::filesystem::perms;
  std::error_code error;
  const auto status =
    std::filesystem::status(settings.storage.encryption_key_file, error);
  return !error && (status.permissions() & perms::others_read) != perms::none;
}

} // namespace troupe::server
