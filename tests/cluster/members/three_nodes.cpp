#include "tests/cluster/members/three_nodes.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/operations/version_steps.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "cluster/members/growth.hpp"
#include "cluster/members/recovery.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"
#include "tests/cluster/members/killed_copy.hpp"
#include "tests/cluster/members/three_nodes_member.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <stdexcept>
#include <sys/socket.h>

namespace troupe::test {

using actors::node_storage;

three_nodes::three_nodes(cluster::members::replica_options how,
                         std::chrono::milliseconds apart,
                         configuration configures)
  : how_(std::move(how)),
    configures_(std::move(configures)),
    apart_(apart) {
  for (std::uint32_t i = 0; i < count; ++i)
    members_.push_back(std::make_unique<member>(*this, i + 1));
  start_all();
  finalize();
  place_leaders();
}

three_nodes::three_nodes(not_finalized, cluster::members::replica_options how)
  : how_(std::move(how)) {
  for (std::uint32_t i = 0; i < count; ++i)
    members_.push_back(std::make_unique<member>(*this, i + 1));
  start_all();
  finalize(base::oldest_cluster_version);
  place_leaders();
}

three_nodes::three_nodes(one_node, cluster::members::replica_options how,
                         configuration configures)
  : how_(std::move(how)),
    configures_(std::move(configures)),
    alone_(true) {
  for (std::uint32_t i = 0; i < count; ++i)
    members_.push_back(std::make_unique<member>(*this, i + 1));
  members_.front()->start();
  elect();
  finalize(base::oldest_cluster_version); // `grow` raises it to the newest
}

three_nodes::three_nodes(const cluster_shape& shape,
                         cluster::members::replica_options how,
                         configuration configures)
  : how_(std::move(how)),
    configures_(std::move(configures)),
    shape_(shape) {
  for (std::uint32_t i = 0; i < shape.size(); ++i)
    members_.push_back(std::make_unique<member>(*this, i + 1));
  try {
    found_with_first_node();
    for (std::uint32_t i = 0; i < shape.storing + shape.edges; ++i) {
      members_[i]->start();
      advance(how_.tick / shape.size());
    }
    settle_placement();
    elect();
  } catch (...) {
    for (auto& x : members_) // a node must end before its replicas
      if (x->node != nullptr)
        x->end();
    throw;
  }
}

void three_nodes::found_with_first_node() {
  alone_ = true;
  auto as = members_.front()->options();
  for (std::size_t i = 1; i < members_.size(); ++i)
    as.max_version =
      std::min(as.max_version, members_[i]->options().max_version);
  const auto wall = as.world.wall_ms;
  as.world = {}; // it has threads, and their clock
  as.world.wall_ms = wall;
  cluster::members::begin_with_own_data(as, shard::node_id{1});
  alone_ = false;
}

void three_nodes::grow(const std::filesystem::path& data) {
  using std::filesystem::copy_options;
  auto& first = *members_.front();
  temporary_directory left;
  copy_as_killed(first.directory.path(), left.path());
  first.end();
  wipe(1);
  std::filesystem::copy(data.empty() ? left.path() : data,
                        first.directory.path(), copy_options::recursive);
  auto as = first.options();
  const auto wall = as.world.wall_ms;
  as.world = {}; // it has threads, and their clock
  as.world.wall_ms = wall;
  for (int i = 0; i < 2; ++i) // it does it once
    cluster::members::begin_with_own_data(as, shard::node_id{1});
  alone_ = false;
  how_.joins = true;
  start_all();
}

three_nodes::~three_nodes() {
  for (auto& x : members_)
    if (x->node != nullptr)
      x->end();
}

void three_nodes::start_all() {
  // Not at one moment, as processes do not: with clocks that tick together two
  // nodes would often stand for election at the same time, again and again.
  for (auto& x : members_) {
    x->start();
    advance(how_.tick / count);
  }
  elect();
}

void three_nodes::elect() {
  for (int tries = 0; tries < 100; ++tries) {
    advance(100ms);
    std::size_t ready_ones = 0;
    for (std::uint32_t i = 1; i <= size(); ++i)
      ready_ones += members_[i - 1]->node == nullptr || ready(i) ? 1 : 0;
    if (ready_ones == size())
      return;
  }
  throw std::runtime_error("the nodes are never ready");
}

void three_nodes::finalize(base::cluster_version version) {
  auto running =
    members_ | std::views::filter([](auto& x) { return x->node != nullptr; });
  for (const auto& x : running)
    version = std::min(version, x->node->options().max_version);
  const auto is_active = [version](const auto& x) {
    return actors::read_version_record(x->node->shared()).active == version;
  };
  actors::propose_target_version(running_node(1).shared(), version);
  for (int steps = 0; !std::ranges::all_of(running, is_active); ++steps) {
    if (steps == 100)
      throw std::runtime_error("the cluster version is never raised");
    for (const auto& x : running)
      actors::advance_version(x->node->shared());
    advance(25ms);
  }
}

void three_nodes::place_leaders() {
  const auto& shards = members_.front()->node->shared().shard_actors;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    lead(shard == 0 ? 1 : 3 - shard % 2, shard);
  }
  // A new leader proposes an entry with its time as soon as it leads. That
  // entry must be in all logs before a test begins to count entries.
  run_until_idle();
}

