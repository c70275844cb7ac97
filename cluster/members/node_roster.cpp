#include "cluster/members/node_roster.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shard_actor.hpp"
#include "cluster/links/refusals.hpp"
#include "cluster/members/placement_records.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::cluster::members {

namespace {

using outcome = actors::record_board::outcome;

/// The record's value is the incarnation in which the node does not lead.
std::string resting_key(links::node_id node) {
  return "resting/" + links::to_string(node);
}

std::runtime_error no_majority() {
  return std::runtime_error{
    "a majority of the nodes did not confirm the change in time. It may still "
    "take effect: check with troupe ctl cluster status"};
}

} // namespace

node_roster::node_roster(links::node_id self,
                         std::vector<known_node> configured)
  : self_(self),
    configured_(std::move(configured)) {}

std::vector<known_node> node_roster::nodes() const {
  const std::lock_guard lock(mutex_);
  if (list_.all().empty())
    return configured_;
  std::vector<known_node> found;
  for (const auto& entry : list_.all())
    if (!entry.is_gone())
      found.push_back(entry.who);
  return found;
}

node_list node_roster::list() const {
  const std::lock_guard lock(mutex_);
  return list_;
}

std::vector<links::peer_address> node_roster::peers() const {
  std::vector<links::peer_address> found;
  const std::lock_guard lock(mutex_);
  const auto known = list_.all().empty() ? node_list{configured_} : list_;
  // An edge node dials the storing nodes, and has no link with another one.
  const bool is_storing =
    std::any_of(configured_.begin(), configured_.end(),
                [&](const known_node& node) { return node.number == self_; });
  for (const auto& entry : known.all()) {
    const auto& node = entry.who;
    if (node.number == self_ || entry.is == node_list::standing::removed)
      continue;
    if (entry.is == node_list::standing::edge) {
      if (is_storing)
        found.push_back({node.number, {}});
      continue;
    }
    // This node may reach a peer at another address than the others do.
    const auto dialed =
      as_listed_in(discovered_, as_listed_in(configured_, node));
    found.push_back(
      {node.number, dialed.address, 0, entry.is == node_list::standing::lost});
  }
  return found;
}

bool node_roster::set_discovered(std::vector<known_node> discovered) {
  const std::lock_guard lock(mutex_);
  discovered_.swap(discovered);
  return discovered_ != discovered;
}

std::vector<shard::node_id> node_roster::voters() const {
  const auto current = list().members();
  std::vector<shard::node_id> found;
  found.reserve(current.size());
  for (const auto& node : current)
    found.push_back(static_cast<shard::node_id>(node.number));
  return found;
}

std::vector<shard::node_id> node_roster::contacts() const {
  std::vector<shard::node_id> found;
  for (const auto& node : nodes())
    if (!is_edge(node.number))
      found.push_back(static_cast<shard::node_id>(node.number));
  return found;
}

bool node_roster::is_edge(links::node_id node) const {
  const std::lock_guard lock(mutex_);
  const auto* found = list_.find(node);
  return found != nullptr && found->is == node_list::standing::edge;
}

std::vector<shard::node_id> node_roster::active_voters() const {
  auto found = voters();
  std::erase_if(found, [this](shard::node_id node) {
    return is_standby(static_cast<links::node_id>(node));
  });
  return found;
}

bool node_roster::is_standby(links::node_id node) const {
  const std::lock_guard lock(mutex_);
  const auto* found = list_.find(node);
  return found != nullptr && sites_.is_standby(found->who.site);
}

site_record node_roster::sites() const {
  const std::lock_guard lock(mutex_);
  return sites_;
}

void node_roster::set_sites(site_record record) {
  const std::lock_guard lock(mutex_);
  sites_ = std::move(record);
}

std::optional<links::ending>
node_roster::refusal(const links::hello& own,
                     const links::hello& theirs) const {
  const std::lock_guard lock(mutex_);
  const auto known = list_.all().empty() ? node_list{configured_} : list_;
  if (theirs.is_edge) {
    auto conflict = known.edge_conflict(theirs.node, theirs.node_name);
    if (conflict.empty())
      return std::nullopt;
    return links::ending{links::cause::edge_refused, std::move(conflict)};
  }
  const auto* found = known.find(theirs.node);
  if (found == nullptr || found->who.name != theirs.node_name
      || found->is == node_list::standing::lost
      || found->is == node_list::standing::edge)
    return links::not_a_member(own, theirs);
  if (found->is == node_list::standing::removed)
    return links::removed(own, theirs);
  return std::nullopt;
}

