// Founding a simulated cluster, and changing its version, members and voters.

#include "actors/operations/version_steps.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/shard_actor.hpp"
#include "cluster/members/growth.hpp"
#include "tests/simulator/cluster/nodes.hpp"
#include "tests/simulator/stored_rows.hpp"

#include <algorithm>
#include <set>

namespace troupe::simulator {

using cluster::members::node_list;

void nodes::found() {
  auto& first = *members_.front();
  const auto as_member = first.shape();
  auto single = as_member;
  single.next_life = {};
  single.make_log = {};
  single.configures = [&](actors::node_options& made) {
    as_member.configures(made);
    made.max_version = shape_.version;
  };
  first.on = std::make_unique<machine>(single, random_);
  auto& alone = *first.on;
  alone.start();
  alone.stop();
  alone.found_cluster(as_member, [this](const actors::node_options& as) {
    cluster::members::write_log_starts(as, shard::node_id{1});
    // No replica reports the entries of the single node again.
    actors::node_storage disk{*as.storage, as.world, shards_};
    for (std::uint16_t shard = 0; shard < shards_; ++shard)
      for (auto last = stored_rows(disk.state(), shard).at.index;
           agreed_.last(shard) < last;)
        agreed_.applied(shard::node_id{1}, shard, agreed_.last(shard) + 1, "");
  });
}

// ---- the operator ----------------------------------------------------------

void nodes::split(const shard::split_record& wanted) {
  split_ = wanted;
  // No replica reports the entry behind which a new log begins.
  for (std::uint16_t shard = 1; shard < wanted.shards; ++shard)
    agreed_.applied(shard::node_id{1}, shard, shard::split_record::first_index,
                    "");
  maintain_at_ = elapsed_;
  maintain();
}

bool nodes::is_splitting() const {
  return std::ranges::any_of(members_, [this](const auto& x) {
    return runs(x->number) && x->on->node().shared().layout.is_splitting();
  });
}

void nodes::maintain() {
  if (elapsed_ < maintain_at_)
    return;
  maintain_at_ = elapsed_ + 500ms;
  for (std::uint32_t i = 0; i < size(); ++i) {
    if (!runs(i) || members_[i]->fenced.is_outdated)
      continue;
    if (!layout_.sites.empty() && shape_.watches_recovery_points)
      check_recovery_point(i);
    auto& node = on(i).node().shared();
    watch_metadata(node);
    if (split_ && !node.records.find(shard::split_record::key))
      on(i).ask_for_split(*split_);
    if (active_version_ < target_version_) {
      actors::propose_target_version(node, target_version_);
      actors::advance_version(node);
    }
    if (shape_.cluster && leads(i, shard::shared_records::shard)) {
      test::maintain_member_list(node, layout_);
      change_member_list(node);
    }
  }
}

void nodes::watch_metadata(const actors::shared_state& node) {
  active_version_ =
    std::max(active_version_, actors::read_version_record(node).active);
  const auto record = node.records.find(node_list::key);
  if (!record || record->revision <= list_revision_)
    return;
  list_revision_ = record->revision;
  const node_list list{record->value};
  for (auto& x : members_) {
    const auto* entry = list.find(cluster::links::node_id{x->number + 1});
    x->is_listed = entry != nullptr && !entry->is_gone();
  }
}

void nodes::change_member_list(actors::shared_state& leader) {
  const auto record = leader.records.find(node_list::key);
  if (!record || !cluster::members::read_placement(leader.records))
    return;
  node_list list{record->value};
  std::set<cluster::links::node_id> answering;
  for (std::uint32_t i = 0; i < size(); ++i)
    if (runs(i))
      answering.insert(cluster::links::node_id{i + 1});
  for (const auto& x : members_) {
    const auto who = test::modelled_node(x->number + 1, site_of(x->number));
    const auto* entry = list.find(who.number);
    try {
      if (x->is_wanted && !x->on->up() && (!entry || entry->is_gone()))
        list.join(who);
      else if (!x->is_wanted && entry != nullptr
               && entry->is == node_list::standing::member)
        list.leave(who.name, answering);
    } catch (const cluster::members::list_refusal&) {
      // The operator tries again when more nodes are up.
    }
  }
  if (list.text() != record->value)
    leader.records.put(std::string{node_list::key}, list.text(),
                       record->revision, {});
}

void nodes::drain(std::uint32_t node) {
  auto& shared = on(node).node().shared();
  shared.drain.refuses_clients.store(true);
  for (auto& reactor : shared.reactors)
    reactor->post(
      [&on = *reactor] { on.clients().send_to_all(actors::redirection{}); });
}

bool nodes::belongs(std::uint32_t node) const {
  const auto& x = *members_[node];
  if (x.fenced.is_outdated)
    return !x.fenced.discards_data;
  return !x.is_abandoned && (is_edge(node) || x.is_listed);
}

std::vector<std::uint32_t> nodes::wanted_storing() const {
  std::vector<std::uint32_t> found;
  for (const auto& x : members_)
    if (x->is_wanted && !x->is_abandoned)
      found.push_back(x->number);
  return found;
}

// ---- voters ----------------------------------------------------------------

std::vector<std::uint32_t> nodes::voters(std::uint16_t shard) const {
  return voters_.voters(shard);
}

void nodes::watch_voters(std::uint16_t shard) {
  for (const auto& x : members_) {
    const auto* log = x->is_current() ? x->raft(shard) : nullptr;
    if (log == nullptr || log->members().voters.empty()
        || x->committed[shard] != agreed_.last(shard))
      continue;
    std::vector<std::uint32_t> now;
    for (const auto voter : log->members().voters)
      now.push_back(static_cast<std::uint32_t>(voter) - 1);
    // No run goes below three storing nodes, or changes `replicas`.
    const auto wanted = std::clamp<std::size_t>(wanted_storing().size(), 3,
                                                std::max(3U, layout_.replicas));
    if (const auto wrong = voters_.observe(shard, std::move(now), wanted);
        !wrong.empty())
      found_wrong(wrong);
    break;
  }
  for (const auto& x : members_)
    if (shape_.cluster && x->is_current() && (shard == 0 || x->has_all_shards())
        && x->raft(shard) == nullptr
        && voters_.must_have_replica(x->number, shard))
      found_wrong(test::text("C8: node ", x->number + 1, " votes in shard ",
                             shard, ", and has closed its replica"));
}

std::string nodes::unfinished_change() const {
  using test::text;
  if (active_version_ < target_version_)
    return "the wanted cluster version is not active";
  for (const auto& x : members_)
    if (split_ && x->is_current() && !x->on->is_split())
      return text("node ", x->number + 1, " has not finished the split");
  if (!shape_.cluster)
    return {};
  const auto first = leader(shard::shared_records::shard);
  if (!first || list_revision_ == 0)
    return "there is no member list";
  const auto placed = cluster::members::read_placement(
    members_[*first]->on->node().shared().records);
  if (!placed || placed->is_moving())
    return "replicas are moving: " + (placed ? placed->text() : "");
  if (sites_.phase != cluster::members::switch_phase::none)
    return "the switchover has not ended: " + sites_.text() + placed->text();
  for (const auto& x : members_)
    if (x->is_wanted != x->is_listed && !x->is_abandoned)
      return text("node ", x->number + 1, " has not joined or left");
  auto storing = wanted_storing();
  const auto standby = std::erase_if(storing, [this](std::uint32_t node) {
    return sites_.is_standby(site_of(node));
  });
  const auto wanted =
    layout_.replicas != 0
      ? std::min<std::size_t>(layout_.replicas, storing.size())
      : storing.size();
  std::set<std::string> zones;
  for (const auto node : storing)
    zones.insert(zone_of(node));
  for (std::uint16_t shard = 0; shard < shards_; ++shard) {
    std::size_t found = 0;
    std::set<std::string> used;
    for (const auto node : storing)
      if (voters_.must_have_replica(node, shard)) {
        ++found;
        used.insert(zone_of(node));
      }
    if (found < wanted || (found > wanted && shard != 0))
      return text("shard ", shard, " has ", found, " voters, not ", wanted);
    if (used.size() < std::min(wanted, zones.size()))
      return text("shard ", shard, " is in only ", used.size(), " zones");
    std::size_t learners = 0;
    for (const auto& x : members_) {
      const bool votes = voters_.must_have_replica(x->number, shard);
      const bool has_replica = x->is_current() && x->raft(shard) != nullptr;
      if (sites_.is_standby(site_of(x->number))) {
        if (votes)
          return text("standby node ", x->number + 1, " votes in shard ",
                      shard);
        learners += has_replica && x->raft(shard)->last_index() != 0 ? 1 : 0;
      } else if (x->is_current() && has_replica != votes) {
        return text("node ", x->number + 1, " has a replica of shard ", shard,
                    " without a vote");
      }
    }
    if (learners != std::min<std::size_t>(standby, 3))
      return text("shard ", shard, " has ", learners, " standby replicas");
  }
  return {};
}

} // namespace troupe::simulator
