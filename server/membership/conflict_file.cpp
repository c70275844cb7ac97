#include "server/membership/conflict_file.hpp"

#include <system_error>

namespace troupe::server {

health_rules::finding conflict_alarm(const std::filesystem::path& directory) {
  health_rules::finding alarm;
  alarm.name = "history_conflict";
  std::error_code error;
  for (std::filesystem::directory_iterator entry{directory, error};
       !error && entry != std::filesystem::directory_iterator{};
       entry.increment(error)) {
    const auto& folder = entry->path();
    std::error_code unreadable;
    if (!folder.filename().string().starts_with("set-aside-")
        || !std::filesystem::exists(folder / conflict_file_name, unreadable))
      continue;
    alarm.active = true;
    alarm.message =
      "the cluster has lost acknowledged data that this node had, probably "
      "because another node was started on an old copy of its disk. Export the "
      "messages with troupe data export --data-dir "
      + folder.string() + ", and then move or delete that folder";
    alarm.details.emplace_back("folder", folder.string());
    break;
  }
  return alarm;
}

} // namespace troupe::server
