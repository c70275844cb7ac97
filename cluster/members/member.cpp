#include "cluster/members/member.hpp"

#include "actors/operations/cluster_versions.hpp"
#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"
#include "cluster/members/notice.hpp"
#include "protocol/safe_text.hpp"
#include "shard/record_error.hpp"

#include <algorithm>
#include <cstdlib>
#include <thread>
#include <utility>

namespace troupe::cluster::members {

namespace {

constexpr std::chrono::milliseconds tick{100};
/// Of two clocks, in seconds.
constexpr std::int64_t usual_difference = 5;

std::int64_t wall_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
           std::chrono::system_clock::now().time_since_epoch())
    .count();
}

reports::time_point now() { return std::chrono::steady_clock::now(); }

links::hub_options links_of(const member_options& from) {
  links::hub_options made;
  made.own = from.own;
  made.bind = from.bind;
  made.certificates = from.certificates;
  made.limits.ping_interval = made.limits.silence_max / 4;
  return made;
}

} // namespace

member::member(member_options options)
  : options_(std::move(options)),
    roster_(options_.own.node, options_.nodes),
    clock_(options_.own.node, options_.voters, *this),
    starts_(options_.voters),
    disk_(options_.slow_disk_threshold, options_.node_timeout),
    questions_(*this, options_.answer),
    started_ms_(wall_ms()),
    reports_(options_.own.node) {
  cluster::raft_engine::load();
  links::hub_events& events = *this; // a base that is nobody else's
  hub_ = std::make_unique<links::hub>(links_of(options_), events);
}

member::~member() { stop(); }

void member::stop() {
  reachability_.stop();
  hub_->stop();
}

// ---- the node's start ------------------------------------------------------

void member::join(actors::node_options& options) {
  options.life = shard::life_of(static_cast<std::uint32_t>(options_.own.node),
                                options_.own.incarnation);
  shards_ = options.actors.shards;
  of_shard_.resize(shards_);
  options.world.make_log = [this](actors::log_parts&& parts) {
    return make_log(std::move(parts));
  };
  options.world.agree_on_time = [this](const shard::clock_at_start& own) {
    return agree_on_time(own);
  };
  // Reactors with file tables of their own do not have the links' sockets.
  hub_->start(!options.actors.own_file_tables);
  hub_->set_peers(roster_.peers());
}

std::unique_ptr<shard::replicated_log>
member::make_log(actors::log_parts&& parts) {
  const auto at = parts.on.index();
  if (replicas_.size() <= at)
    replicas_.resize(at + 1);
  auto& its = replicas_[at];
  if (its == nullptr) {
    replica_options how;
    how.self = parts.on.shared().options.life;
    how.joins = true;
    how.tick = tick;
    how.election_ticks =
      static_cast<std::uint32_t>(options_.election_timeout / tick);
    how.node_timeout = options_.node_timeout;
    how.on_failure = [this](std::string_view what) {
      options_.on_failure("the replicated log has failed: "
                          + std::string{what});
    };
    post& out = *this;
    its = std::make_unique<replicas>(parts.on, how, out);
  }
  of_shard_[parts.shard] = its.get();
  auto& node = parts.on.shared();
  auto made = its->make_log(std::move(parts));
  if (++logs_ == shards_) {
    node_ = &node;
    roster_.attach(node);
    node.records.watch(
      std::string{node_list::key},
      [this](const std::string& /*key*/, const shard::shared_record* now) {
        take_nodes(now);
      });
    has_logs_.store(true);
    if (recovery_.is_superseded())
      node.withdrawn.store(true);
    reachability_.start([this](const reachability::decision& next) {
      broadcast(letter_kind::heartbeat, encode(next.to_send));
      yield_leadership(next.better_leaders);
    });
  }
  return made;
}

void member::wait_for_place(bool all) {
  const auto shards = [&] {
    std::size_t sum = 0;
    for (const auto& x : replicas_)
      if (x)
        sum += all ? x->complete() : x->joined();
    return sum;
  };
  for (keep_nodes(); shards() < shards_; keep_nodes())
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
}