void three_nodes::lead(std::uint32_t node, std::uint16_t shard) {
  const auto* to = running_node(node).shared().shard_actors[shard];
  auto again_at = now_;
  run_until([&] {
    // A transfer is refused while the node is a new voter, and may time out.
    if (const auto* from = find_leader(shard);
        from != nullptr && from->number != node && now_ >= again_at) {
      replicas_on(from->number, shard)
        .transfer(shard, static_cast<shard::node_id>(node));
      again_at = now_ + 2s;
    }
    return to->is_led_here();
  });
}

three_nodes::member* three_nodes::find_leader(std::uint16_t shard) const {
  for (const auto& x : members_)
    if (x->node != nullptr && !x->paused && !x->is_cut && !x->killed
        && x->node->shared().shard_actors[shard]->is_led_here())
      return x.get();
  return nullptr;
}

void three_nodes::maintain() {
  if (!shape_ || now_ < maintain_at_)
    return;
  maintain_at_ = now_ + 500ms;
  if (auto* first = find_leader(shard::shared_records::shard))
    maintain_member_list(first->node->shared(), *shape_);
}

void three_nodes::change_nodes(
  const std::function<void(cluster::members::node_list&)>& edit) {
  using actors::record_board;
  using cluster::members::node_list;
  for (std::optional<record_board::outcome> outcome;
       outcome != record_board::outcome::done;) {
    run_until([this] { return find_leader(0) != nullptr; });
    auto& records = find_leader(0)->node->shared().records;
    const auto record = records.find(node_list::key).value();
    node_list edited{record.value};
    edit(edited);
    outcome.reset();
    records.put(std::string{node_list::key}, edited.text(), record.revision,
                [&](record_board::answer x) { outcome = x.what; });
    run_until([&] { return outcome.has_value(); });
  }
}

void three_nodes::join(std::uint32_t node) {
  change_nodes([&](auto& list) { list.join(modelled_node(node)); });
  start(node);
}

void three_nodes::leave(std::uint32_t node) {
  std::set<cluster::links::node_id> up;
  for (const auto& x : members_)
    if (x->node != nullptr)
      up.insert(cluster::links::node_id{x->number});
  change_nodes([&](auto& list) { list.leave(modelled_node(node).name, up); });
}

bool three_nodes::is_placed() const {
  const auto* first = find_leader(0);
  if (first == nullptr)
    return false;
  const auto& shared = first->node->shared();
  const auto placed = cluster::members::read_placement(shared.records);
  if (!shared.records.find(cluster::members::node_list::key)
      || (placed && placed->is_moving()))
    return false;
  for (std::size_t i = 0; i < shared.shard_actors.size(); ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    if (find_leader(shard) == nullptr)
      return false;
    const auto now = voters(shard);
    if (now.size()
        != (placed ? placed->shards[i].nodes.size() : shape_->storing))
      return false;
    for (const auto& x : members_)
      if (x->node != nullptr && !x->paused && !x->is_cut
          && has_replica(x->number, shard)
               != (std::binary_search(now.begin(), now.end(), x->number)
                   || (placed
                       && placed->shards[i].has_learner(
                         static_cast<shard::node_id>(x->number)))))
        return false;
  }
  return true;
}

