#include "actors/shards/shard_replica.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "shard/state/row_codec.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

shard::shard_options options_of(const shard_access& access) {
  auto& at = access.here();
  const auto& first_keys = access.keys_before_split();
  const auto& limits = at.mqtt();
  const std::size_t shards = first_keys ? 1 : at.dials().shards;
  const auto share = [&](std::size_t whole) {
    return whole == 0 ? 0 : std::max<std::size_t>(1, whole / shards);
  };
  shard::shard_options options;
  options.shard = access.number();
  options.shards = shards;
  options.topic_keys = first_keys.value_or(at.dials().topic_keys);
  options.in_cluster = at.shared().clustered();
  options.max_version = at.shared().options.max_version;
  // For entries that were written before they had their limits with them.
  options.retain = limits.retain_available && limits.retainer_enable;
  options.retained_payload_max = limits.retainer_max_payload_size;
  options.has_disk = at.shared().options.storage.has_value();
  options.stored_bytes_max = limits.stored_bytes_max;
  if (options.has_disk) {
    options.stored_age_max = limits.stored_age_max;
    options.tail_bytes = at.shared().options.storage->tail_bytes / shards;
  } else {
    options.stored_bytes_max = share(limits.stored_bytes_max);
  }
  options.exact_filters = &at.shared().index.exact_durable();
  options.wildcard_filters = &at.shared().index.wildcard_durable();
  const auto& node = at.shared();
  const auto& world = node.options.world;
  options.times = node.times != nullptr
                    ? *node.times
                    : shard::time_base{world.now(), world.wall_ms()};
  options.compile_schema = node.options.compile_schema;
  return options;
}

} // namespace

std::unique_ptr<shard::shard_state_machine>
shard_replica::make_state(shard::shard_effects& effects) const {
  return std::make_unique<shard::shard_state_machine>(options_of(access_),
                                                      effects);
}

void shard_replica::set_state(std::unique_ptr<shard::shard_state_machine> to) {
  state_ = std::move(to);
  access_.set_local_state(state_.get());
  applied_ = state_->applied_index();
}

void shard_replica::load() {
  auto& from = *storage();
  replaying_ = true;
  const shard::stored_rows rows{from.state()};
  shard::load_shard(rows, shard_, from.times(), *state_);
  applied_ = state_->applied_index();
}

void shard_replica::replay_log() {
  auto& from = *storage();
  const shard::stored_rows rows{from.state()};
  if (rows.get(shard::row_family::applied, shard::start_key(shard_)))
    throw storage::storage_error(
      from.options().directory.string()
      + " holds the data of a cluster member, which a single node cannot use: "
        "set cluster.enable = true");
  const auto first = from.log().first_index(shard_);
  const auto last = from.log().last_index(shard_);
  if (last == 0 ? applied_ != 0 : first > applied_ + 1 || last < applied_)
    throw storage::storage_error(
      "shard " + std::to_string(shard_) + ": its state is at entry "
      + std::to_string(applied_) + ", but its log has entries "
      + std::to_string(first) + " to " + std::to_string(last) + " in "
      + from.options().directory.string()
      + "; log.db and state.db come from different nodes or times: restore "
        "both from one backup");
  from.log().read(shard_, applied_ + 1,
                  [&](std::uint64_t index, std::span<const std::uint8_t> in) {
                    auto entry = shard::decode_entry(in, from.times());
                    for (auto& x : entry.commands) {
                      while (true) {
                        shard::row_wants wants;
                        state_->want(x, entry.at, wants);
                        if (wants.empty())
                          break;
                        state_->answer(shard::find(rows, shard_, from.times(),
                                                   std::move(wants)),
                                       entry.at);
                      }
                      state_->apply(x, entry.at);
                    }
                    state_->end_entry();
                    applied_ = index;
                    return true;
                  });
}

void shard_replica::read(shard::disk_wants&& what) {
  ++open_reads_;
  storage()->read(shard_, std::move(what));
}

} // namespace troupe::actors
