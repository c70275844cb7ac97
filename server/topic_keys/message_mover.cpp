#include "server/topic_keys/message_mover.hpp"

#include "base/replayed_features.hpp"
#include "shard/state/no_effects.hpp"
#include "shard/state/retained_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/tenant_ledger.hpp"
#include "storage/keys.hpp"

#include <deque>
#include <string>

namespace troupe::server {

namespace {

class message_mover final : private shard::row_target {
public:
  message_mover(actors::offline_shards& shards,
                const protocol::topic_keys& keys)
    : shards_(shards),
      keys_(keys) {}

  moved_messages run() {
    shard::tenant_rooms tenants;
    for (std::uint16_t number = 0; number < shards_.count(); ++number) {
      auto& context = contexts_.emplace_back(shard::shard_options{}, effects_);
      context.applied = shards_.applied(number);
      for (const auto& usage : context.applied.tenant_usage)
        tenants.try_emplace(usage.first);
    }
    for (auto& context : contexts_) // A ledger counts only for these.
      context.limits.tenants = tenants;
    for (scanned_ = 0; scanned_ < shards_.count(); ++scanned_) {
      shards_.scan(shard::row_family::retained, scanned_, *this);
      shards_.scan(shard::row_family::timer, scanned_, *this);
    }
    for (std::uint16_t number = 0; number < shards_.count(); ++number)
      shards_.set_applied(number, contexts_[number].applied);
    return moved_;
  }

private:
  void load_retained(shard::retained_row&& row) override {
    const auto to = target_of(*row.message);
    if (to == scanned_)
      return;
    ++moved_.retained;
    --contexts_[scanned_].applied.retained;
    shard::tenant_ledger{contexts_[scanned_]}.remove_retained(row);
    write_retained(scanned_, row, false);
    row.sequence = ++contexts_[to].applied.sequence;
    ++contexts_[to].applied.retained;
    shard::tenant_ledger{contexts_[to]}.add_retained(row);
    write_retained(to, row, true);
  }

  void load_timer(shard::timer_row&& row) override {
    if (row.first.kind != shard::timer_kind::delayed)
      return;
    const auto& message = *row.second;
    const auto to = target_of(message);
    if (to == scanned_)
      return;
    ++moved_.delayed;
    --contexts_[scanned_].applied.delayed;
    shard::tenant_ledger{contexts_[scanned_]}.remove_delayed(
      message, storage::get<std::uint64_t>(row.first.of));
    write_delayed(scanned_, row, false);
    const auto number = contexts_[to].applied.next_delayed++;
    row.first = shard::delayed_key(row.first.due, number);
    ++contexts_[to].applied.delayed;
    shard::tenant_ledger{contexts_[to]}.add_delayed(message, number);
    write_delayed(to, row, true);
  }

  std::uint16_t target_of(const protocol::message& message) const {
    return message.topic().starts_with('$')
             ? scanned_
             : shard::shard_of_topic(message.topic(), shards_.count(), keys_);
  }

  void write_retained(std::uint16_t number, const shard::retained_row& row,
                      bool exists) {
    shard::row_collector rows{number, shards_.disk().times()};
    const auto key = shard::retained_key(row.message->topic());
    rows.retained(key, exists ? &row : nullptr);
    if (contexts_[number].has(base::features::retained_index))
      for (const auto& index_key : shard::retained_index_keys(key))
        rows.retained_index(index_key, exists);
    if (row.message->has_expiry())
      rows.timer({row.message->expires_at(), shard::timer_kind::retained, key},
                 exists, {});
    shards_.write(number, rows.take());
  }

  void write_delayed(std::uint16_t number, const shard::timer_row& row,
                     bool exists) {
    shard::row_collector rows{number, shards_.disk().times()};
    rows.timer(row.first, exists, row.second);
    shards_.write(number, rows.take());
  }

  actors::offline_shards& shards_;
  const protocol::topic_keys& keys_;
  shard::no_effects effects_;
  std::deque<shard::shard_context> contexts_; ///< the counters, by shard
  std::uint16_t scanned_ = 0;
  moved_messages moved_;
};

} // namespace

moved_messages move_messages(actors::offline_shards& shards,
                             const protocol::topic_keys& keys) {
  return message_mover{shards, keys}.run();
}

} // namespace troupe::server
