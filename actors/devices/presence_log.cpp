#include "actors/devices/presence_log.hpp"

#include "actors/devices/device_shared.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "devices/row_keys.hpp"

#include <chrono>
#include <utility>

namespace troupe::actors {

namespace {

/// A login that raced with a change of its device ends when its presence is
/// committed, and that has to happen within a second.
constexpr std::chrono::milliseconds presence_delay{300};
/// This many changes are proposed without that delay.
constexpr std::size_t presence_batch_max = 4'096;

/// Returns a scan for each shard that has devices on nodes that have ended.
std::vector<row_scan> scans_of_lost(const device_store& store,
                                    base::result<void>& outcome) {
  std::vector<row_scan> scans;
  const auto statuses = store.status();
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    if (!statuses[i]) {
      outcome = statuses[i].error();
      continue;
    }
    row_scan scan{.shard = static_cast<std::uint16_t>(i)};
    scan.prefixes.reserve(statuses[i]->lost.size());
    for (const auto& run : statuses[i]->lost)
      scan.prefixes.push_back(devices::row_prefix(
        devices::row_kind::online_index, devices::key_part(run)));
    if (!scan.prefixes.empty())
      scans.push_back(std::move(scan));
  }
  return scans;
}

/// Proposes a `Change` with the `items` of each shard, in their order.
template <class Change, class Item>
void propose_by_shard(routing_reactor& on, std::vector<Item>&& items) {
  std::vector<Change> changes(on.dials().shards);
  const auto send = [&](std::uint16_t index) {
    on.outboxes().to_shard(
      index, shard::device_command{std::make_shared<const devices::change>(
               devices::change{std::exchange(changes[index], {})})});
  };
  for (auto& item : items) {
    const auto index = shard::shard_of(item.name, changes.size());
    changes[index].items.push_back(std::move(item));
    if (changes[index].items.size() == devices::change_items_max)
      send(index);
  }
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (!changes[i].items.empty())
      send(static_cast<std::uint16_t>(i));
}

} // namespace

void presence_log::report(device_shared& node,
                          devices::presence_change&& change) {
  std::unique_lock lock(mutex_);
  gathered_.push_back(std::move(change));
  const auto size = gathered_.size();
  lock.unlock();
  if (size == presence_batch_max) {
    propose_soon(node);
  } else if (size == 1) {
    auto& first = *node.reactors.front();
    first.post([this, &first, &node] {
      timer_node_ = &node;
      first.wheel().arm(*this, first.now() + presence_delay);
    });
  }
}

void presence_log::propose_soon(device_shared& node) {
  node.reactors.front()->post([this, &node] { propose(node); });
}

void presence_log::propose(device_shared& node) {
  net::timing_wheel::disarm(*this);
  std::unique_lock lock(mutex_);
  auto changes = std::exchange(gathered_, {});
  lock.unlock();
  propose_by_shard<devices::report_presence>(*node.reactors.front(),
                                             std::move(changes));
}

void note_on_timelines(device_shared& node,
                       std::vector<devices::timeline_note> notes) {
  // A node without a majority would pile the proposals up.
  if (!notes.empty() && node.has_devices.load() && !node.cut_off.load())
    node.reactors.front()->post([&node, all = std::move(notes)]() mutable {
      propose_by_shard<devices::note_events>(*node.reactors.front(),
                                             std::move(all));
    });
}

base::result<void> release_lost_devices(device_shared& node) {
  const device_store store{node};
  // A shard that fails does not hold the others up, and the next call tries it
  // again.
  base::result<void> outcome;
  auto scans = scans_of_lost(store, outcome);
  while (!scans.empty() && !node.stopping.load()) {
    std::vector<shard_change> changes;
    std::vector<row_scan> proposed; // one for each change
    for (auto& scan : scans) {
      auto page = store.scan_names(scan);
      if (!page) {
        outcome = page.error();
        continue;
      }
      changes.emplace_back(*scan.shard, devices::change{devices::release_lost{
                                          std::move(page->rows)}});
      scan.after = std::move(page->next);
      proposed.push_back(std::move(scan));
    }
    const auto replies = store.apply_all(std::move(changes));
    scans.clear();
    for (std::size_t i = 0; i < replies.size(); ++i)
      if (!replies[i])
        outcome = replies[i].error();
      else if (!proposed[i].after.empty())
        scans.push_back(std::move(proposed[i]));
  }
  return outcome;
}

} // namespace troupe::actors
