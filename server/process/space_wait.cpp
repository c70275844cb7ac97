#include "server/process/space_wait.hpp"

#include "server/process/exit_codes.hpp"
#include "server/process/shutdown_guard.hpp"
#include "server/text/table.hpp"
#include "storage/disk_probe.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <thread>

namespace troupe::server {

namespace {

/// A graceful shutdown cannot finish after a failed write.
void exit_if_shutting_down(std::string_view error, log_writer& log) {
  if (!shutdown_requested())
    return;
  log.error(
    "storage",
    std::string{error} + "; the broker was asked to stop, and exits with code "
      + std::to_string(exit_storage) + ". No acknowledged message is lost");
  log.flush();
  std::_Exit(exit_storage);
}

} // namespace

void restart_when_disk_has_space(std::string_view error,
                                 const config::settings& settings,
                                 const new_lives& lives, log_writer& log) {
  // The databases need some space to open, whatever the settings are.
  constexpr std::uint64_t needed_min = std::uint64_t{32} << 20;
  const std::uint64_t full = settings.storage.full_space.count;
  const auto needed = std::max<std::uint64_t>(
    needed_min, full + full / 10 + settings.storage.reserve.count);
  const std::string directory = settings.node.data_dir;
  exit_if_shutting_down(error, log);
  log.error("storage", std::string{error}
                         + "; this node stores nothing more, and restarts "
                           "itself when "
                         + print_bytes(needed) + " are free in " + directory
                         + ". No acknowledged message is lost");
  while (true) {
    std::this_thread::sleep_for(std::chrono::seconds{1});
    exit_if_shutting_down(error, log);
    if (!storage::can_allocate(directory, needed))
      continue;
    log.info("storage", "the disk has space again: this node restarts");
    log.flush();
    exit_if_shutting_down(error, log);
    const auto obstacle = begin_again(lives);
    log.warning("storage",
                "this node tries again in a minute to restart: " + obstacle);
    std::this_thread::sleep_for(std::chrono::minutes{1});
  }
}

} // namespace troupe::server
