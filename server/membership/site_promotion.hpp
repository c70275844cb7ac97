#pragma once
// The restarts of a forced promotion (ADR 45) and of a conflict between logs. A
// running node only stores what is to be done, and the next start does it
// before it opens the databases.

#include "base/result.hpp"
#include "cluster/members/promotion.hpp"
#include "config/load.hpp"
#include "server/monitoring/log.hpp"
#include "server/process/start_wait.hpp"

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::storage {
class key_ring;
} // namespace troupe::storage

namespace troupe::server {

/// Previews or refuses a promotion. If the loss is accepted, it stores the
/// request, and restarts the process once there has been time to answer the
/// operator. `log` outlives that. Any thread.
base::result<cluster::members::promotion_preview>
request_promotion(const std::filesystem::path& directory,
                  const cluster::members::promotion_facts& facts,
                  const cluster::members::promotion_request& request,
                  log_writer& log);

/// Restarts a superseded node of the lost site, which then sets its data aside
/// and joins the other site. Returns what to tell the operator. Any thread.
base::result<std::string>
request_fail_back(const std::filesystem::path& directory,
                  const cluster::members::promotion_facts& facts,
                  log_writer& log);

/// Restarts the process, which then joins the cluster of `contact` without its
/// data. If that cannot be stored, it logs why, and the node stays stopped.
void restart_to_rejoin(const std::filesystem::path& directory,
                       const cluster::members::known_node& contact,
                       const cluster::links::cluster_id& promoted,
                       log_writer& log);

/// Restarts at once to rejoin, because committed entries conflict with those of
/// `leader`. It returns only if that fails, and has logged why. Any thread.
void restart_after_conflict(const std::filesystem::path& directory,
                            const cluster::members::known_node& leader,
                            std::string_view what, log_writer& log);

/// Carries out what one of those has stored. A promotion that expires or fails
/// before it has changed anything is logged and dropped. A later failure is
/// thrown.
void follow_promotion(const config::settings& from,
                      std::shared_ptr<const storage::key_ring> keys,
                      log_writer& log, start_wait& wait);

} // namespace troupe::server
