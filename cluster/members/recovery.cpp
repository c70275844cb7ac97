#include "cluster/members/recovery.hpp"

#include "actors/shards/backup/offline_shards.hpp"
#include "cluster/members/lives.hpp"
#include "cluster/members/placement.hpp"
#include "cluster/members/promotion.hpp"
#include "cluster/members/site_record.hpp"
#include "cluster/members/surviving_replicas.hpp"
#include "cluster/members/will_hold.hpp"
#include "shard/rules.hpp"
#include "shard/state/row_codec.hpp"
#include "shard/state/shared_records.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::cluster::members {

using shard::row_family;
using shard::shared_records;

namespace {

std::optional<std::string> read_metadata(actors::offline_shards& shards,
                                         std::string_view key) {
  struct found_record final : shard::row_target {
    std::string value;
    void load_record(std::string&& /*key*/, shard::shared_record&& x) override {
      value = std::move(x.value);
    }
  } row;
  if (!shards.read(row_family::applied, shared_records::shard,
                   shard::record_key(shared_records::shard, key), row))
    return std::nullopt;
  return std::move(row.value);
}

std::optional<node_list> read_nodes(actors::offline_shards& shards) {
  const auto text = read_metadata(shards, node_list::key);
  return text ? std::optional{node_list{*text}} : std::nullopt;
}

std::optional<placement> read_stored_placement(actors::offline_shards& shards) {
  const auto text = read_metadata(shards, placement::key);
  return text ? placement::parse(*text) : std::nullopt;
}

/// The names of the nodes on which the shard was placed.
std::vector<std::string> holders_of(const placement& placed,
                                    const node_list& nodes,
                                    std::uint16_t number) {
  std::vector<std::string> names;
  for (const auto& member : nodes.all())
    if (number < placed.shards.size()
        && placed.shards[number].has_replica_on(
          static_cast<shard::node_id>(member.who.number)))
      names.push_back(member.who.name);
  return names;
}

/// Marks the other nodes as lost, declares their incarnations dead, and places
/// every shard on `self`. Shard 0 may not know their latest incarnations, so
/// all shards are searched.
void dismiss_other_nodes(actors::offline_shards& shards, shard::node_id self,
                         bool keeps_site) {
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
  writes.reserve(ended_before.size() + 2);
  for (const auto& [node, next] : ended_before)
    writes.emplace_back(shard::put_record_command{
      ended_key(node), ended_value(next), shard::put_record_command::any});
  if (auto nodes = read_nodes(shards)) {
    nodes->recover(static_cast<links::node_id>(self), keeps_site);
    writes.emplace_back(
      shard::put_record_command{std::string{node_list::key}, nodes->text(),
                                shard::put_record_command::any});
  }
  if (const auto placed = read_stored_placement(shards))
    writes.emplace_back(shard::put_record_command{
      std::string{placement::key},
      placement::on_all({self}, shards.count(), placed->replicas).text(),
      shard::put_record_command::any});
  shards.apply(shared_records::shard, std::move(writes));
}

/// Makes the site of `self` the active one, which ends any switchover.
void activate_own_site(actors::offline_shards& shards, shard::node_id self,
                       bool is_promotion) {
  const auto nodes = read_nodes(shards).value_or(node_list{});
  const auto* own = nodes.find(static_cast<links::node_id>(self));
  const auto before =
    site_record::parse(read_metadata(shards, site_record::key).value_or(""));
  if (own == nullptr || !before)
    return;
  const site_record after{own->who.site.empty() ? before->active
                                                : own->who.site};
  std::vector<shard::command> writes;
  writes.emplace_back(
    shard::put_record_command{std::string{site_record::key}, after.text(),
                              shard::put_record_command::any});
  if (is_promotion)
    writes.emplace_back(
      shard::put_record_command{std::string{promotion_key}, own->who.name,
                                shard::put_record_command::any});
  shards.apply(shared_records::shard, std::move(writes));
}

/// A client may have released a Packet Identifier after the recovery point, and
/// its next message with that identifier would be dropped as a repetition.
/// `align_shards` then removes the identifiers from the topics' shards.
void forget_unreleased_identifiers(actors::offline_shards& shards,
                                   std::uint16_t number) {
  struct unreleased_sessions final : shard::row_target {
    unreleased_sessions(actors::offline_shards& all, std::uint16_t which)
      : rows(which, all.disk().times()) {}
    void load_session(const std::string& client_id,
                      shard::session_row&& row) override {
      if (row.record->awaiting_release.empty())
        return;
      row.record->awaiting_release.clear();
      rows.session(client_id, &row);
    }
    shard::row_collector rows;
  } changed{shards, number};
  shards.scan(row_family::session, number, changed);
  if (auto rows = changed.rows.take(); !rows.empty())
    shards.write(number, std::move(rows));
}

} // namespace

remains look_at_remains(const actors::node_options& as, shard::node_id self,
                        const std::vector<std::filesystem::path>& donors) {
  surviving_replicas replicas{as, donors};
  auto& metadata = replicas.directory_of(shared_records::shard);
  const auto nodes = read_nodes(metadata).value_or(node_list{});
  const auto placed = read_stored_placement(metadata).value_or(placement{});
  remains made;
  made.shards = replicas.choices().size();
  made.donated.resize(donors.size());
  for (std::size_t i = 0; i < made.shards; ++i) {
    const auto number = static_cast<std::uint16_t>(i);
    const auto& chosen = replicas.choices()[i];
    if (!chosen) {
      made.missing.push_back({number, holders_of(placed, nodes, number)});
      continue;
    }
    made.unsettled += chosen->unapplied;
    if (chosen->donor)
      made.donated[*chosen->donor].push_back(number);
  }
  for (const auto& x : nodes.members())
    if (x.number == static_cast<links::node_id>(self))
      made.node = x.name;
    else
      ++made.others;
  return made;
}

alignment_report go_on_alone(const actors::node_options& as,
                             shard::node_id self,
                             const survivor_options& options) {
  surviving_replicas{as, options.donors}.gather(self);
  std::optional<actors::offline_shards> opened{std::in_place, as};
  auto& shards = *opened;
  shards.replay(0);
  if (shards.count() != as.actors.shards) { // The node stopped within a split.
    auto split = as;
    split.actors.shards = shards.count();
    split.actors.topic_keys = shards.topic_keys();
    shards.close();
    opened.reset();
    if (!look_at_remains(split, self, {}).missing.empty())
      throw storage::storage_error{
        "the cluster was split, and this node lacks some of the new shards: "
        "run the command again to see which"};
    auto alone = options;
    alone.donors.clear(); // They have one shard too, and it was gathered.
    return go_on_alone(split, self, alone);
  }
  for (std::uint16_t i = 1; i < shards.count(); ++i)
    shards.replay(i);
  dismiss_other_nodes(shards, self, options.promotes_site);
  activate_own_site(shards, self, options.promotes_site);
  for (std::uint16_t i = 0; i < shards.count() && options.promotes_site; ++i)
    forget_unreleased_identifiers(shards, i);
  auto report = shard::holds(shard::rule::recoveries_align_shards)
                  ? align_shards(shards, options.readers)
                  : alignment_report{};
  if (options.will_hold.count() > 0)
    report.held_wills = hold_wills(shards, options.will_hold);
  shards.close();
  return report;
}

} // namespace troupe::cluster::members
