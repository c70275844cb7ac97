#pragma once
// From the settings `[backup]` to the options of scheduled backups.

#include "config/sections.hpp"
#include "net/drivers/s3_client.hpp"
#include "server/backup/backup_schedule.hpp"
#include "server/backup/s3_backup.hpp"

#include <cstddef>
#include <optional>

namespace troupe::server {

struct schedule_options {
  struct upload_target {
    net::drivers::s3_options storage;
    s3_folder folder;
  };

  std::optional<backup_schedule> schedule; ///< none: there is no schedule
  std::size_t keep = 1;
  bool allow_unencrypted = false;
  /// None without a schedule, on an edge node, and for backups to a folder.
  std::optional<upload_target> upload;
};

/// Reads the files that the settings name.
/// @throws std::runtime_error  naming the setting that is wrong.
schedule_options schedule_options_of(const config::settings& settings);

/// The address and the credentials, which a restore needs too.
/// @throws std::runtime_error  naming the setting that is wrong.
net::drivers::s3_options s3_options_of(const config::backup_s3& settings);

} // namespace troupe::server