std::int64_t member::agree_on_time(const shard::clock_at_start& own) {
  const auto found = clock_.agree(own);
  if (const auto ahead = (own.wall - found) / 1'000;
      ahead > usual_difference || -ahead > usual_difference)
    log(links::severity::warning,
        "the clock of this machine is " + std::to_string(std::abs(ahead))
          + (ahead > 0 ? " s ahead of" : " s behind")
          + " the cluster's time, which decides when sessions and messages "
            "expire: set the clock");
  return found;
}

// ---- the list of nodes -----------------------------------------------------

std::uint32_t member::voters() const {
  if (!has_logs_.load()) // The starting thread is still adding replicas.
    return 0;
  return static_cast<std::uint32_t>(figures().members.size());
}

void member::take_nodes(const shard::shared_record* now) {
  if (now == nullptr)
    return;
  if (const auto updated = roster_.update(now->value); !updated)
    return log(links::severity::warning, updated.error().message);
  hub_->set_peers(roster_.peers());
  for (const auto& its : replicas_)
    if (its)
      its->set_voters(roster_.voters());
}

void member::keep_nodes() {
  const auto all = figures();
  if (std::any_of(all.replicas.begin(), all.replicas.end(), [](const auto& x) {
        return x.shard == shard::shared_records::shard && x.leads;
      }))
    roster_.maintain(all.replicas.size() == shards_ ? &all.members : nullptr);
}

void member::let_lead(const known_node& x, bool leads) {
  const auto seen = view();
  const auto* node = seen.find(x.number);
  roster_.set_resting(x.number, node == nullptr ? 0 : node->starts, !leads);
}

base::cluster_version member::required_version() const {
  const auto stored = data_version_.load();
  return has_logs_.load()
           ? std::max(stored, actors::read_version_record(*node_).target)
           : stored;
}

// ---- on the links' thread --------------------------------------------------

std::optional<links::ending> member::admit(const links::hello& own,
                                           const links::hello& theirs) {
  // A node without data must join the recovered cluster and not the old one.
  if (recovery_.is_superseded() && !links::has_data(theirs))
    return links::superseded(own);
  if (auto refused = roster_.refusal(own, theirs))
    return refused;
  const bool has_metadata =
    has_logs_.load() && node_->records.find(node_list::key).has_value();
  if (auto refused =
        links::check_version(own, theirs, required_version(), has_metadata))
    return refused;
  // Links forget the peer's starts when this node restarts; the state does not.
  start_gate::knowledge known;
  if (has_logs_.load()) {
    const auto all = figures();
    known.current =
      std::any_of(all.replicas.begin(), all.replicas.end(), [](const auto& x) {
        return x.shard == shard::shared_records::shard && x.applied != 0
               && x.leader != links::node_id::none;
      });
    if (const auto seen =
          all.starts.find(static_cast<std::uint32_t>(theirs.node));
        seen != all.starts.end())
      known.last_start = seen->second;
  }
  return starts_.check(own, theirs, known);
}

void member::on_recovery(const links::hello& own, const links::hello& theirs) {
  if (links::supersedes(own.cluster, theirs.cluster))
    recovery_.met_superseded(protocol::printable(theirs.node_name), now());
  else if (!roster_.refusal(own, theirs)) // only a member can stop this node
    supersede(theirs.node_name);
}

void member::supersede(const std::string& by) {
  if (!recovery_.supersede(by))
    return;
  if (has_logs_.load())
    node_->withdrawn.store(true);
  for (const auto& [peer, its] : peers_)
    if (its.any_up())
      send_notice(peer);
  if (options_.on_superseded)
    options_.on_superseded(by);
}

