#include "cli/serve.hpp"

#include "admin/admin_service.hpp"
#include "base/background_task.hpp"
#include "server/broker.hpp"
#include "server/damage/damage_files.hpp"
#include "server/monitoring/log.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/new_life.hpp"
#include "server/process/service_manager.hpp"
#include "server/process/shutdown_guard.hpp"
#include "server/process/space_wait.hpp"
#include "server/process/start_resources.hpp"
#include "shard/record_error.hpp"
#include "storage/error.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <optional>
#include <stdexcept>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>

namespace troupe::cli {

namespace {

namespace asio = boost::asio;

/// A connection takes a file: as many as this process may have.
void raise_file_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

/// Linux doubles the table of file descriptors on demand. In a process with
/// several threads, that blocks the caller for 10 ms or more, and the caller is
/// a reactor that accepts a connection. Each entry takes 8 bytes.
void reserve_file_table() {
  constexpr rlim_t entries_max = 262'144;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    return;
  const int any = ::open("/", O_PATH | O_CLOEXEC);
  if (any < 0)
    return;
  const auto highest = std::min(limit.rlim_cur, entries_max) - 1;
  if (const int copy = ::fcntl(any, F_DUPFD_CLOEXEC, static_cast<int>(highest));
      copy >= 0)
    ::close(copy);
  ::close(any);
}

int fail(const std::exception& why,
         server::exit_code code = server::exit_unavailable) {
  const auto text = server::text_of_failure(&why);
  std::fprintf(stderr, "troupe: %s\n", text.c_str());
  // Without memory or threads, the libraries cannot end theirs in order.
  if (text == server::text_of_failure(nullptr))
    std::_Exit(code);
  return code;
}

} // namespace

int serve(const config::sources& sources, const config::loaded& from) {
  const auto& settings = from.values;
  std::signal(SIGPIPE, SIG_IGN);
  raise_file_limit();
  reserve_file_table();
  auto environment = server::take_service_environment();
  const auto lives = server::new_lives::take();
  std::optional<server::data_directory> files;
  std::optional<server::log_writer> log;
  std::optional<server::start_resources> while_it_starts{std::in_place};
  try {
    files.emplace(settings.node.data_dir);
    log.emplace(settings.log);
  } catch (const std::exception& e) {
    return fail(e);
  }
  for (const auto& x : from.warnings)
    log->warning("config", config::to_string(x));
  server::service_manager manager(
    std::move(environment),
    [&](const std::string& what) { log->warning("service manager", what); });
  asio::io_context control;
  server::broker* running = nullptr; // whenever `control` runs
  std::atomic<bool> waits_for_others{
    settings.cluster.enable
    || !settings.storage.encryption_key_command.empty()};
  server::shutdown_guard guard(
    settings.node.shutdown_timeout,
    {[&] { asio::post(control, [&] { running->reload(); }); },
     [&](int signal) {
       log->info("stopping", "signal " + std::to_string(signal));
       if (waits_for_others) { // perhaps for ever, and it has served nobody
         log->flush();
         std::_Exit(server::exit_success);
       }
       asio::post(control, [&] { running->stop(); });
     },
     [&] {
       log->warning(
         "stopping",
         "the graceful shutdown took longer than node.shutdown_timeout, so the "
         "broker exits without finishing it");
       log->flush();
     }});
  // For the service manager it was ready before, and has to go on living.
  base::background_task alive;
  if (lives.again() && manager.watchdog().count() != 0)
    alive.start({"watchdog", manager.watchdog() / 2}, [&manager] {
      manager.alive();
      return manager.watchdog() / 2;
    });
  try {
    server::broker one(sources, from, *log, manager, lives, control);
    admin::admin_service operators(one, control);
    running = &one;
    one.start(operators);
    waits_for_others = false;
    while_it_starts.reset();
    alive.stop();
    one.run();
  } catch (const server::start_error& e) {
    return fail(e, e.code());
  } catch (const storage::storage_error& e) {
    const auto* damage = dynamic_cast<const storage::damage_error*>(&e);
    const auto obstacle =
      damage == nullptr
        ? std::string{}
        : server::restart_to_repair(*damage, settings, lives, *log);
    const std::string_view error =
      obstacle.empty() ? e.what() : obstacle.c_str();
    if (settings.cluster.enable && waits_for_others
        && storage::is_out_of_space(error))
      server::restart_when_disk_has_space(error, settings, lives, *log);
    return fail(e, server::exit_storage);
  } catch (const shard::record_error& e) {
    return fail(e, server::exit_storage);
  } catch (const std::exception& e) {
    return fail(e);
  }
  log->info("stopped",
            "all clients were notified, and all actors have stopped");
  log->flush();
  return server::exit_success;
}

} // namespace troupe::cli
