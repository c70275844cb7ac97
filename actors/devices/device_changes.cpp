// How `device_store` proposes changes.

#include "actors/devices/device_shared.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/routing/shard_requests.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <numeric>
#include <set>
#include <thread>

namespace troupe::actors {

namespace {

/// One caller's changes in one log entry have at most so many items, which take
/// about 10 ms. All other commands of the shard wait that long.
constexpr std::size_t entry_items_max = 2 * devices::change_items_max;

struct change_item_counter {
  std::size_t operator()(const devices::put_devices& x) const {
    return x.items.size();
  }
  /// Only the caller knows how many rows the devices have.
  std::size_t operator()(const devices::delete_devices& x) const {
    return x.items.size() > 1 ? entry_items_max : 1;
  }
  std::size_t operator()(const devices::release_lost& x) const {
    return x.names.size();
  }
  std::size_t operator()(const devices::queue_executions& x) const {
    return x.names.size();
  }
  std::size_t operator()(const devices::update_executions& x) const {
    return x.names.size();
  }
  std::size_t operator()(const devices::update_roster& x) const {
    return x.entries.size();
  }
  std::size_t operator()(const devices::mirror_holds& x) const {
    return x.items.size();
  }
  std::size_t operator()(const devices::erase_receipts& x) const {
    return x.ids.size();
  }
  std::size_t operator()(const auto&) const { return 1; }
};

std::size_t items_of_change(const devices::change& change) {
  return std::visit(change_item_counter{}, change.what);
}

/// Leaves the shards as much time as some large changes have taken, if they
/// have applied a client's message meanwhile. Idle shards need no pause.
class bulk_pause {
public:
  explicit bulk_pause(const device_shared& node) : node_(node) {}

  void add(std::uint16_t shard, std::size_t items) {
    items_ += items;
    is_elsewhere_ = is_elsewhere_ || !node_.locations.is_local(shard);
  }
  void take() const {
    using clock = std::chrono::steady_clock;
    constexpr std::size_t items_min = 128;
    constexpr std::chrono::milliseconds pause_max{50};
    if (items_ >= items_min && (is_elsewhere_ || messages() != messages_))
      std::this_thread::sleep_for(
        std::min<clock::duration>(clock::now() - began_, pause_max));
  }

private:
  std::uint64_t messages() const {
    std::uint64_t sum = 0;
    for (const auto& on : node_.reactors)
      sum += on->numbers().shard_messages.load(std::memory_order_relaxed);
    return sum;
  }