void member::send_notice(links::node_id peer) {
  notice message{.superseded_by = recovery_.superseded_by()};
  if (has_logs_.load())
    if (const auto first = first_live_incarnation(
          node_->records, static_cast<std::uint32_t>(peer));
        first && shard::is_before(peers_[peer].life, *first))
      message.ended_before = *first;
  if (message.superseded_by.empty()
      && message.ended_before == shard::node_life::alone)
    return;
  for (const auto lane : {links::lane::consensus, links::lane::bulk})
    if (peers_[peer].up[static_cast<std::size_t>(lane)])
      hub_->send(
        {peer, lane, channel_of(letter_kind::notice, 0), encode(message)});
}

void member::take_notice(links::bytes_view bytes) {
  const auto message = decode_notice(bytes);
  if (!message.superseded_by.empty())
    supersede(message.superseded_by);
  // The log would tell the same, but only after this node has caught up.
  else if (has_logs_.load()
           && shard::is_before(node_->options.life, message.ended_before))
    node_->given_up();
}

bool member::reaches_majority() const {
  const auto voters = roster_.voters();
  const auto reached =
    std::count_if(voters.begin(), voters.end(), [&](shard::node_id voter) {
      const auto number = static_cast<links::node_id>(voter);
      const auto peer = peers_.find(number);
      return number == options_.own.node
             || (peer != peers_.end() && peer->second.any_up());
    });
  return 2 * static_cast<std::size_t>(reached) > voters.size();
}

void member::on_up(links::lane x, const links::hello& theirs) {
  const bool has_data = links::has_data(theirs);
  const auto life = has_data
                      ? shard::life_of(static_cast<std::uint32_t>(theirs.node),
                                       theirs.incarnation)
                      : shard::node_life::alone;
  peers_[theirs.node].up[static_cast<std::size_t>(x)] = true;
  peers_[theirs.node].life = life;
  recovery_.rejoined(theirs.node_name);
  send_notice(theirs.node);
  if (x == links::lane::bulk) {
    questions_.up(theirs.node);
    clock_.peer_connected(theirs.node);
  }
  if (!has_logs_.load())
    return;
  for (const auto& its : replicas_) // proposals take both lanes
    if (its)
      its->link_came_up(static_cast<shard::node_id>(theirs.node), x);
  if (has_data) // a later start proves that the earlier ones have ended
    of_shard_[shard::shared_records::shard]->incarnations_ended(life);
}

void member::on_down(links::node_id peer, links::lane x,
                     const links::ending& why) {
  count_refusal(peer, why);
  if (x == links::lane::bulk)
    questions_.down(peer);
  auto& gone = peers_[peer];
  gone.up[static_cast<std::size_t>(x)] = false;
  // Unlike a reset, this can only come from the process itself.
  if (why.by_peer && why.why == links::cause::stopped && has_logs_.load()
      && gone.life != shard::node_life::alone)
    of_shard_[shard::shared_records::shard]->incarnations_ended(
      shard::next_life(gone.life));
  if (x == links::lane::bulk)
    clock_.peer_disconnected(peer);
  heed(why);
}

void member::on_unreachable(links::node_id peer, links::lane /*x*/,
                            const links::ending& why) {
  count_refusal(peer, why);
  heed(why);
  if (why.why != links::cause::connection_refused || !has_logs_.load())
    return;
  {
    const std::lock_guard lock(view_mutex_);
    reports_.forget(peer);
  }
  if (peers_[peer].any_up())
    return;
  // If this is the isolated node, an election would only raise its terms, and
  // depose sound leaders when it returns.
  const bool elects = reaches_majority();
  for (const auto& its : replicas_)
    if (its)
      its->connection_refused(static_cast<shard::node_id>(peer), elects);
}

bool member::on_message(links::node_id peer, links::lane x,
                        std::uint16_t channel, links::bytes_view bytes) {
  try {
    if (take_node_message(peer, kind_in(channel), bytes))
      return true;
  } catch (const shard::record_error& e) {
    log(links::severity::warning, "dropped a message from node "
                                    + links::to_string(peer) + ": " + e.what());
    return true;
  }
  if (!has_logs_.load() || disk_.is_suspended() || recovery_.is_superseded())
    return true; // whoever sent it sends it again
  const auto shard = shard_in(channel);
  if (shard >= of_shard_.size())
    return true; // the peer has more shards
  const bool owed = x == links::lane::bulk;
  of_shard_[shard]->receive(static_cast<shard::node_id>(peer), channel, bytes,
                            owed);
  return !owed;
}

