#include "server/clock_recorder.hpp"

#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/origins.hpp"
#include "actors/shards/node_storage.hpp"
#include "server/membership/membership.hpp"
#include "server/monitoring/log.hpp"
#include "shard/streams/clock_history.hpp"

#include <cstdlib>
#include <utility>

namespace troupe::server {

namespace {

/// A smaller change may be an error of the measurement.
constexpr std::int64_t clock_step_min_ms = 1'000;
/// A step begins this much later, so that every node knows it by then.
constexpr std::int64_t clock_step_notice_ms = 3'000;

} // namespace

clock_recorder::clock_recorder(actors::node& node, const membership& cluster,
                               log_writer& log,
                               std::chrono::milliseconds earlier_lag)
  : node_(node),
    cluster_(cluster),
    earlier_lag_ms_(std::abs(earlier_lag.count()) < clock_step_min_ms
                      ? 0
                      : earlier_lag.count()),
    last_lead_ms_(measure_lead_ms()) {
  // No message of this run is older than the start of the storage.
  if (last_lead_ms_ && node.storage() != nullptr) {
    record_skip(*node.storage(), *last_lead_ms_);
    record(node.storage()->clock().resumed(), *last_lead_ms_);
  } else {
    await_record();
  }
  const auto log_failure = [&log](const std::string& what) {
    log.error("clock", "a change of the clock is not recorded yet: " + what);
  };
  task_.start({.name = "clock", .on_error = log_failure}, [this] {
    follow_clock();
    return std::chrono::seconds{1};
  });
}

std::int64_t clock_recorder::recorded_lead_ms() const {
  const auto stored =
    node_.shared().records.find(shard::clock_history::record_key);
  return stored ? shard::clock_history{stored->value}.lead() / 1'000
                : earlier_lag_ms_;
}

void clock_recorder::record_skip(const actors::node_storage& disk,
                                 std::int64_t lead_ms) {
  const auto most = disk.options().max_clock_jump;
  const auto& clock = disk.clock();
  if (!most || most->count() == 0 || clock.greatest <= 0 || lead_ms <= 0
      || clock.resumed() - clock.greatest < most->count() - clock_step_notice_ms
      || lead_ms - recorded_lead_ms() < clock_step_min_ms)
    return;
  node_.shared().records.put_and_wait(
    std::string{actors::skipped_downtime::record_key},
    std::to_string(clock.resumed()) + ' ' + std::to_string(lead_ms),
    shard::put_record_command::any);
}

void clock_recorder::await_record() const {
  constexpr std::int64_t usual_lead_ms = 60'000;
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{5};
  while (node_.shared().options.world.wall_ms() - shard_time_ms()
             - recorded_lead_ms()
           > usual_lead_ms
         && std::chrono::steady_clock::now() < until)
    base::sleep_for(std::chrono::milliseconds{20}, {});
}

std::int64_t clock_recorder::shard_time_ms() const {
  const auto& node = node_.shared();
  return actors::shard_ms(node,
                          node.message_clock.at(node.options.world.now()));
}

std::optional<std::int64_t> clock_recorder::measure_lead_ms() const {
  const auto wall_ms = cluster_.wall_ms();
  return wall_ms ? std::optional{*wall_ms - shard_time_ms()} : std::nullopt;
}

void clock_recorder::follow_clock() {
  const auto& node = node_.shared();
  const bool leads =
    !node.clustered()
    || (!node.cut_off.load()
        && node.locations.leader(0) == shard::node_of(node.options.life));
  const auto lead_ms = leads ? measure_lead_ms() : std::nullopt;
  // A pause of the process can spoil one measurement, but not two alike.
  if (const auto last_ms = std::exchange(last_lead_ms_, lead_ms);
      lead_ms && last_ms
      && std::abs(*lead_ms - *last_ms) < clock_step_min_ms / 4)
    record(shard_time_ms() + clock_step_notice_ms, *lead_ms);
}

void clock_recorder::record(std::int64_t first_ms, std::int64_t lead_ms) {
  auto& node = node_.shared();
  const std::string key{shard::clock_history::record_key};
  const auto stored = node.records.find(key);
  shard::clock_history history{stored ? stored->value : std::string{}};
  const auto is_recorded =
    std::abs(history.lead() / 1'000 - lead_ms) < clock_step_min_ms;
  if (is_recorded && (stored || earlier_lag_ms_ == 0))
    return;
  // A version without the history has shown all messages with the latest lag.
  if (!stored)
    history.add(0, earlier_lag_ms_ * 1'000);
  if (std::abs(lead_ms) < clock_step_min_ms)
    lead_ms = 0;
  history.add(first_ms * 1'000, lead_ms * 1'000);
  for (std::size_t shard = 0; shard < node.shard_count(); ++shard)
    actors::propose_device_change(node, static_cast<std::uint16_t>(shard),
                                  {devices::set_clock_lead{lead_ms}});
  // After a failure, the leader finds that the history still differs.
  node.records.put_and_wait(key, history.to_record(),
                            stored ? stored->revision : 0);
}

} // namespace troupe::server
