// The part of `member` that knows who is in the cluster.

#include "actors/shards/shard_actor.hpp"
#include "cluster/members/member.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::cluster::members {

namespace {

using outcome = actors::record_board::outcome;

/// A node does not lead in the life that this record has.
std::string resting_key(links::node_id x) {
  return "resting/" + links::to_string(x);
}

std::runtime_error no_majority() {
  return std::runtime_error{
    "no majority of the nodes has agreed in time: see troupe ctl cluster "
    "status. It may be done all the same"};
}

} // namespace

std::uint32_t member::voters() const {
  return static_cast<std::uint32_t>(figures().members.size());
}

std::vector<known_node> member::nodes() const {
  const std::lock_guard lock(list_mutex_);
  if (list_.all().empty())
    return options_.nodes;
  std::vector<known_node> made;
  for (const auto& x : list_.all())
    if (x.is != node_list::standing::removed)
      made.push_back(x.who);
  return made;
}

node_list member::list() const {
  const std::lock_guard lock(list_mutex_);
  return list_;
}

std::vector<links::peer_address> member::peers() const {
  std::vector<links::peer_address> made;
  for (const auto& x : nodes()) {
    if (x.number == options_.own.node)
      continue;
    // This node may see the others elsewhere than they see each other.
    const auto own = std::find_if(
      options_.nodes.begin(), options_.nodes.end(),
      [&](const auto& y) { return y.number == x.number && y.name == x.name; });
    made.push_back(
      {x.number, own == options_.nodes.end() ? x.address : own->address});
  }
  return made;
}

void member::take_nodes(const shard::shared_record* now) {
  if (now == nullptr)
    return;
  try {
    node_list read{now->value};
    const std::lock_guard lock(list_mutex_);
    list_ = std::move(read);
  } catch (const std::invalid_argument& e) {
    options_.log(links::severity::warning,
                 std::string{"the cluster's list of nodes cannot be read: "}
                   + e.what());
    return;
  }
  hub_->set_peers(peers());
  std::vector<shard::node_id> voters;
  {
    const std::lock_guard lock(list_mutex_);
    for (const auto& x : list_.members())
      voters.push_back(static_cast<shard::node_id>(x.number));
  }
  for (const auto& its : replicas_)
    if (its)
      its->set_voters(voters);
}

void member::keep_nodes() {
  const auto& first = *node_->shard_actors[shard::shared_records::shard];
  const auto now = figures();
  const bool leads =
    std::any_of(now.replicas.begin(), now.replicas.end(), [&](const auto& x) {
      return x.shard == first.number() && x.leads;
    });
  if (!leads || std::chrono::steady_clock::now() < keep_at_)
    return;
  keep_at_ = std::chrono::steady_clock::now() + std::chrono::milliseconds{500};
  auto& records = node_->records;
  const auto record = records.find(node_list::key);
  if (!record) {
    records.put(std::string{node_list::key}, node_list{options_.nodes}.text(),
                0, {});
    return;
  }
  const auto before = list();
  auto after = before;
  for (const auto& x : before.all())
    if (x.is == node_list::standing::leaving && now.replicas.size() == shards_
        && !now.members.contains(static_cast<shard::node_id>(x.who.number)))
      after.left(x.who.number);
  if (after.all() != before.all() && before.text() == record->value)
    records.put(std::string{node_list::key}, after.text(), record->revision,
                {});
}

void member::require_majority() const {
  if (node_->cut_off.load())
    throw std::runtime_error{
      "no majority of the nodes answers, and without it nothing can be "
      "changed: "
      "start those that are down, or see troupe ctl cluster recover --help"};
}

void member::change_nodes(const std::function<void(node_list&)>& f) {
  require_majority();
  auto& records = node_->records;
  while (true) {
    const auto record = records.find(node_list::key);
    if (!record)
      throw std::runtime_error{"the cluster has only begun: try again"};
    node_list list{record->value};
    f(list);
    const auto said = records.put_and_wait(std::string{node_list::key},
                                           list.text(), record->revision);
    if (said.what == outcome::done)
      return;
    if (said.what == outcome::no_majority)
      throw no_majority();
  }
}

void member::let_lead(const known_node& x, bool leads) {
  require_majority();
  std::uint64_t starts = 0;
  for (const auto& one : view().nodes)
    if (one.number == x.number)
      starts = one.starts;
  const auto value =
    leads ? std::nullopt : std::optional{std::to_string(starts)};
  const auto record = node_->records.find(resting_key(x.number));
  if (record ? record->value == value : leads)
    return;
  const auto said = node_->records.put_and_wait(resting_key(x.number), value,
                                                shard::put_record_command::any);
  if (said.what != outcome::done)
    throw no_majority();
}

bool member::rest(const cluster_view& seen) {
  std::vector<links::node_id> others; // that may lead
  bool rests = false;
  for (const auto& x : seen.nodes) {
    const auto record = node_->records.find(resting_key(x.number));
    if (record && record->value == std::to_string(x.starts))
      rests = true;
    else if (!x.here && x.up)
      others.push_back(x.number);
  }
  const auto own = node_->records.find(resting_key(seen.here));
  if (!own || own->value != std::to_string(options_.own.incarnation)
      || others.empty())
    return rests;
  for (const auto& x : figures().replicas)
    if (x.leads)
      of_shard_[x.shard]->transfer(
        x.shard, static_cast<shard::node_id>(others[x.shard % others.size()]));
  return true;
}

} // namespace troupe::cluster::members