bool member::take_node_message(links::node_id from, letter_kind kind,
                               links::bytes_view bytes) {
  switch (kind) {
  case letter_kind::question:
  case letter_kind::reply:
    questions_.take(from, kind, bytes);
    return true;
  case letter_kind::time:
    if (!recovery_.is_superseded()) // its start must not go on
      clock_.receive(from, bytes);
    return true;
  case letter_kind::notice:
    take_notice(bytes);
    return true;
  case letter_kind::heartbeat:
    reachability_.receive(from, bytes);
    return true;
  case letter_kind::report: {
    auto report = decode_report(bytes);
    // A suspended node serves no clients, so nobody waits for its lease to end.
    if (report.disk.suspended && has_logs_.load())
      for (const auto& its : replicas_)
        if (its)
          its->process_ended(static_cast<shard::node_id>(from));
    const std::lock_guard lock(view_mutex_);
    reports_.take(from, std::move(report), now(), wall_ms());
    return true;
  }
  default:
    return false;
  }
}

void member::on_full(links::node_id /*peer*/, bool /*full*/) {
  // Raft has a limit for what is on its way to a follower, and a shard has one
  // entry outstanding: there is nobody to hold back.
}

void member::log(links::severity how, std::string_view line) {
  options_.log(how, line);
}

void member::count_refusal(links::node_id peer, const links::ending& why) {
  if (!links::is_refusal(why.why))
    return;
  const std::lock_guard lock(view_mutex_);
  ++refusals_[peer];
}

void member::heed(const links::ending& why) const {
  if (why.by_peer && why.why == links::cause::removed && options_.on_removed)
    options_.on_removed(why.text);
  // Another process is this node, and their answers would differ; or it is none
  // any more.
  if (why.by_peer
      && (why.why == links::cause::clone
          || why.why == links::cause::older_incarnation
          || why.why == links::cause::removed))
    options_.on_failure(why.text);
}

// ---- what this node sees ---------------------------------------------------

replicas::figures member::figures() const {
  replicas::figures all;
  for (const auto& its : replicas_) {
    if (its == nullptr)
      continue;
    auto one = its->look();
    all.replicas.insert(all.replicas.end(), one.replicas.begin(),
                        one.replicas.end());
    all.members.merge(one.members);
    all.starts.merge(one.starts);
    all.counters.elections += one.counters.elections;
    all.counters.terms += one.counters.terms;
    all.counters.states_sent += one.counters.states_sent;
    all.counters.states_received += one.counters.states_received;
    all.counters.outstanding += one.counters.outstanding;
    all.counters.transfers += one.counters.transfers;
  }
  return all;
}

void member::look_around(std::string settings) {
  disk_.measure(*node_);
  broadcast_report(std::move(settings));
  if (recovery_.is_superseded())
    return;
  const auto seen = view();
  disk_.act(*node_, seen);
  std::vector<std::uint32_t> faulty;
  for (const auto& node : seen.nodes)
    if (node.says.disk.state != disk_state::ok)
      faulty.push_back(static_cast<std::uint32_t>(node.number));
  for (const auto& its : replicas_)
    if (its)
      its->set_faulty_disks(faulty);
  keep_nodes();
  balance_leaders();
}