void three_nodes::settle_placement() {
  // The policy takes a while to begin the next move.
  constexpr int quiet_steps = 30;
  for (int quiet = 0, steps = 0; quiet < quiet_steps; ++steps) {
    advance(100ms);
    quiet = is_placed() ? quiet + 1 : 0;
    if (steps == 2'000)
      throw std::runtime_error("the replicas never stop moving");
  }
}

std::uint32_t three_nodes::size() const noexcept {
  return static_cast<std::uint32_t>(members_.size());
}

bool three_nodes::is_edge(std::uint32_t node) const {
  return shape_ && shape_->is_edge(node);
}

std::vector<std::uint32_t> three_nodes::voters(std::uint16_t shard) const {
  const auto* reachable = find_leader(shard);
  const auto node = reachable != nullptr ? reachable->number : leader(shard);
  std::vector<std::uint32_t> found;
  for (const auto x : replicas_on(node, shard).raft(shard)->members().voters)
    found.push_back(static_cast<std::uint32_t>(x));
  std::sort(found.begin(), found.end());
  return found;
}

bool three_nodes::has_replica(std::uint32_t node, std::uint16_t shard) const {
  const auto& shared = members_.at(node - 1)->node->shared();
  return shared.shard_actors[shard]->has_replica();
}

std::uint32_t three_nodes::without_replica(std::uint16_t shard) const {
  for (const auto& x : members_)
    if (x->node != nullptr && !is_edge(x->number)
        && !has_replica(x->number, shard))
      return x->number;
  throw std::runtime_error("every storing node has the shard");
}

cluster::members::replicas&
three_nodes::replicas_on(std::uint32_t node, std::uint16_t shard) const {
  const auto& at = *members_.at(node - 1);
  return *at.replicas.at(&at.node->shared().shard_actors[shard]->here());
}

std::size_t three_nodes::bytes_to(std::uint32_t node) const {
  return members_.at(node - 1)->bytes_in;
}

bool three_nodes::take_turns() {
  maintain();
  bool worked = false;
  for (auto& x : members_) {
    if (x->node == nullptr)
      continue;
    for (auto& one : x->clients)
      worked |= one->pump();
    if (x->paused)
      continue;
    for (auto& on : x->node->shared().reactors) {
      on->adopt_this_thread();
      worked |= on->turn(now_);
    }
    for (const auto which : node_storage::all_work)
      if ((which != node_storage::work::state || !x->state_stalled)
          && (which != node_storage::work::log || !x->log_stalled)
          && (which != node_storage::work::read || !x->readers_stalled))
        worked |= x->node->storage()->step(which);
  }
  for (auto left = on_its_way_.size(); left != 0; --left) {
    auto next = std::move(on_its_way_.front());
    on_its_way_.pop_front();
    if (next.at > now_) {
      on_its_way_.push_back(std::move(next));
      continue;
    }
    if (static_cast<std::uint32_t>(next.what.to) == behind_
        && cluster::members::shard_in(next.what.channel) == 0) {
      held_back_.push_back(std::move(next));
      continue;
    }
    auto& to = *members_.at(static_cast<std::size_t>(next.what.to) - 1);
    const auto& from = *members_.at(static_cast<std::size_t>(next.from) - 1);
    worked = true;
    if (to.paused || to.is_cut || from.is_cut
        || (is_edge(to.number) && is_edge(from.number))) // they have no link
      continue;
    const auto bytes = protocol::bytes_view{
      reinterpret_cast<const std::uint8_t*>(next.what.bytes.data()),
      next.what.bytes.size()};
    for (auto& [on, its] : to.replicas)
      its->receive(next.from, next.what.channel, bytes);
  }
  return worked;
}

void three_nodes::run_until_idle() {
  for (int idle = 0, rounds = 0; idle < 4; ++rounds) {
    idle = take_turns() ? 0 : idle + 1;
    if (rounds == 100'000)
      throw std::runtime_error("the nodes never become idle");
  }
}

void three_nodes::advance(std::chrono::milliseconds time) {
  const auto target = now_ + time;
  run_until_idle();
  while (now_ < target) {
    now_ = std::min(target, now_ + 5ms);
    run_until_idle();
  }
}

void three_nodes::run_until(const std::function<bool()>& holds) {
  for (int rounds = 0; !holds(); ++rounds) {
    if (!take_turns())
      now_ += 5ms;
    if (rounds == 100'000)
      throw std::runtime_error("what is waited for never happens");
  }
}

client& three_nodes::begin_connect(std::uint32_t node,
                                   const connect_shape& shape) {
  auto& at = *members_.at(node - 1);
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends)
      != 0)
    throw std::runtime_error("no socket pair");
  auto& shared = at.node->shared();
  auto& on = *shared.reactors[at.clients.size() % shared.reactors.size()];
  on.adopt_this_thread();
  auto made = actors::spawn_pinned<actors::connection>(
    shared.system, on, actors::client_stream{ends[0]}, on.scope({}));
  at.connected_at[ends[0]] = {now_, ++at.connects};
  made.self->begin(made.handle);
  at.clients.push_back(std::make_unique<client>(ends[1]));
  auto& who = *at.clients.back();
  who.connect(shape);
  return who;
}

client& three_nodes::connect(std::uint32_t node, const connect_shape& shape) {
  auto& who = begin_connect(node, shape);
  for (int tries = 0; tries < 500 && who.connacks == 0 && !who.closed; ++tries)
    advance(10ms);
  if (who.connacks != 1 && !who.is_turned_away())
    throw std::runtime_error("no CONNACK for " + shape.id);
  return who;
}

void three_nodes::subscribe(client& who, const std::string& filter,
                            const subscribe_shape& shape) {
  const auto before = who.subacks.size();
  who.subscribe(filter, shape);
  for (int tries = 0; tries < 40 && who.subacks.size() == before; ++tries)
    advance(10ms);
  if (who.subacks.size() != before + 1)
    throw std::runtime_error("no SUBACK for " + filter);
}

void three_nodes::kill(std::uint32_t node) {
  members_.at(node - 1)->killed = true;
  members_.at(node - 1)->end();
  for (auto& x : members_)
    for (auto& [on, its] : x->replicas)
      its->connection_refused(static_cast<shard::node_id>(node));
}

void three_nodes::stop(std::uint32_t node) { members_.at(node - 1)->end(); }

void three_nodes::start(std::uint32_t node, bool waits) {
  members_.at(node - 1)->start();
  if (waits)
    elect();
}

void three_nodes::pause(std::uint32_t node, bool stopped) {
  members_.at(node - 1)->paused = stopped;
}

void three_nodes::cut(std::uint32_t node, bool is_cut) {
  members_.at(node - 1)->is_cut = is_cut;
}

void three_nodes::reject(std::uint32_t node) {
  cut(node);
  for (auto& x : members_)
    for (auto& [on, its] : x->replicas)
      for (std::uint32_t peer = 1; peer <= size(); ++peer)
        if ((x->number == node) != (peer == node) && !is_edge(peer))
          its->connection_refused(static_cast<shard::node_id>(peer),
                                  x->number != node);
}

void three_nodes::stall_state(std::uint32_t node, bool stalled) {
  members_.at(node - 1)->state_stalled = stalled;
}

void three_nodes::stall_log(std::uint32_t node, bool stalled) {
  members_.at(node - 1)->log_stalled = stalled;
}

void three_nodes::stall_readers(std::uint32_t node, bool stalled) {
  members_.at(node - 1)->readers_stalled = stalled;
}

cluster::members::alignment_report
three_nodes::recover(std::uint32_t node,
                     const std::vector<shard::hold_command>& sink_holds,
                     std::chrono::milliseconds will_hold, bool promotes_site) {
  using std::filesystem::copy_options;
  auto& survivor = *members_.at(node - 1);
  temporary_directory left;
  copy_as_killed(survivor.directory.path(), left.path());
  for (auto& x : members_)
    x->killed = true;
  for (auto& x : members_)
    if (x->node != nullptr)
      x->end();
  behind_ = 0;
  held_back_.clear();
  on_its_way_.clear();
  wipe(node);
  std::filesystem::copy(left.path(), survivor.directory.path(),
                        copy_options::recursive);
  survivor_ = node;
  bool first = true;
  cluster::members::survivor_options asked;
  asked.readers.holds_of = [&](const std::string&,
                               const shard::shared_record&) {
    return std::exchange(first, false) ? sink_holds
                                       : std::vector<shard::hold_command>{};
  };
  asked.will_hold = will_hold;
  asked.promotes_site = promotes_site;
  auto report = cluster::members::go_on_alone(
    survivor.options(), static_cast<shard::node_id>(node), asked);
  start(node);
  return report;
}

actors::node& three_nodes::running_node(std::uint32_t number) {
  return *members_.at(number - 1)->node;
}

void three_nodes::slow_down(std::uint32_t node, std::chrono::milliseconds by) {
  members_.at(node - 1)->slow_by = by;
}

void three_nodes::flush(std::uint32_t node) {
  for (auto* shard : members_.at(node - 1)->node->shared().shard_actors) {
    shard->here().adopt_this_thread();
    shard->flush();
  }
}

bool three_nodes::was_given_up(std::uint32_t node) const {
  return members_.at(node - 1)->given_up;
}

void three_nodes::wipe(std::uint32_t node, bool tells) {
  for (const auto& x : std::filesystem::directory_iterator{
         members_.at(node - 1)->directory.path()})
    std::filesystem::remove_all(x.path());
  if (!tells)
    return;
  for (auto& x : members_)
    for (auto& [on, its] : x->replicas)
      its->disk_lost(static_cast<shard::node_id>(node));
}

void three_nodes::refuse_writes(bool refuses) {
  for (auto& x : members_)
    x->node->shared().disk_full.store(refuses);
}

void three_nodes::hold_back(std::uint32_t node) {
  behind_ = node;
  on_its_way_.insert(on_its_way_.begin(), held_back_.begin(), held_back_.end());
  held_back_.clear();
}

std::uint32_t three_nodes::leader(std::uint16_t shard) const {
  for (const auto& x : members_)
    if (x->node != nullptr && !x->paused
        && x->node->shared().shard_actors[shard]->is_led_here())
      return x->number;
  throw std::runtime_error("nobody leads");
}

std::size_t three_nodes::sent(cluster::members::letter_kind kind) const {
  const auto at = sent_.find(kind);
  return at == sent_.end() ? 0 : at->second;
}

std::size_t three_nodes::logged(std::uint32_t node) const {
  std::size_t sum = 0;
  auto& its = *members_.at(node - 1)->node;
  const auto shards =
    static_cast<std::uint16_t>(its.shared().shard_actors.size());
  for (std::uint16_t i = 0; i < shards; ++i)
    its.storage()->log().read(i, 0, [&](std::uint64_t, auto) {
      ++sum;
      return true;
    });
  return sum;
}

bool three_nodes::got_state(std::uint32_t node) const {
  auto& its = *members_.at(node - 1)->node;
  bool found = false;
  const auto shards =
    static_cast<std::uint16_t>(its.shared().shard_actors.size());
  for (std::uint16_t i = 0; i < shards; ++i)
    found |= its.storage()->state().get(0, shard::start_key(i)).has_value();
  return found;
}

namespace {

struct place_of final : shard::row_target {
  std::string text;
  void load(const shard::applied_row& x) override {
    for (const std::uint64_t y :
         {x.index, x.sequence, x.last_epoch, std::uint64_t{x.next_filter},
          x.sessions, x.offline, x.retained, x.delayed})
      text += std::to_string(y) + ' ';
  }
};

} // namespace

std::map<std::string, std::string> three_nodes::rows(std::uint32_t node) const {
  using shard::row_family;
  auto& from = *members_.at(node - 1)->node->storage();
  std::map<std::string, std::string> all;
  constexpr std::uint8_t families = shard::row_family_names.size();
  for (std::uint8_t i = 0; i < families; ++i) {
    const auto family = static_cast<row_family>(i);
    if (family == row_family::backlog || family == row_family::message)
      continue;
    from.state().scan(i, {}, [&](std::string_view key, std::string_view value) {
      auto& text = all[shard::row_family_names[i] + (' ' + std::string{key})];
      if (family != row_family::applied
          || key.starts_with(shard::record_key(0, {}))) {
        text = value;
      } else if (key.size() == sizeof(std::uint16_t)) { // not of the log
        place_of place;
        load_row(family, key, value, storage::get<std::uint16_t>(key),
                 from.times(), place);
        text = place.text;
      }
      return true;
    });
  }
  std::erase_if(all, [](const auto& x) {
    return x.first.starts_with("applied ") && x.second.empty();
  });
  return all;
}

void three_nodes::give_up(std::uint32_t node) {
  auto& by = *members_.at(node % count)->node;
  for (std::size_t i = 0; i < by.shared().options.actors.shards; ++i)
    give_up(node, static_cast<std::uint16_t>(i));
}

void three_nodes::give_up(std::uint32_t node, std::uint16_t shard) {
  const auto& gone = *members_.at(node - 1);
  const auto next = shard::life_of(node, gone.starts + 1);
  auto& by = *members_.at(node % count)->node;
  auto& on = *by.shared().reactors.front();
  on.adopt_this_thread();
  on.outboxes().to_shard(shard, shard::node_ended_command{next, {}});
  run_until_idle();
}

std::uint64_t three_nodes::last_start(std::uint32_t node,
                                      std::uint32_t by) const {
  for (const auto& [on, its] : members_.at(by - 1)->replicas) {
    const auto all = its->look().starts;
    if (const auto found = all.find(node); found != all.end())
      return found->second;
  }
  return 0;
}

bool three_nodes::ready(std::uint32_t node) const {
  const auto& shared = members_.at(node - 1)->node->shared();
  const auto& all = shared.shard_actors;
  return !shared.cut_off.load()
         && std::none_of(all.begin(), all.end(),
                         [](const auto* x) { return x->busy(); });
}

} // namespace troupe::test
