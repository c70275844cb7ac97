#include "actors/operations/version_steps.hpp"

#include "actors/node.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "actors/shards/shard_actor.hpp"

namespace troupe::actors {

namespace {

using shard::version_record;

/// The record with its revision, which is 0 if there is none.
struct stored_version {
  explicit stored_version(const record_board& records) {
    if (const auto found = records.find(version_record::key)) {
      record = version_record::parse(found->value);
      revision = found->revision;
    }
  }
  /// Replaces the record unless it has changed since it was read.
  void replace(record_board& records, const version_record& next) const {
    records.put(std::string{version_record::key}, next.text(), revision, {});
  }

  version_record record;
  std::uint64_t revision = 0;
};

bool have_all_shards_confirmed(const shared_state& shared,
                               const std::string& version) {
  for (std::size_t i = 0; i < shared.shard_count(); ++i)
    if (const auto found = shared.records.find(shard::shard_version_key(i));
        !found || found->value != version)
      return false;
  return true;
}

/// Each step can be repeated, by any leader. On the shard's reactor.
void advance_led_shard(shared_state& shared, shard_actor& leader) {
  const stored_version stored{shared.records};
  const auto target = stored.record.target;
  // `cluster recover` can leave a shard behind even the active version.
  if (leader.state().cluster_version() < target) {
    leader.here().outboxes().to_shard(leader.number(),
                                      shard::version_command{target});
    return;
  }
  if (!stored.record.is_finalizing())
    return;
  const auto version = std::to_string(target);
  const auto key = shard::shard_version_key(leader.number());
  if (const auto confirmed = shared.records.find(key);
      !confirmed || confirmed->value != version)
    shared.records.put(key, version, confirmed ? confirmed->revision : 0, {});
  else if (leader.number() == shard::shared_records::shard
           && have_all_shards_confirmed(shared, version))
    stored.replace(shared.records, {target, target});
}

} // namespace

void propose_target_version(shared_state& shared,
                            base::cluster_version target) {
  if (const stored_version stored{shared.records};
      stored.record.target < target)
    stored.replace(shared.records, {stored.record.active, target});
}

void advance_version(shared_state& shared) {
  if (read_version_record(shared).target == base::first_cluster_version)
    return;
  const auto reactors = shared.reactors.size();
  for (std::size_t first = 0; first < reactors; ++first)
    shared.reactors[first]->post([&shared, first, reactors] {
      for (auto i = first; i < shared.shard_actors.size(); i += reactors)
        if (auto* actor = shared.shard_actors[i];
            actor != nullptr && !actor->ended() && actor->is_led_here())
          advance_led_shard(shared, *actor);
    });
}

bool raise_version_alone(node& alone, base::cluster_version version) {
  auto& shared = alone.shared();
  if (read_version_record(shared).active >= version)
    return true;
  commands_by_shard commands;
  for (std::size_t i = 0; i < shared.shard_count(); ++i)
    commands[static_cast<std::uint16_t>(i)].emplace_back(
      shard::version_command{version});
  return apply_and_wait(alone, std::move(commands))
         && shared.records
                .put_and_wait(std::string{version_record::key},
                              version_record{version, version}.text(),
                              shard::put_record_command::any)
                .what
              == record_board::outcome::done;
}

} // namespace troupe::actors