void member::await_reports(const std::string& settings) {
  const auto deadline = now() + std::chrono::seconds{1};
  while (true) {
    broadcast_report(settings);
    const auto groups = view().shards;
    if (now() >= deadline
        || std::all_of(groups.begin(), groups.end(),
                       [](const auto& group) { return group.majority; }))
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

void member::broadcast_report(std::string settings) {
  node_report own;
  own.settings = std::move(settings);
  own.version = options_.version;
  own.started_ms = started_ms_;
  own.wall_ms = wall_ms();
  own.draining = node_->drain.refuses_clients.load();
  own.replicas = figures().replicas;
  own.disk = disk_.report(*node_);
  {
    const std::lock_guard lock(view_mutex_);
    own.hears = reports_.heard_of(now());
  }
  broadcast(letter_kind::report, encode(own));
  const std::lock_guard lock(view_mutex_);
  reports_.take(options_.own.node, std::move(own), now(), wall_ms());
}

void member::broadcast(letter_kind kind, const std::string& bytes) {
  std::vector<links::letter> letters;
  for (const auto& x : nodes())
    if (x.number != options_.own.node)
      // The next one makes up for one that is dropped; none may wait.
      letters.push_back(
        {x.number, links::lane::consensus, channel_of(kind, 0), bytes});
  hub_->send(letters);
}

void member::yield_leadership(const std::vector<links::node_id>& candidates) {
  const auto target = candidates.empty() || recovery_.is_superseded()
                        ? links::node_id::none
                        : choose_leader(view(), candidates);
  if (target == links::node_id::none) {
    yielded_to_ = target;
    return;
  }
  const auto own = figures().replicas;
  const auto led = std::count_if(
    own.begin(), own.end(), [](const auto& replica) { return replica.leads; });
  if (led != 0 && std::exchange(yielded_to_, target) != target)
    log(links::severity::warning,
        "node " + links::to_string(target) + " takes over the leadership of "
          + std::to_string(led)
          + " shards from this node, because it reaches nodes that this node "
            "cannot reach");
  // The figures are up to half a second old, so every replica is asked.
  for (std::size_t i = 0; i < shards_; ++i)
    of_shard_[i]->transfer(static_cast<std::uint16_t>(i),
                           static_cast<shard::node_id>(target));
}

void member::balance_leaders() {
  const auto plan = balancer_.plan(view(), now());
  if (!plan.message.empty())
    log(links::severity::info, plan.message);
  if (plan.defers_elections
      != std::exchange(defers_elections_, plan.defers_elections))
    for (const auto& its : replicas_)
      if (its)
        its->defer_elections(plan.defers_elections);
  for (const auto& next : plan.transfers)
    of_shard_[next.shard]->transfer(next.shard,
                                    static_cast<shard::node_id>(next.to));
}

cluster_view member::view() const {
  const auto links_now = hub_->status();
  cluster_view made;
  made.here = options_.own.node;
  made.counters = figures().counters;
  made.superseded_by = recovery_.superseded_by();
  made.superseded_nodes = recovery_.superseded_nodes(now());
  for (const auto& x : nodes()) {
    auto& its = made.nodes.emplace_back();
    its.number = x.number;
    its.name = x.name;
    its.address = x.address;
    for (const auto& one : links_now)
      if (one.node == x.number)
        its.link = one;
    its.starts =
      x.number == made.here ? options_.own.incarnation : its.link.incarnation;
    its.resting = roster_.is_resting(x.number, its.starts);
  }
  std::sort(made.nodes.begin(), made.nodes.end(),
            [](const auto& a, const auto& b) { return a.number < b.number; });
  const std::lock_guard lock(view_mutex_);
  for (auto& x : made.nodes)
    if (const auto found = refusals_.find(x.number); found != refusals_.end())
      x.refusals = found->second;
  reports_.describe(made, now());
  return made;
}

// ---- on reactors -----------------------------------------------------------

void member::send(std::vector<links::letter>& all) {
  if (disk_.is_suspended() || recovery_.is_superseded())
    std::erase_if(all, [](const links::letter& message) {
      return belongs_to_shard(kind_in(message.channel));
    });
  hub_->send(all);
}

void member::taken(links::node_id peer, std::size_t bytes) {
  hub_->release(peer, bytes);
}

} // namespace troupe::cluster::members
