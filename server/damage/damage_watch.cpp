#include "server/damage/damage_watch.hpp"

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "base/wall_time.hpp"
#include "server/membership/membership.hpp"
#include "server/operator_interfaces.hpp"
#include "storage/encryption/directory_keys.hpp"

#include <algorithm>

namespace troupe::server {

namespace {

/// Each pass waits for so many bytes first, so that little data is not read all
/// the time.
constexpr std::uint64_t bytes_between_passes = std::uint64_t{64} << 20;
constexpr std::chrono::seconds between_damage_looks{1};
constexpr std::chrono::milliseconds damaged_data_stays = std::chrono::days{7};

/// A leader has every committed entry.
bool have_all_shards_leaders(const cluster::members::cluster_view& view) {
  return !view.shards.empty()
         && std::ranges::all_of(view.shards, [](const auto& group) {
              return group.majority
                     && group.leader != cluster::links::node_id::none;
            });
}

} // namespace

damage_watch::damage_watch(actors::node& node, const membership& cluster,
                           operator_interfaces& operators,
                           const config::settings& settings,
                           const std::atomic<bool>& serves, log_writer& log)
  : node_(node),
    cluster_(cluster),
    operators_(operators),
    settings_(settings),
    serves_(serves),
    log_(log),
    repairs_(read_repairs(settings.node.data_dir)) {
  task_.start({.name = "verifier",
               .on_error =
                 [this](const std::string& what) {
                   log_.warning("storage.damage",
                                "the files cannot be verified: " + what);
                 }},
              [this] {
                verify_files();
                return base::background_task::at_once;
              });
}

void damage_watch::verify_files() {
  const bool verifies = settings_.storage.verify_rate.count != 0;
  if (!pace(bytes_between_passes) || !verifies || !found_.empty())
    return;
  const storage::scrub_pace slowly = [this](std::uint64_t bytes) {
    return pace(bytes);
  };
  try {
    node_.storage()->log().scrub(slowly);
    node_.storage()->state().scrub(slowly);
  } catch (const storage::damage_error& e) {
    found_ = e.what();
  }
}

bool damage_watch::pace(std::uint64_t bytes) {
  const std::uint64_t rate = settings_.storage.verify_rate.count;
  const auto until =
    clock::now()
    + (rate == 0 ? between_damage_looks
                 : std::chrono::microseconds{bytes * 1'000'000 / rate});
  while (true) {
    const auto now = clock::now();
    if (now >= look_at_) {
      look_at_ = now + between_damage_looks;
      look();
    }
    if (now >= until)
      return !task_.stop_token().stop_requested();
    if (!base::sleep_for(std::min(until, look_at_) - now, task_.stop_token()))
      return false;
  }
}

void damage_watch::look() {
  const std::filesystem::path directory{settings_.node.data_dir};
  if (found_.empty()) // Some readers only fail their own request.
    found_ = node_.storage()->state().damage();
  if (found_.empty() && repairs_.empty() && told_.empty())
    return;
  repairs_ = read_repairs(directory);
  const auto view = cluster_.view();
  if (view && have_all_shards_leaders(*view))
    discard_damaged_data();
  if (!serves_.load())
    return;
  if (found_.empty())
    return tell(damage_alarm(directory, repairs_));
  if (!view || !has_peers_to_repair_from(directory))
    return tell(damage_alarm(
      directory, found_,
      "This node has no peers, and stops when it needs that data. Restore a "
      "backup on another disk"));
  tell(damage_alarm(
    directory, found_,
    "This node goes on serving, and drains and repairs itself as soon as that "
    "is safe"
      + (obstacle_.empty() ? "" : ". It waits because " + obstacle_)
      + ". Check or replace the disk"));
  if (clock::now() >= repair_at_)
    try_repair();
}

void damage_watch::try_repair() {
  constexpr std::chrono::seconds pause_min{3};
  const auto began = clock::now();
  const auto prepared = operators_.prepare_repair();
  if (prepared) // A peer has a whole state, so this one may go if it is
                // damaged.
    return node_.storage()->fail("the node cannot restart for its repair",
                                 storage::damage_error{found_, true});
  obstacle_ = prepared.error().message;
  // An attempt may have made the peers read all their data.
  repair_at_ = clock::now() + pause_min + 4 * (clock::now() - began);
}

void damage_watch::tell(health_rules::finding alarm) {
  if (std::exchange(told_, alarm.message) == alarm.message)
    return;
  if (alarm.active)
    node_.alarms().raise(alarm.name, std::move(alarm.message),
                         std::move(alarm.details), base::wall_ms());
  else
    node_.alarms().clear(alarm.name, base::wall_ms());
}

/// Keeps only the latest copy, and that only if the disk has room.
void damage_watch::discard_damaged_data() {
  std::error_code ignored; // The next look tries again.
  const bool lacks_space =
    std::filesystem::space(settings_.node.data_dir, ignored).available
    < settings_.storage.low_space.count;
  for (const auto& repair : repairs_) {
    const bool is_old =
      base::wall_ms() - repair.found_ms > damaged_data_stays.count();
    if (!is_old && !lacks_space && &repair == &repairs_.back())
      continue;
    if (std::filesystem::exists(repair.folder / "log.db", ignored))
      log_.info("storage.damage",
                "every shard has a leader, so the damaged databases in "
                  + repair.folder.string() + " are deleted");
    for (const auto* name : storage::database_names)
      std::filesystem::remove_all(repair.folder / name, ignored);
    if (is_old)
      std::filesystem::remove_all(repair.folder, ignored);
  }
}

} // namespace troupe::server
