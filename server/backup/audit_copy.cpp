#include "server/backup/audit_copy.hpp"

#include "storage/encryption/directory_keys.hpp"
#include "storage/encryption/stream_file.hpp"

#include <system_error>

namespace troupe::server {

base::result<std::vector<std::filesystem::path>>
copy_audit_files(const std::filesystem::path& from,
                 const std::filesystem::path& to, const storage::key_ring* keys,
                 bool encrypts) {
  namespace fs = std::filesystem;
  std::vector<fs::path> copies;
  for (const auto& entry : fs::directory_iterator{from}) {
    const auto name = entry.path().filename().string();
    if (!storage::is_audit_file(name) || fs::exists(to / name))
      continue;
    base::result<void> copied;
    if (keys != nullptr)
      copied = storage::copy_content(entry.path(), to / name, *keys, encrypts);
    else if (std::error_code error;
             !fs::copy_file(entry.path(), to / name, error))
      copied = base::error{base::error_kind::unavailable,
                           entry.path().string() + " cannot be copied to "
                             + to.string() + ": " + error.message()};
    if (copied)
      copies.push_back(to / name);
    else if (fs::exists(entry.path())) // A running broker may have rotated it.
      return copied.error();
  }
  return copies;
}

} // namespace troupe::server
