#include "server/membership/site_promotion.hpp"

#include "base/wall_time.hpp"
#include "base/whole_file.hpp"
#include "server/backup/separation.hpp"
#include "server/membership/conflict_file.hpp"
#include "server/membership/directory_recovery.hpp"
#include "server/membership/rejoin_file.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/new_life.hpp"
#include "server/process/shutdown_guard.hpp"
#include "storage/encryption/conversion.hpp"

#include <cstdint>
#include <cstdlib>
#include <exception>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <utility>

namespace troupe::server {

namespace {

/// It has the time of the request and the hold of the Wills, in milliseconds.
constexpr auto promotion_file_name = "promote";

/// The active site may have returned while the node was stopped, and must not
/// be superseded on the strength of an old decision.
constexpr std::chrono::milliseconds promotion_request_lasts =
  std::chrono::minutes{10};

/// The answer to the operator waits a second for the audit log.
constexpr std::chrono::milliseconds time_to_answer_promotion{3'000};
/// A node that was promoted itself has clients to disconnect.
constexpr std::chrono::milliseconds time_to_leave_old_cluster{1'000};

void restart_process_after(std::chrono::milliseconds delay, log_writer& log) {
  std::thread([delay, &log] {
    std::this_thread::sleep_for(delay);
    if (shutdown_requested())
      return;
    log.flush();
    // It happens once, so earlier restarts must not prevent it.
    const auto why = begin_again(new_lives{});
    log.error("site", "the broker cannot restart itself, because " + why
                        + ". Start it again to continue");
    log.flush();
    std::_Exit(exit_failure);
  }).detach();
}

void promote_directory(const config::settings& from, recovery_options options,
                       log_writer& log) {
  const std::filesystem::path directory{from.node.data_dir};
  std::istringstream request{
    base::read_whole_file(directory / promotion_file_name, 4'096)};
  std::int64_t accepted_ms = 0;
  if (std::int64_t hold_ms = 0; request >> accepted_ms >> hold_ms)
    options.will_hold = std::chrono::milliseconds{hold_ms};
  if (accepted_ms < base::wall_ms() - promotion_request_lasts.count()
      && !std::filesystem::exists(directory / separation_file_name))
    return log.warning("site",
                       "a request to promote this node is dropped, because it "
                       "is older than ten minutes: check troupe ctl site "
                       "status, and repeat troupe ctl site promote if needed");
  options.promotes_site = true;
  std::istringstream lines{recover_directory(from, options).text()};
  for (std::string line; std::getline(lines, line);)
    log.info("site.promotion", line);
  log.warning("site", "this node was promoted, and the site "
                        + from.cluster.site + " is active now");
}

} // namespace

base::result<void> restart_to_promote(const std::filesystem::path& directory,
                                      std::chrono::milliseconds will_hold,
                                      log_writer& log) {
  try {
    base::replace_file(directory / promotion_file_name,
                       std::to_string(base::wall_ms()) + ' '
                         + std::to_string(will_hold.count()) + '\n');
  } catch (const std::filesystem::filesystem_error& e) {
    return base::error{base::error_kind::internal,
                       std::string{"this node is not promoted, because the "
                                   "request cannot be stored: "}
                         + e.what()};
  }
  log.warning("site", "the promotion is accepted, so this node restarts");
  restart_process_after(time_to_answer_promotion, log);
  return {};
}

void restart_to_rejoin(const std::filesystem::path& directory,
                       const cluster::members::known_node& contact,
                       log_writer& log) {
  try {
    begin_rejoin(directory, contact);
  } catch (const std::filesystem::filesystem_error& e) {
    return log.error("site", std::string{"this node cannot rejoin its promoted "
                                         "site by itself: "}
                               + e.what());
  }
  log.warning("site", "this node's site was promoted, as node " + contact.name
                        + " reports, so this node restarts and rejoins");
  restart_process_after(time_to_leave_old_cluster, log);
}

void restart_after_conflict(const std::filesystem::path& directory,
                            const cluster::members::known_node& leader,
                            std::string_view what, log_writer& log) {
  static std::mutex one_reactor;
  const std::lock_guard lock(one_reactor);
  const auto text = std::string{what} + " on node " + leader.name;
  log.error("cluster.conflict",
            text + ", so this node sets its data aside and joins again");
  try {
    base::replace_file(directory / conflict_file_name, text + '\n');
    begin_rejoin(directory, leader);
  } catch (const std::filesystem::filesystem_error& e) {
    return log.error("cluster",
                     std::string{"the data cannot be set aside: "} + e.what());
  }
  log.flush();
  if (!shutdown_requested())
    log.error("cluster", "the broker cannot restart itself, because "
                           + begin_again(new_lives{})
                           + ". Start it again to continue");
}

void follow_promotion(const config::settings& from,
                      std::shared_ptr<const storage::key_ring> keys,
                      log_writer& log, start_wait& wait) {
  const std::filesystem::path directory{from.node.data_dir};
  if (const auto folder = set_data_aside(directory); !folder.empty())
    log.warning("site", "the earlier data of this node is now in "
                          + folder.string()
                          + ": delete that folder when it is no longer needed");
  if (const auto alarm = conflict_alarm(directory); alarm.active)
    wait.raise({alarm.name, alarm.message, alarm.details, base::wall_ms()});
  if (!std::filesystem::exists(directory / promotion_file_name))
    return;
  wait.set("recovering its shards to promote its site");
  try {
    promote_directory(from, {.keys = std::move(keys)}, log);
  } catch (const std::exception& e) {
    if (std::filesystem::exists(directory / separation_file_name))
      throw; // The next start goes on with it.
    log.error("site", std::string{"the promotion has failed: "} + e.what());
  }
  wait.set(std::string{});
  // A second recovery would end the history that the node is about to begin.
  std::filesystem::remove(directory / promotion_file_name);
  storage::sync_file_system(directory);
}

} // namespace troupe::server