base::result<void> node_roster::update(std::string_view record,
                                       std::uint64_t revision) {
  try {
    node_list read{record};
    const std::lock_guard lock(mutex_);
    if (revision >= revision_) {
      list_ = std::move(read);
      revision_ = revision;
    }
    return {};
  } catch (const std::invalid_argument& e) {
    return base::error{base::error_kind::invalid,
                       std::string{"the cluster's member list cannot be read: "}
                         + e.what()};
  }
}

member_list_copy node_roster::copy() const {
  const std::lock_guard lock(mutex_);
  return {revision_, list_.text()};
}

bool node_roster::lists_this_edge() const {
  const auto record = node_.load()->records.find(node_list::key);
  if (!record)
    return false;
  const node_list listed{record->value};
  const auto* found = listed.find(self_);
  return found != nullptr && found->is == node_list::standing::edge;
}

bool node_roster::is_resting(links::node_id node,
                             std::uint64_t incarnation) const {
  const auto* state = node_.load();
  if (state == nullptr)
    return false;
  const auto record = state->records.find(resting_key(node));
  return record && record->value == std::to_string(incarnation);
}

void node_roster::maintain(const std::set<shard::node_id>* replicating,
                           std::uint32_t replicas, const std::string& site) {
  const auto at = std::chrono::steady_clock::now();
  if (at < maintain_at_)
    return;
  maintain_at_ = at + std::chrono::milliseconds{500};
  auto& node = *node_.load();
  auto& records = node.records;
  const auto record = records.find(node_list::key);
  const auto placed = records.find(placement::key);
  if (!record) {
    // A founder's data has a version record. Without one, this replica has yet
    // to apply the log of an old cluster, which may have no placement.
    const bool is_founder =
      records.find(shard::version_record::key).has_value();
    // The placement comes first, or the shards would go to all listed nodes.
    if (is_founder)
      records.put(std::string{placement::key},
                  placement::on_all({static_cast<shard::node_id>(self_)},
                                    node.options.actors.shards, replicas)
                    .text(),
                  placed ? placed->revision : 0, {});
    auto founders = configured_;
    if (is_founder && !site.empty())
      records.put(std::string{site_record::key},
                  site_record{.active = site}.text(), 0, {});
    else
      for (auto& founder : founders)
        founder.site.clear();
    records.put(std::string{node_list::key}, node_list{founders}.text(), 0, {});
    return;
  }
  const auto current = placed ? placement::parse(placed->value) : std::nullopt;
  if (placed ? !current : replicating == nullptr)
    return;
  const auto hosts = current ? current->nodes() : *replicating;
  const auto before = list();
  auto after = before;
  for (const auto& entry : before.all())
    if (entry.is == node_list::standing::leaving
        && !hosts.contains(static_cast<shard::node_id>(entry.who.number)))
      after.left(entry.who.number);
  if (after.all() != before.all() && before.text() == record->value)
    records.put(std::string{node_list::key}, after.text(), record->revision,
                {});
}

void node_roster::propose(const std::function<void(node_list&)>& edit) {
  auto& node = *node_.load();
  const auto record = node.records.find(node_list::key);
  auto edited = list();
  if (node.cut_off.load() || !record || record->value != edited.text())
    return;
  edit(edited);
  if (edited.text() != record->value)
    node.records.put(std::string{node_list::key}, edited.text(),
                     record->revision, {});
}

void node_roster::change(const std::function<void(node_list&)>& edit) {
  require_majority();
  auto& records = node_.load()->records;
  while (true) {
    const auto record = records.find(node_list::key);
    if (!record)
      throw std::runtime_error{"the cluster is still starting: try again"};
    node_list edited{record->value};
    edit(edited);
    const auto answer = records.put_and_wait(std::string{node_list::key},
                                             edited.text(), record->revision);
    if (answer.what == outcome::done)
      return;
    if (answer.what == outcome::no_majority)
      throw no_majority();
  }
}

void node_roster::set_resting(links::node_id node, std::uint64_t incarnation,
                              bool resting) {
  require_majority();
  auto& records = node_.load()->records;
  const auto value =
    resting ? std::optional{std::to_string(incarnation)} : std::nullopt;
  const auto record = records.find(resting_key(node));
  if (record ? record->value == value : !resting)
    return;
  const auto answer = records.put_and_wait(resting_key(node), value,
                                           shard::put_record_command::any);
  if (answer.what != outcome::done)
    throw no_majority();
}

void node_roster::require_majority() const {
  if (node_.load()->cut_off.load())
    throw std::runtime_error{
      "the cluster has no quorum, so nothing can be changed: start the nodes "
      "that are down, or see troupe ctl cluster recover --help"};
}

} // namespace troupe::cluster::members
