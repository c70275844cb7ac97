#include "cluster/members/recovery.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/row_codec.hpp"
#include "shard/state/shared_records.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::cluster::members {

using shard::log_start;
using shard::row_family;
using shard::shared_records;

namespace {

constexpr auto applied = static_cast<std::uint8_t>(row_family::applied);

struct found final : shard::row_target {
  shard::log_index index = 0;
  shard::shared_record record;
  void load(const shard::applied_row& x) override { index = x.index; }
  void load_record(std::string&& /*key*/, shard::shared_record&& x) override {
    record = std::move(x);
  }
};

struct log_tail {
  log_start start;                  ///< where the state is; 0: there is none
  std::vector<std::string> entries; ///< behind it
};

std::span<const std::uint8_t> bytes_of(const std::string& x) {
  return {reinterpret_cast<const std::uint8_t*>(x.data()), x.size()};
}

log_tail read_tail(actors::node_storage& in, std::uint16_t shard) {
  log_tail made;
  const auto key = shard::applied_key(shard);
  const auto row = in.state().get(applied, key);
  if (!row)
    return made;
  found state;
  load_row(row_family::applied, key, *row, shard, in.times(), state);
  made.start.index = state.index;
  // Its term is that of the entry, or of what took the place of the entries.
  for (const auto& text : {in.log().beginning(shard),
                           in.state().get(applied, shard::start_key(shard))})
    if (text)
      if (const auto x = shard::decode_log_start(bytes_of(*text));
          x.index <= state.index)
        made.start.term = std::max(made.start.term, x.term);
  in.log().read(shard, state.index,
                [&](std::uint64_t index, std::span<const std::uint8_t> bytes) {
                  const auto x = shard::decode_raft_entry(bytes);
                  if (index == state.index)
                    made.start.term = x.term;
                  if (index <= state.index)
                    return true;
                  // There is nobody to add or to remove: nothing in its place.
                  made.entries.push_back(
                    x.type == shard::entry_type::members
                      ? shard::encode_raft_entry({x.term, {}, {}})
                      : std::string{bytes.begin(), bytes.end()});
                  return true;
                });
  return made;
}

std::unique_ptr<actors::node_storage> open(const actors::node_options& as) {
  auto world = as.world;
  // Nobody calls it, but it says that the entries are not those of a node that
  // is alone.
  world.make_log = [](actors::log_parts&&) { return nullptr; };
  return std::make_unique<actors::node_storage>(*as.storage, world,
                                                as.actors.shards);
}

std::optional<std::pair<node_list, std::uint64_t>>
read_nodes(actors::node_storage& in) {
  const auto key = shard::record_key(shared_records::shard, node_list::key);
  const auto row = in.state().get(applied, key);
  if (!row)
    return std::nullopt;
  found its;
  load_row(row_family::applied, key, *row, shared_records::shard, in.times(),
           its);
  return std::pair{node_list{its.record.value}, its.record.revision};
}

} // namespace

remains look_at_remains(const actors::node_options& as, shard::node_id self) {
  const auto disk = open(as);
  remains made;
  made.shards = as.actors.shards;
  for (std::size_t i = 0; i < made.shards; ++i) {
    const auto tail = read_tail(*disk, static_cast<std::uint16_t>(i));
    made.empty += tail.start.index == 0 ? 1 : 0;
    made.unsettled += tail.entries.size();
  }
  const auto nodes = read_nodes(*disk);
  if (!nodes)
    return made;
  for (const auto& x : nodes->first.members())
    if (x.number == static_cast<links::node_id>(self))
      made.node = x.name;
    else
      ++made.others;
  return made;
}

void go_on_alone(const actors::node_options& as, shard::node_id self) {
  const auto disk = open(as);
  for (std::uint16_t i = 0; i < as.actors.shards; ++i) {
    auto tail = read_tail(*disk, i);
    if (tail.start.index == 0)
      continue;
    tail.start.members.voters = {self};
    auto index = tail.start.index;
    disk->log().restart(i, index, shard::encode_log_start(tail.start));
    for (auto& x : tail.entries)
      disk->log().append(i, ++index, std::move(x));
  }
  disk->log().start([](std::span<const storage::appended>) {});
  disk->log().stop();
  const auto nodes = read_nodes(*disk);
  if (!nodes)
    return;
  std::vector<known_node> own;
  for (const auto& x : nodes->first.members())
    if (x.number == static_cast<links::node_id>(self))
      own.push_back(x);
  disk->state().start([](std::uint16_t, std::uint64_t) {});
  disk->state().write(
    shared_records::shard, 0,
    {{applied, shard::record_key(shared_records::shard, node_list::key),
      shard::encode_row(
        shard::shared_record{nodes->second, node_list{own}.text()})}});
  disk->state().stop();
}

} // namespace troupe::cluster::members
