#include "server/devices/device_service.hpp"

#include "actors/clients/access/shared_revocations.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/devices/file_store.hpp"
#include "actors/devices/job_driver.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "net/crl_store.hpp"
#include "server/devices/expiry_alarm.hpp"
#include "server/monitoring/log.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace troupe::server {

device_service::device_service(actors::shared_state& node, log_writer& log,
                               const certificate_settings& certificates)
  : node_(node),
    log_(log) {
  change(certificates);
  start_task("devices", [this] {
    maintain_shards();
    return false;
  });
  start_task("jobs", [this, jobs = std::make_shared<actors::job_driver>(node)] {
    return jobs->step(leads());
  });
  start_task("device files", [this] {
    if (leads())
      report("erasing unused files", actors::erase_unused_file_parts(node_));
    return false;
  });
  start_task("expiries", [this, expiries = std::make_shared<expiry_alarm>()] {
    std::unique_lock lock(mutex_);
    const auto warning_time = warning_time_;
    lock.unlock();
    report("counting expiring certificates",
           expiries->step(node_, leads(), warning_time));
    return false;
  });
  if (!node.clustered())
    return;
  start_task(
    "revocations",
    [this, publisher = std::make_shared<actors::revocation_publisher>()] {
      std::unique_lock lock(mutex_);
      auto lists = revoked_;
      lock.unlock();
      report("sharing revocation lists",
             publisher->step(node_, std::move(lists)));
      return false;
    });
}

void device_service::change(const certificate_settings& certificates) {
  auto lists = std::make_shared<net::revocation_lists>();
  for (const auto& listener : certificates.listeners)
    if (listener.tls && listener.tls->crls() && node_.clustered())
      for (const auto& [key, list] : listener.tls->crls()->revoked())
        (*lists)[key].unite(list);
  const std::lock_guard lock(mutex_);
  warning_time_ = certificates.warning_time;
  revoked_ = std::move(lists);
}

void device_service::stop() {
  for (auto& task : tasks_)
    task.request_stop();
  tasks_.clear();
}

void device_service::start_task(const char* name, std::function<bool()> task) {
  const auto log_failure = [this](const std::string& what) {
    log_.error("devices",
               "a background task has failed, and will be repeated: " + what);
  };
  tasks_.emplace_back().start(
    {.name = name, .on_error = log_failure}, [this, run = std::move(task)] {
      const auto next =
        std::chrono::steady_clock::now() + std::chrono::seconds{1};
      return run() ? base::background_task::at_once
                   : next - std::chrono::steady_clock::now();
    });
}

bool device_service::leads() const {
  return !node_.clustered()
         || (!node_.cut_off.load()
             && node_.locations.leader(0)
                  == shard::node_of(node_.options.life));
}

void device_service::report(std::string_view task,
                            const base::result<void>& outcome) {
  // A shard without a leader has alarms of its own.
  if (!outcome && outcome.error().kind != base::error_kind::unavailable)
    log_.warning("devices", std::string{task}
                              + " has failed, and will be repeated: "
                              + outcome.error().message);
}

void device_service::maintain_shards() {
  if (!node_.has_devices.load()) {
    node_.devices->set_totals({});
    return;
  }
  read_shard_status();
  if (!leads())
    return;
  report("copying kinds to the shards", kinds_.sync_changed(node_));
  report("releasing the devices of dead nodes",
         actors::release_lost_devices(node_));
}

void device_service::read_shard_status() {
  constexpr std::int64_t tolerance_ms = 1'000;
  const auto& wall_ms = node_.options.world.wall_ms;
  const actors::device_store store{
    node_, {actors::freshness::recent, std::chrono::seconds{1}}};
  const auto earliest = wall_ms();
  const auto all = store.status();
  const auto latest = wall_ms();
  devices::device_counts totals;
  counts_.resize(all.size());
  for (std::size_t number = 0; number < all.size(); ++number) {
    const auto& status = all[number];
    if (status)
      counts_[number] = status->counts;
    totals += counts_[number];
    if (status && leads()
        && (status->wall_ms < earliest - tolerance_ms
            || status->wall_ms > latest + tolerance_ms))
      actors::propose_device_change(
        node_, static_cast<std::uint16_t>(number),
        {devices::set_clock_lead{status->clock_lead_ms + earliest
                                 - status->wall_ms}});
  }
  node_.devices->set_totals(totals);
}

} // namespace troupe::server
