#pragma once
// The files that lead a node from finding damage to its repair (ADR 71). The
// file `damage` requests the repair. It then moves into the folder with the
// damaged data, and keeps the alarm raised.

#include "config/load.hpp"
#include "server/monitoring/health_rules.hpp"
#include "server/monitoring/log.hpp"
#include "server/process/new_life.hpp"
#include "storage/error.hpp"

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

inline constexpr auto damage_file_name = "damage";

struct damage_note {
  std::int64_t found_ms = 0;
  std::filesystem::path folder; ///< for the damaged data
  std::string error;
  bool verifies_state = true; ///< see `cluster::members::repair_options`
};

/// Whether the directory is of a cluster node that has had other voters.
bool has_peers_to_repair_from(const std::filesystem::path& directory);
/// If the node has peers, this function requests the repair and restarts the
/// program. Damage in the log alone gives up no state that still opens. Any
/// thread.
/// @returns why the request could not be written, or an empty text.
std::string restart_to_repair(const storage::damage_error& error,
                              const config::settings& settings,
                              const new_lives& lives, log_writer& log);

/// Writes a damaged file `format` again from its copy, and leaves a note.
void repair_format(const std::filesystem::path& directory);

/// Returns the repair that the next start has to do.
std::optional<damage_note>
read_requested_repair(const std::filesystem::path& directory);
/// Returns the repairs whose folders exist, with the latest one last.
std::vector<damage_note> read_repairs(const std::filesystem::path& directory);
/// Says what the last repair has left for the peers to supply, if anything.
std::string read_missing(const std::filesystem::path& directory);

/// Returns `disk_damaged`, which names the device of the directory.
health_rules::finding damage_alarm(const std::filesystem::path& directory,
                                   std::string_view error,
                                   std::string_view remedy);
/// The same for `repairs`. It is not active if there are none.
health_rules::finding damage_alarm(const std::filesystem::path& directory,
                                   const std::vector<damage_note>& repairs);

} // namespace troupe::server
