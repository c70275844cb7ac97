#include "server/damage/damage_files.hpp"

#include "base/wall_time.hpp"
#include "base/whole_file.hpp"
#include "cluster/members/repair.hpp"
#include "server/backup/separation.hpp"
#include "server/process/shutdown_guard.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"

#include <algorithm>
#include <fstream>
#include <mutex>
#include <sstream>
#include <sys/stat.h>
#include <sys/sysmacros.h>

namespace troupe::server {

namespace {

constexpr std::string_view keeps_state_line = "keeps-state";

/// The file has the time in milliseconds, the error on a second line, and
/// perhaps `keeps_state_line`.
std::optional<damage_note> read_note(const std::filesystem::path& directory,
                                     const std::filesystem::path& file) {
  std::ifstream in{file};
  damage_note note;
  if (!(in >> note.found_ms) || !std::getline(in >> std::ws, note.error))
    return std::nullopt;
  std::string word;
  note.verifies_state = !(in >> word) || word != keeps_state_line;
  note.folder = directory / ("set-aside-" + std::to_string(note.found_ms));
  return note;
}

/// The advice of an error is for a node without peers.
std::string without_advice(std::string_view error) {
  return std::string{error.substr(0, error.find("; "))};
}

/// Returns the source of the directory's mount, such as /dev/sda1.
std::string device_of(const std::filesystem::path& directory) {
  struct stat about {};
  if (::stat(directory.c_str(), &about) != 0)
    return "unknown";
  auto number = std::to_string(major(about.st_dev)) + ':'
                + std::to_string(minor(about.st_dev));
  std::ifstream mounts{"/proc/self/mountinfo"};
  for (std::string line; std::getline(mounts, line);) {
    std::string skipped;
    std::string device;
    std::istringstream{line} >> skipped >> skipped >> device;
    if (const auto at = line.find(" - "); device == number && at != line.npos) {
      std::istringstream{line.substr(at + 3)} >> skipped >> device;
      return device;
    }
  }
  return number;
}

} // namespace

bool has_peers_to_repair_from(const std::filesystem::path& directory) try {
  const auto member = storage::data_format::read(directory).member;
  return member && (member->voters != 1 || member->is_edge)
         && !std::filesystem::exists(directory / separation_file_name);
} catch (const std::runtime_error&) {
  return false;
}

std::string restart_to_repair(const storage::damage_error& error,
                              const config::settings& settings,
                              const new_lives& lives, log_writer& log) {
  const std::filesystem::path directory{settings.node.data_dir};
  if (!settings.cluster.enable || !has_peers_to_repair_from(directory))
    return {};
  static std::mutex one_thread;
  const std::lock_guard lock(one_thread);
  const auto problem = without_advice(error.what());
  log.error("storage.damage",
            problem + "; this node restarts to get the data from its peers");
  try {
    if (!read_requested_repair(directory))
      base::replace_file(
        directory / damage_file_name,
        std::to_string(base::wall_ms()) + '\n' + problem + '\n'
          + (error.is_of_state() ? "" : std::string{keeps_state_line} + '\n'));
    log.flush();
    if (!shutdown_requested())
      log.error("storage.damage",
                "this node does not repair itself again, because "
                  + begin_again(lives) + ". Replace the disk "
                  + device_of(directory));
  } catch (const std::filesystem::filesystem_error& e) {
    log.error("storage.damage",
              std::string{"the repair cannot be requested: "} + e.what());
    log.flush();
    return e.what();
  }
  log.flush();
  return {};
}

void repair_format(const std::filesystem::path& directory) {
  if (!storage::data_format::needs_copy(directory))
    return;
  const auto now = std::to_string(base::wall_ms());
  const auto folder = directory / ("set-aside-" + now);
  std::filesystem::create_directory(folder);
  base::replace_file(folder / damage_file_name,
                     now + "\nthe file format differed from its copy\n");
  storage::data_format::read(directory).write(directory);
}

std::optional<damage_note>
read_requested_repair(const std::filesystem::path& directory) {
  return read_note(directory, directory / damage_file_name);
}

std::vector<damage_note> read_repairs(const std::filesystem::path& directory) {
  std::vector<damage_note> repairs;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error};
       !error && entry != std::filesystem::directory_iterator{};
       entry.increment(error))
    if (auto note = read_note(directory, entry->path() / damage_file_name);
        note && note->folder.filename() == entry->path().filename())
      repairs.push_back(std::move(*note));
  std::ranges::sort(repairs, {}, &damage_note::found_ms);
  return repairs;
}

std::string read_missing(const std::filesystem::path& directory) {
  std::string line;
  if (const auto repairs = read_repairs(directory); !repairs.empty())
    std::getline(std::ifstream{repairs.back().folder
                               / cluster::members::missing_file_name},
                 line);
  return line;
}

health_rules::finding damage_alarm(const std::filesystem::path& directory,
                                   std::string_view error,
                                   std::string_view remedy) {
  const auto device = device_of(directory);
  return {"disk_damaged",
          true,
          "the disk " + device + " has damaged data in " + directory.string()
            + " (" + without_advice(error) + "). " + std::string{remedy},
          {{"device", device}, {"directory", directory.string()}}};
}

health_rules::finding damage_alarm(const std::filesystem::path& directory,
                                   const std::vector<damage_note>& repairs) {
  if (repairs.empty())
    return {"disk_damaged"};
  const auto& last = repairs.back();
  auto alarm = damage_alarm(
    directory, last.error,
    "This node has set the data aside in " + last.folder.string()
      + ", and gets it from its peers. Check or replace the disk, and then "
        "delete that folder");
  alarm.details.emplace_back("folder", last.folder.string());
  alarm.details.emplace_back("repairs", std::to_string(repairs.size()));
  return alarm;
}

} // namespace troupe::server