  const device_shared& node_;
  const std::chrono::steady_clock::time_point began_ =
    std::chrono::steady_clock::now();
  const std::uint64_t messages_ = messages();
  std::size_t items_ = 0;
  bool is_elsewhere_ = false; ///< This node cannot see a shard's messages.
};

/// The shard's own reactor, so that the command needs no further hop.
routing_reactor& reactor_of_shard(device_shared& node, std::uint16_t shard) {
  return *node.reactors[shard % node.reactors.size()];
}

/// Changes that keep the state right or free space pass even a full disk.
bool adds_device_data(const devices::change& change) {
  const auto* part = std::get_if<devices::put_file_part>(&change.what);
  const auto* put = std::get_if<devices::put_devices>(&change.what);
  const auto* roster = std::get_if<devices::update_roster>(&change.what);
  const auto is_new = [](const devices::device_write& write) {
    return write.expected_id == 0;
  };
  return (part != nullptr && part->bytes)
         || (roster != nullptr && !roster->erases)
         || (put != nullptr
             && std::any_of(put->items.begin(), put->items.end(), is_new))
         || std::holds_alternative<devices::call_shadow>(change.what)
         || std::holds_alternative<devices::queue_executions>(change.what);
}

base::result<void> may_propose_change(const device_shared& node,
                                      const devices::change& change) {
  if (node.disk_full.load() && adds_device_data(change))
    return base::error{base::error_kind::exhausted,
                       "this node's disk is full: free some space, and try "
                       "again"};
  if (node.cut_off.load())
    return base::error{base::error_kind::unavailable,
                       "this node reaches no majority of the cluster; check "
                       "`troupe ctl cluster status`, and try again"};
  return {};
}

shard_request request_for_change(device_shared& node, shard_change&& change) {
  const auto what =
    std::make_shared<const devices::change>(std::move(change.second));
  return {reactor_of_shard(node, change.first).index(),
          [what, number = change.first](routing_reactor& on, client_ref who) {
            on.outboxes().to_shard(number, shard::device_command{what, who});
          },
          [](routing_reactor&, client_ref, client_event& event) {
            return !std::holds_alternative<device_reply_ptr>(event);
          }};
}

} // namespace

void propose_device_change(device_shared& node, std::uint16_t shard,
                           devices::change what) {
  auto& on = reactor_of_shard(node, shard);
  on.post([&on, shard, shards = node.shard_count(),
           change = std::make_shared<const devices::change>(std::move(what))] {
    if (shards == on.dials().shards) // Else a split has changed its address.
      on.outboxes().to_shard(shard, shard::device_command{change});
  });
}

base::result<devices::reply> device_store::apply(std::uint16_t shard,
                                                 devices::change what) const {
  std::vector<shard_change> one;
  one.emplace_back(shard, std::move(what));
  return std::move(apply_all(std::move(one)).front());
}

std::vector<base::result<devices::reply>>
device_store::apply_all(std::vector<shard_change> changes) const {
  std::vector<base::result<devices::reply>> results(changes.size(),
                                                    devices::reply{});
  std::vector<std::size_t> waiting(changes.size());
  std::iota(waiting.begin(), waiting.end(), std::size_t{0});
  std::set<std::uint16_t> silent;
  while (!waiting.empty()) {
    std::map<std::uint16_t, std::size_t> items; // by shard
    std::vector<std::size_t> sent;
    std::vector<shard_request> requests;
    bulk_pause pause{node_};
    for (const auto i : std::exchange(waiting, {})) {
      const auto number = changes[i].first;
      const auto count = items_of_change(changes[i].second);
      const auto before = std::exchange(items[number], items[number] + count);
      if (before != 0 && before + count > entry_items_max) {
        waiting.push_back(i);
      } else if (auto allowed = may_propose_change(node_, changes[i].second);
                 !allowed) {
        results[i] = allowed.error();
      } else if (silent.contains(number)) {
        results[i] = shard_queries{node_}.error_of(number, nullptr);
      } else {
        pause.add(number, count);
        sent.push_back(i);
        requests.push_back(request_for_change(node_, std::move(changes[i])));
      }
    }
    const auto replies = send_requests(
      node_, std::move(requests), wait_limit::or_shutdown(options_.timeout));
    for (std::size_t k = 0; k < sent.size(); ++k) {
      const auto number = changes[sent[k]].first;
      if (replies[k]) {
        results[sent[k]] = *std::get<device_reply_ptr>(*replies[k]);
        continue;
      }
      silent.insert(number);
      auto failure = shard_queries{node_}.error_of(number, nullptr);
      failure.message += "; the change may still be applied";
      results[sent[k]] = std::move(failure);
    }
    pause.take();
  }
  return results;
}

base::result<void> device_store::mirror_old_subscriptions() const {
  // Each page reads all durable subscriptions of its shard.
  const shard_queries queries{node_, {.timeout = std::chrono::minutes{1}}};
  for (std::size_t i = 0; i < shard_count(); ++i) {
    const auto number = static_cast<std::uint16_t>(i);
    answer_holds_query query;
    do {
      auto page = queries.ask(number, query);
      if (!page)
        return page.error();
      for (auto& rows = page->rows; !rows.empty();) {
        const auto kept =
          rows.size() - std::min(rows.size(), devices::change_items_max);
        devices::mirror_holds holds;
        std::move(rows.begin() + static_cast<std::ptrdiff_t>(kept), rows.end(),
                  std::back_inserter(holds.items));
        rows.resize(kept);
        if (const auto done = apply(number, {std::move(holds)}); !done)
          return done.error();
      }
      query.after = std::move(page->next);
    } while (!query.after.empty());
  }
  return {};
}

} // namespace troupe::actors
