#include "cluster/members/recovery.hpp"

#include "cluster/members/lives.hpp"
#include "cluster/members/offline_shards.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/row_codec.hpp"
#include "shard/state/shared_records.hpp"

#include <algorithm>
#include <map>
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

std::optional<node_list> read_nodes(offline_shards& shards) {
  found row;
  if (!shards.read(row_family::applied, shared_records::shard,
                   shard::record_key(shared_records::shard, node_list::key),
                   row))
    return std::nullopt;
  return node_list{row.record.value};
}

/// Makes `self` the only voter of each shard's log, and keeps its entries.
void restart_logs(offline_shards& shards, shard::node_id self) {
  auto& log = shards.disk().log();
  for (std::uint16_t i = 0; i < shards.count(); ++i) {
    auto tail = read_tail(shards.disk(), i);
    if (tail.start.index == 0)
      continue;
    tail.start.members.voters = {self};
    auto index = tail.start.index;
    log.restart(i, index, shard::encode_log_start(tail.start));
    for (auto& x : tail.entries)
      log.append(i, ++index, std::move(x));
  }
  log.start([](std::span<const storage::appended>) {});
  log.stop();
}

/// Marks the other nodes as lost, and declares their incarnations dead. Shard 0
/// may not know their latest incarnations, so all shards are searched.
void dismiss_other_nodes(offline_shards& shards, shard::node_id self) {
  std::map<std::uint32_t, shard::node_life> ended_before;
  for (std::uint16_t i = 0; i < shards.count(); ++i)
    for (const auto& node : shards.applied(i).proposers) {
      const auto next =
        node.number == 0 ? node.life : shard::next_life(node.life);
      auto& latest =
        ended_before.try_emplace(shard::node_of(next), next).first->second;
      if (shard::is_before(latest, next))
        latest = next;
    }
  ended_before.erase(static_cast<std::uint32_t>(self));
  std::vector<shard::command> writes;
  writes.reserve(ended_before.size() + 1);
  for (const auto& [node, next] : ended_before)
    writes.emplace_back(shard::put_record_command{
      ended_key(node), ended_value(next), shard::put_record_command::any});
  if (auto nodes = read_nodes(shards)) {
    nodes->recover(static_cast<links::node_id>(self));
    writes.emplace_back(
      shard::put_record_command{std::string{node_list::key}, nodes->text(),
                                shard::put_record_command::any});
  }
  shards.apply(shared_records::shard, std::move(writes));
}

/// Collects the subscriptions that the cluster metadata requires.
struct required_holds final : shard::row_target {
  explicit required_holds(const record_holds& finder) : holds_of(finder) {}
  void load_record(std::string&& key, shard::shared_record&& record) override {
    for (auto& hold : holds_of(key, record))
      all.push_back(std::move(hold));
  }
  const record_holds& holds_of;
  std::vector<shard::hold_command> all;
};

} // namespace

remains look_at_remains(const actors::node_options& as, shard::node_id self) {
  offline_shards shards{as};
  remains made;
  made.shards = shards.count();
  for (std::uint16_t i = 0; i < shards.count(); ++i) {
    const auto tail = read_tail(shards.disk(), i);
    made.empty += tail.start.index == 0 ? 1 : 0;
    made.unsettled += tail.entries.size();
  }
  const auto nodes = read_nodes(shards);
  if (!nodes)
    return made;
  for (const auto& x : nodes->members())
    if (x.number == static_cast<links::node_id>(self))
      made.node = x.name;
    else
      ++made.others;
  return made;
}

alignment_report go_on_alone(const actors::node_options& as,
                             shard::node_id self,
                             const record_holds& holds_of) {
  {
    offline_shards shards{as};
    restart_logs(shards, self);
  }
  offline_shards shards{as};
  for (std::uint16_t i = 0; i < shards.count(); ++i)
    shards.replay(i);
  dismiss_other_nodes(shards, self);
  required_holds sinks{holds_of};
  shards.scan(row_family::applied, shared_records::shard, sinks);
  const auto report = align_shards(shards, sinks.all);
  shards.close();
  return report;
}

} // namespace troupe::cluster::members
