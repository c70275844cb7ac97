#include "server/membership/site_promotion.hpp"

#include "base/wall_time.hpp"
#include "base/whole_file.hpp"
#include "cluster/links/beginning.hpp"
#include "server/backup/separation.hpp"
#include "server/membership/cluster_entry.hpp"
#include "server/membership/conflict_file.hpp"
#include "server/membership/directory_recovery.hpp"
#include "server/membership/kept_copy.hpp"
#include "server/membership/rejoin_file.hpp"
#include "server/membership/superseded_file.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/new_life.hpp"
#include "server/process/shutdown_guard.hpp"
#include "storage/encryption/conversion.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

namespace troupe::server {

namespace {

/// It has the time of the request and the hold of the Wills, in milliseconds.
/// The cluster of an earlier promotion that it replaces may follow.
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

/// The cluster of the earlier promotion in this site, or one of its generation.
cluster::links::cluster_id
replaced_cluster(const std::filesystem::path& directory,
                 cluster::links::node_id self) {
  if (!read_superseded(directory).empty())
    return cluster::links::promoted_from(read_membership(directory).id, self);
  const auto kept = read_kept_copy(directory);
  if (!kept)
    throw std::runtime_error{"the folder with its earlier data is gone"};
  return kept->promoted;
}

/// Takes the copy through as many recoveries as the cluster `replaced` has had.
/// The next one then supersedes that cluster, and skips the numbers that it has
/// used. Returns the options for that one.
recovery_options catch_up_with(const cluster::links::cluster_id& replaced,
                               const config::settings& from,
                               recovery_options options,
                               const std::filesystem::path& later) {
  const std::filesystem::path directory{from.node.data_dir};
  begin_separation(directory);
  bring_back_kept_copy(directory, later);
  remove_superseded(directory);
  for (bool is_behind = true; is_behind;) {
    recover_directory(from, options);
    begin_separation(directory);
    const auto next =
      cluster::links::recovered_from(read_membership(directory).id, 0);
    is_behind = cluster::links::supersedes(replaced, next);
  }
  // These shards may have messages that the lost node has acknowledged.
  if (std::filesystem::exists(later / "state.db")) {
    options.donors = {later};
    options.has_own_donor = true;
  }
  return options;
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
  if (std::string hex; request >> hex)
    if (const auto replaced = read_cluster_id(hex))
      options = catch_up_with(*replaced, from, options,
                              set_aside_folder(directory, accepted_ms));
  std::istringstream lines{recover_directory(from, options).text()};
  for (std::string line; std::getline(lines, line);)
    log.info("site.promotion", line);
  log.warning("site", "this node was promoted, and the site "
                        + from.cluster.site + " is active now");
}

} // namespace

base::result<cluster::members::promotion_preview>
request_promotion(const std::filesystem::path& directory,
                  const cluster::members::promotion_facts& facts,
                  const cluster::members::promotion_request& request,
                  log_writer& log) try {
  static std::mutex one_request;
  const std::lock_guard lock(one_request);
  auto preview = cluster::members::check_promotion(facts);
  const auto path = directory / promotion_file_name;
  if (!preview || !request.accepts_loss || std::filesystem::exists(path))
    return preview;
  auto line = std::to_string(base::wall_ms()) + ' '
              + std::to_string(request.will_hold.count());
  if (!preview->replaces.empty())
    line +=
      ' '
      + cluster::links::to_string(replaced_cluster(directory, facts.view.here));
  base::replace_file(path, line + '\n');
  log.warning("site", "the promotion is accepted, so this node restarts");
  restart_process_after(time_to_answer_promotion, log);
  return preview;
} catch (const std::exception& e) {
  return base::error{base::error_kind::internal,
                     std::string{"this node is not promoted, because the "
                                 "request cannot be stored: "}
                       + e.what()};
}

base::result<std::string>
request_fail_back(const std::filesystem::path& directory,
                  const cluster::members::promotion_facts& facts,
                  log_writer& log) try {
  using standing = cluster::members::node_list::standing;
  if (facts.view.superseded_by.empty())
    return base::error{
      base::error_kind::conflict,
      "this node keeps its data, because it knows of no promotion: wait until "
      "it reaches the promoted site and raises the alarm cluster_superseded"};
  const auto* self = facts.nodes.find(facts.view.here);
  const auto& all = facts.nodes.all();
  const auto contact =
    std::find_if(all.begin(), all.end(), [&](const auto& entry) {
      return self != nullptr && !entry.who.site.empty()
             && entry.who.site != self->who.site
             && (entry.is == standing::member || entry.is == standing::lost);
    });
  if (contact == all.end())
    return base::error{base::error_kind::conflict,
                       "this node knows no other site: troupe ctl alarms says "
                       "how it joins the recovered cluster"};
  const auto* reporter = facts.nodes.find(facts.view.superseded_by);
  // A copy that the site may still need is not given up.
  if (facts.position && reporter != nullptr
      && reporter->who.site == self->who.site)
    return base::error{base::error_kind::conflict,
                       "node " + reporter->who.name
                         + " of this node's own site has replaced the cluster. "
                           "After a promotion, this node rejoins by itself, "
                           "and can be promoted if that node is lost"};
  const auto now_ms = base::wall_ms();
  give_up_kept_copy(directory);
  begin_rejoin(directory,
               reporter != nullptr && reporter->is != standing::edge
                 ? reporter->who
                 : contact->who,
               now_ms);
  log.warning("site", "this node restarts to rejoin the promoted site");
  restart_process_after(time_to_answer_promotion, log);
  const auto& own = self->who;
  auto text = "node " + own.name + " restarts, and moves its data to "
              + set_aside_folder(directory, now_ms).string();
  if (self->is != standing::edge)
    text += "; troupe data export --data-dir with that folder prints the lost "
            "messages, and with --changes the lost changes; in the promoted "
            "site, run troupe ctl cluster join "
            + cluster::links::to_string(own.number) + ' ' + own.name + ' '
            + own.address + " --site " + own.site;
  return text;
} catch (const std::filesystem::filesystem_error& e) {
  return base::error{base::error_kind::internal,
                     std::string{"the request to rejoin cannot be stored: "}
                       + e.what()};
}

void restart_to_rejoin(const std::filesystem::path& directory,
                       const cluster::members::known_node& contact,
                       const cluster::links::cluster_id& promoted,
                       log_writer& log) {
  try {
    const auto now_ms = base::wall_ms();
    keep_copy(directory, now_ms, promoted);
    begin_rejoin(directory, contact, now_ms);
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
                          + ": keep that folder while the alarm site_promoted "
                            "lasts, and delete it when it is no longer needed");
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
