// How `device_store` proposes changes.

#include "actors/devices/device_store.hpp"
#include "actors/operations/answer_box.hpp"
#include "actors/operations/cluster_versions.hpp"
#include "actors/routing/reactor.hpp"
#include "base/features/version_8.hpp"

#include <algorithm>
#include <iterator>
#include <memory>

namespace troupe::actors {

namespace {

using reply_box = answer_box<device_reply_ptr>;

/// The shard's own reactor, so that the command needs no further hop.
reactor& reactor_of_shard(shared_state& node, std::uint16_t shard) {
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

base::result<void> may_propose_change(const shared_state& node,
                                      const devices::change& change) {
  if (node.disk_full.load() && adds_device_data(change))
    return base::error{base::error_kind::exhausted,
                       "this node's disk is full: free some space, and try "
                       "again"};
  if (node.cut_off.load())
    return base::error{base::error_kind::unavailable,
                       "this node reaches no majority of the cluster; check "
                       "`troupe ctl cluster status`, and try again"};
  return require_feature(node, base::features::devices);
}

/// @returns the question that waits for the reply. Only `on` may read it.
std::shared_ptr<client_ref>
propose_and_ask(reactor& on, shard_change&& change,
                const std::shared_ptr<reply_box>& box, std::size_t place) {
  auto question = std::make_shared<client_ref>();
  on.post(
    [&on, box, place, question, number = change.first,
     what = std::make_shared<const devices::change>(std::move(change.second))] {
      *question = on.questions().add(
        on.clients().whose(), [box, place](client_event& event) {
          const auto* reply = std::get_if<device_reply_ptr>(&event);
          if (reply != nullptr)
            box->fill(place, *reply);
          return reply == nullptr;
        });
      on.outboxes().to_shard(number, shard::device_command{what, *question});
    });
  return question;
}

} // namespace

void propose_device_change(shared_state& node, std::uint16_t shard,
                           devices::change what) {
  auto& on = reactor_of_shard(node, shard);
  on.post([&on, shard,
           change = std::make_shared<const devices::change>(std::move(what))] {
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
  const auto box = std::make_shared<reply_box>(changes.size());
  std::vector<base::result<void>> checks;
  checks.reserve(changes.size());
  std::vector<std::shared_ptr<client_ref>> questions(changes.size());
  std::vector<std::uint16_t> shards(changes.size());
  for (std::size_t i = 0; i < changes.size(); ++i) {
    shards[i] = changes[i].first;
    checks.push_back(may_propose_change(node_, changes[i].second));
    if (checks.back())
      questions[i] = propose_and_ask(reactor_of_shard(node_, shards[i]),
                                     std::move(changes[i]), box, i);
    else
      box->fill(i, nullptr);
  }
  const auto replies = box->wait(node_, options_.timeout);

  std::vector<base::result<devices::reply>> results;
  results.reserve(replies.size());
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (replies[i]) {
      results.emplace_back(*replies[i]);
    } else if (!checks[i]) {
      results.emplace_back(checks[i].error());
    } else {
      auto& on = reactor_of_shard(node_, shards[i]);
      on.post(
        [&on, question = questions[i]] { on.questions().remove(*question); });
      auto failure = shard_queries{node_}.error_of(shards[i], nullptr);
      failure.message += "; the change may still be applied";
      results.emplace_back(std::move(failure));
    }
  }
  return results;
}

base::result<void> device_store::mirror_old_subscriptions() const {
  if (auto active = require_feature(node_, base::features::devices); !active)
    return active;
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
