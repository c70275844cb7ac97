#include "cluster/members/growth.hpp"

#include "actors/node.hpp"
#include "actors/operations/version_steps.hpp"
#include "actors/shards/node_storage.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/row_codec.hpp"

#include <string>
#include <vector>

namespace troupe::cluster::members {

using shard::row_family;

namespace {

constexpr auto applied = static_cast<std::uint8_t>(row_family::applied);

struct place final : shard::row_target {
  shard::log_index index = 0;
  void load(const shard::applied_row& x) override { index = x.index; }
};

/// A log with several members has more than entries from its first write on.
bool have_begun(actors::node_storage& in, std::uint16_t shards) {
  for (std::uint16_t i = 0; i < shards; ++i)
    if (in.log().hard(i) || in.log().beginning(i)
        || in.state().get(applied, shard::start_key(i)))
      return true;
  return false;
}

} // namespace

void begin_with_own_data(actors::node_options as, shard::node_id self) {
  const auto shards = static_cast<std::uint16_t>(as.actors.shards);
  if (have_begun(
        *std::make_unique<actors::node_storage>(*as.storage, as.world, shards),
        shards))
    return;
  as.listeners.clear();
  { // Has all that is in its logs in its rows when it has stopped.
    actors::node alone{as, [](const actors::log_line&) {}};
    alone.start();
    const bool raised = actors::raise_version_alone(alone, as.max_version);
    alone.stop();
    if (!raised)
      throw storage::storage_error{
        "the cluster version was not written in time; check the disk, and "
        "start the node again"};
  }
  write_log_starts(as, self);
}

void write_log_starts(const actors::node_options& as, shard::node_id self) {
  const auto shards = static_cast<std::uint16_t>(as.actors.shards);
  actors::node_storage disk{*as.storage, as.world, shards};
  std::vector<storage::row> starts;
  for (std::uint16_t i = 0; i < shards; ++i) {
    const auto key = shard::applied_key(i);
    const auto value = disk.state().get(applied, key);
    if (!value) // each start logs something
      throw storage::storage_error{
        "shard " + std::to_string(i)
        + " has no state from which to bootstrap a cluster"};
    place found;
    load_row(row_family::applied, key, *value, i, disk.times(), found);
    starts.push_back({applied, shard::start_key(i),
                      shard::encode_log_start({found.index, 1, {{self}, {}}})});
  }
  // In one write: a node that is alone could not go on with a part of them. The
  // logs themselves begin anew when they are opened.
  disk.state().start([](std::uint16_t, std::uint64_t) {});
  disk.state().write(0, 0, std::move(starts));
  disk.state().stop();
}

} // namespace troupe::cluster::members
