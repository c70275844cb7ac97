#pragma once
// Lets a cluster node outlast a disk that has no space left.

#include "config/load.hpp"
#include "server/monitoring/log.hpp"
#include "server/process/new_life.hpp"

#include <string_view>

namespace troupe::server {

/// A database cannot go on after a failed write, because the content of its
/// files is unknown. This function logs `error`, waits until the data directory
/// has space again, and restarts the program within the same process. If a
/// shutdown is requested first, the process exits with `exit_storage` instead.
[[noreturn]] void restart_when_disk_has_space(std::string_view error,
                                              const config::settings& settings,
                                              const new_lives& lives,
                                              log_writer& log);

} // namespace troupe::server
