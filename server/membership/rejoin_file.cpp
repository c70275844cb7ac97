#include "server/membership/rejoin_file.hpp"

#include "base/whole_file.hpp"
#include "server/backup/audit_copy.hpp"
#include "server/membership/conflict_file.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/conversion.hpp"

#include <array>
#include <cstdint>
#include <sstream>
#include <string>
#include <system_error>
#include <tuple>

namespace troupe::server {

namespace {

/// Its line is `MILLISECONDS NUMBER NAME ADDRESS`.
constexpr auto rejoin_file_name = "rejoin";

/// What belongs to the old history, apart from the file `format`. Backups, the
/// audit log and the operator's own files stay where they are.
constexpr std::array files_of_old_history{
  "state.db",       "log.db",     "state.new",       "members",
  "RECOVERY_POINT", "superseded", conflict_file_name};

struct stored_rejoin {
  std::int64_t began_ms = 0;
  cluster::members::known_node contact{};
};

std::optional<stored_rejoin>
read_stored_rejoin(const std::filesystem::path& directory) {
  const auto path = directory / rejoin_file_name;
  if (!std::filesystem::exists(path))
    return std::nullopt;
  std::istringstream in{base::read_whole_file(path, 4'096)};
  stored_rejoin stored;
  std::uint64_t number = 0;
  if (!(in >> stored.began_ms >> number >> stored.contact.name
        >> stored.contact.address))
    throw std::filesystem::filesystem_error{
      "this file is damaged, so start the node with an empty data directory",
      path, std::make_error_code(std::errc::bad_message)};
  stored.contact.number = cluster::links::node_id{number};
  return stored;
}

} // namespace

void begin_rejoin(const std::filesystem::path& directory,
                  const cluster::members::known_node& contact,
                  std::int64_t now_ms) {
  base::replace_file(directory / rejoin_file_name,
                     std::to_string(now_ms) + ' '
                       + cluster::links::to_string(contact.number) + ' '
                       + contact.name + ' ' + contact.address + '\n');
}

std::filesystem::path set_aside_folder(const std::filesystem::path& directory,
                                       std::int64_t at_ms) {
  return directory / ("set-aside-" + std::to_string(at_ms));
}

void move_history(const std::filesystem::path& from,
                  const std::filesystem::path& to) {
  const auto move_file = [&](const char* name) {
    if (std::filesystem::exists(from / name))
      std::filesystem::rename(from / name, to / name);
  };
  for (const auto* name : files_of_old_history)
    move_file(name);
  storage::sync_file_system(to);
  move_file("format");
  move_file(storage::format_copy_name);
  storage::sync_file_system(to);
}

std::filesystem::path set_data_aside(const std::filesystem::path& directory) {
  const auto stored = read_stored_rejoin(directory);
  if (!stored)
    return {};
  auto folder = set_aside_folder(directory, stored->began_ms);
  // Once `format` has moved, the directory's data is of the new history.
  if (std::filesystem::exists(folder / "format"))
    return {};
  std::filesystem::create_directory(folder);
  std::filesystem::remove(directory / "promote");
  // The originals stay, so a disk without room for the copies loses nothing.
  std::ignore = copy_audit_files(directory, folder, nullptr);
  move_history(directory, folder);
  return folder;
}

std::optional<cluster::members::known_node>
read_rejoin_contact(const std::filesystem::path& directory) {
  const auto stored = read_stored_rejoin(directory);
  return stored ? std::optional{stored->contact} : std::nullopt;
}

std::filesystem::path
read_rejoin_folder(const std::filesystem::path& directory) {
  const auto stored = read_stored_rejoin(directory);
  return stored ? set_aside_folder(directory, stored->began_ms)
                : std::filesystem::path{};
}

void end_rejoin(const std::filesystem::path& directory) {
  if (std::filesystem::remove(directory / rejoin_file_name))
    storage::sync_file_system(directory);
}

} // namespace troupe::server
