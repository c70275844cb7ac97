#include "cluster/members/member.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/reactor.hpp"
#include "base/features/logins.hpp"
#include "base/wall_time.hpp"
#include "cluster/links/beginning.hpp"
#include "cluster/members/placement_records.hpp"
#include "cluster/members/placement_view.hpp"
#include "cluster/members/site_status.hpp"
#include "shard/record_error.hpp"

#include <algorithm>
#include <cstdlib>
#include <malloc.h>
#include <thread>
#include <utility>

namespace troupe::cluster::members {

namespace {

constexpr std::chrono::milliseconds tick{100};
/// Of two clocks, in seconds.
constexpr std::int64_t usual_difference = 5;

reports::time_point now() { return std::chrono::steady_clock::now(); }

/// Entries pass through many short-lived buffers. By default, glibc returns the
/// large ones to the kernel, and merges all small free blocks before each.
void tune_allocator() {
  ::mallopt(M_MXFAST, 0);
  ::mallopt(M_MMAP_THRESHOLD, 8 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 32 << 20);
}

links::hub_options links_of(const member_options& from) {
  links::hub_options made;
  made.own = from.own;
  made.bind = from.bind;
  made.certificates = from.certificates;
  made.limits.ping_interval = made.limits.silence_max / 4;
  made.limits.history_max = std::size_t{32} << 20;
  return made;
}

/// The entry of this node in its own configuration. An edge node has none.
known_node configured_entry(const member_options& options) {
  return as_listed_in(options.nodes,
                      {options.own.node, options.own.node_name, {}});
}

std::vector<links::node_id>
peers_lacking_a_channel(const std::vector<links::peer_status>& peers) {
  std::vector<links::node_id> found;
  for (const auto& peer : peers)
    if (!std::all_of(peer.of.begin(), peer.of.end(),
                     [](const auto& channel) { return channel.up; }))
      found.push_back(peer.node);
  return found;
}

/// Whether this node should stand for election against `leader`, because a slow
/// node may take long even to learn that it has to yield.
bool should_depose(const cluster_view& seen, const cluster_view::node& leader) {
  const auto* self = seen.find(seen.here);
  if (!leader.is_slow || self == nullptr
      || !leadership_exclusion(*self).empty())
    return false;
  const auto& own = self->says;
  // A node that hears fewer peers would hand leadership back.
  const bool hears_as_many =
    std::all_of(leader.says.hears.begin(), leader.says.hears.end(),
                [&](links::node_id peer) {
                  return peer == seen.here || self->hears(peer);
                });
  return hears_as_many
         && std::any_of(own.replicas.begin(), own.replicas.end(),
                        [&](const auto& replica) {
                          return replica.leader == leader.number;
                        });
}

/// Replaces the record of the sites by what `decide` makes of it, and waits for
/// the commit.
base::result<void> change_sites(
  actors::shared_state& node,
  const std::function<base::result<site_record>(const site_record&)>& decide) {
  using put_outcome = actors::record_board::outcome;
  if (node.cut_off.load())
    return base::error{
      base::error_kind::unavailable,
      "this node does not reach a majority of the cluster, "
      "which a switchover needs: see troupe ctl cluster status"};
  while (true) {
    const auto stored = node.records.find(site_record::key);
    const auto next =
      decide(stored ? site_record::parse(stored->value).value_or(site_record{})
                    : site_record{});
    if (!next)
      return next.error();
    const auto answer =
      node.records.put_and_wait(std::string{site_record::key}, next->text(),
                                stored ? stored->revision : 0);
    if (answer.what == put_outcome::done)
      return {};
    if (answer.what == put_outcome::no_majority)
      return base::error{base::error_kind::unavailable,
                         "a majority of the nodes did not confirm the change "
                         "in time. It may still take effect: check with troupe "
                         "ctl site status"};
  }
}

} // namespace

member::member(member_options options)
  : options_(std::move(options)),
    roster_(options_.own.node, options_.nodes),
    clock_(options_.own.node, options_.own.is_edge ? 0 : options_.voters,
           *this),
    gate_(options_, roster_, shards_, *this),
    relay_(options_.own.node, *this),
    questions_(relay_, options_.answer),
    status_(options_, roster_, *this, relay_, questions_),
    address_(configured_entry(options_), options_.bind),
    disk_(options_.slow_disk_threshold, options_.node_timeout),
    // An acknowledgement takes two round trips, and one write.
    slow_nodes_(options_.slow_disk_threshold / 2, *this) {
  tune_allocator();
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
  options.is_edge = options_.own.is_edge;
  if (options.storage)
    options.storage->keeps_long_logs = !options_.placement.site.empty();
  options.history.beginning = links::beginning_of(options_.own.cluster);
  options.history.supersede = [this](const std::string& by) {
    hub_->run_as_event([this, by] { gate_.supersede(by); });
  };
  options.world.make_log = [this](actors::log_parts&& parts) {
    return make_log(std::move(parts));
  };
  options.world.agree_on_time = [this](const shard::clock_at_start& own) {
    return agree_on_time(own);
  };
  // Reactors with file tables of their own do not have the links' sockets.
  hub_->start(!options.actors.own_file_tables);
  if (options_.saved_list.revision == 0 || !adopt_list(options_.saved_list)) {
    const std::lock_guard lock(list_mutex_);
    hub_->set_peers(roster_.peers());
  }
  follow_discovery(); // Nodes may have moved while this one was introduced.
}

std::unique_ptr<shard::replicated_log>
member::make_log(actors::log_parts&& parts) {
  auto& node = parts.on.shared();
  replica_options how;
  how.self = node.options.life;
  how.joins = true;
  how.opens_all = false;
  how.tick = tick;
  how.election_ticks =
    static_cast<std::uint32_t>(options_.election_timeout / tick);
  how.node_timeout = options_.node_timeout;
  how.placement = options_.placement;
  how.on_failure = [this](std::string_view what) {
    options_.on_failure("the replicated log has failed: " + std::string{what});
  };
  how.on_conflict = [this](const cluster::raft_conflict& conflict) {
    const auto leader = static_cast<links::node_id>(conflict.leader());
    for (const auto& known : nodes())
      for (const auto& dialed : roster_.peers())
        if (known.number == leader && dialed.node == leader
            && options_.on_conflict)
          options_.on_conflict({leader, known.name, dialed.address},
                               conflict.what());
  };
  if (parts.inherited) { // Its reactor may have had no shard so far.
    const std::lock_guard lock(list_mutex_);
    how.placement = reloaded_placement_.value_or(how.placement);
    how.voters = roster_.voters();
    how.contacts = roster_.contacts();
    return shards_.make_log(std::move(parts), how, *this);
  }
  auto made = shards_.make_log(std::move(parts), how, *this);
  if (!shards_.has_all_logs())
    return made;
  roster_.attach(node);
  node.records.watch(
    std::string{site_record::key},
    [this](const std::string& /*key*/, const shard::shared_record* now) {
      roster_.set_sites(
        now == nullptr
          ? site_record{}
          : site_record::parse(now->value).value_or(site_record{}));
      sites_.follow_roster();
    });
  node.records.watch(
    std::string{node_list::key},
    [this](const std::string& /*key*/, const shard::shared_record* now) {
      take_nodes(now);
    });
  {
    const std::lock_guard lock(list_mutex_);
    shards_.publish(node);
    shards_.for_each(
      [this](replicas& its) { its.set_contacts(roster_.contacts()); });
  }
  if (is_superseded())
    node.supersede();
  if (!options_.own.is_edge)
    reachability_.start([this](const reachability::decision& next) {
      status_.broadcast(letter_kind::heartbeat, encode(next.to_send), false);
      if (const auto probe = slow_nodes_.next_probe())
        status_.broadcast(letter_kind::probe, encode(*probe), false);
      yield_leadership(next.better_leaders);
    });
  return made;
}

bool member::has_joined(bool all) const {
  std::size_t sum = 0;
  shards_.for_each(
    [&](const replicas& its) { sum += all ? its.complete() : its.joined(); });
  return sum >= shards_.shards();
}

void member::wait_for_place(bool all, bool awaits_refill) {
  if (options_.own.is_edge)
    return enter_as_edge();
  // Little data arrives within this time, so that a ready node mostly votes.
  const auto refill_awaited_until = now() + std::chrono::seconds{5};
  const auto is_empty = [](const auto& replica) {
    return replica.applied == 0;
  };
  for (keep_nodes(); !has_joined(all); keep_nodes()) {
    if (!all && !awaits_refill && now() >= refill_awaited_until
        && std::ranges::any_of(shards_.figures().replicas, is_empty))
      return log(links::severity::info,
                 "this node serves clients through the other nodes while it "
                 "copies their data, and counts for no majority until then");
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
  }
}

std::int64_t member::agree_on_time(shard::clock_at_start own) {
  // The lag is no downtime. Without a limit, the operator wants it to count.
  const auto lag_ms = own.jump_max ? options_.clock_lag.count() : 0;
  const auto wall_ms = [&] { return base::wall_ms() - lag_ms; };
  std::string explained;
  for (bool known = false; !known;) {
    own.wall = wall_ms(); // an operator may have set the clock meanwhile
    known = clock_.agree(own);
    const auto text = clock_disagreement();
    if (std::exchange(explained, text) != text && options_.on_clocks_disagree)
      options_.on_clocks_disagree(text);
  }
  const auto found = clock_.now_ms();
  if (const auto ahead = (wall_ms() - found) / 1'000;
      ahead > usual_difference || -ahead > usual_difference)
    log(links::severity::warning,
        "the clock of this machine is " + std::to_string(std::abs(ahead))
          + (ahead > 0 ? " s ahead of" : " s behind")
          + " the cluster's time, which decides when sessions and messages "
            "expire: set the clock");
  return found;
}

std::string member::clock_disagreement() const {
  const auto ahead_ms = clock_.disagreement();
  if (ahead_ms.empty())
    return {};
  std::string text = "no majority of the nodes agrees on the time, so this "
                     "node does not start and nothing expires. ";
  for (const auto& [node, ms] : ahead_ms)
    text += "The clock of node " + std::to_string(node) + " is "
            + std::to_string((std::abs(ms) + 500) / 1'000)
            + (ms > 0 ? " s ahead of" : " s behind") + " this one. ";
  return text
         + "Set the wrong clock, or start the missing nodes. If neither is "
           "possible, start one node once with durability.max_clock_jump = "
           "\"0s\", and the downtime does not count towards expiry";
}

std::optional<std::chrono::milliseconds> member::clock_lag() const {
  const auto seen = view();
  const auto wall_ms = base::wall_ms();
  const auto cluster_ms = clock_.now_ms();
  std::vector<shard::clock_at_start> clocks;
  for (const auto& node : seen.nodes)
    if (node.up && !node.is_edge && !node.is_standby)
      clocks.push_back(
        {wall_ms + node.clock_ahead.count(), cluster_ms, std::nullopt});
  const auto agreed = majority_time(clocks, active_members());
  if (!agreed)
    return std::nullopt;
  return std::chrono::milliseconds{*agreed - cluster_ms};
}

// ---- the list of nodes -----------------------------------------------------

std::uint32_t member::voters() const {
  const auto* node = shards_.node();
  if (node == nullptr) // The starting thread is still adding replicas.
    return 0;
  if (!node->locations.all_local())
    return static_cast<std::uint32_t>(active_members());
  const auto all = shards_.figures();
  // During a switchover, the nodes of both sites vote.
  return static_cast<std::uint32_t>(
    sites().active.empty() ? all.members.size()
                           : std::min(all.voters.size(), active_members()));
}

member_list_copy member::list_to_save() const {
  const auto* node = shards_.node();
  return node == nullptr
             || (node->locations.is_local(shard::shared_records::shard)
                 && !node->records.find(site_record::key))
           ? member_list_copy{}
           : roster_.copy();
}

bool member::adopt_list(const member_list_copy& copy) {
  std::unique_lock lock(list_mutex_);
  const auto before = roster_.list().members();
  if (const auto updated = roster_.update(copy.text, copy.revision); !updated) {
    log(links::severity::warning, updated.error().message);
    return false;
  }
  hub_->set_peers(roster_.peers());
  tickets_.follow(roster_.copy().revision, roster_.nodes());
  shards_.for_each(
    [this](replicas& its) { its.set_contacts(roster_.contacts()); });
  lock.unlock();
  sites_.follow_roster();
  // An edge node gets the metadata from the leader of shard 0, which may be the
  // node whose address it lacks.
  if (roster_.list().members() != before)
    relay_.tell_edges(letter_kind::member_list, encode(roster_.copy()));
  return true;
}

void member::follow_discovery() {
  if (!options_.find_nodes)
    return;
  const std::lock_guard lock(list_mutex_);
  if (roster_.set_discovered(options_.find_nodes()))
    hub_->set_peers(roster_.peers());
}

void member::keep_own_address() {
  // The DNS may have had this node's previous address when it started.
  if (options_.find_nodes
      && std::chrono::steady_clock::now() < follows_dns_until_)
    address_.follow(options_.find_nodes());
  const auto next = address_.compare(roster_.list());
  if (!next.message.empty())
    log(next.address.empty() ? links::severity::warning : links::severity::info,
        next.message);
  if (!next.address.empty())
    roster_.propose([&](node_list& all) {
      all.set_address(options_.own.node, next.address);
    });
}

void member::take_nodes(const shard::shared_record* now) {
  // A saved copy may be outdated, so shards follow the list only from here on.
  if (now != nullptr && adopt_list({now->revision, now->value}))
    shards_.for_each(
      [this](replicas& its) { its.set_voters(roster_.voters()); });
}

void member::keep_nodes() {
  const auto all = shards_.figures();
  if (std::any_of(all.replicas.begin(), all.replicas.end(), [](const auto& x) {
        return x.shard == shard::shared_records::shard && x.leads;
      }))
    roster_.maintain(all.replicas.size() == shards_.shards() ? &all.members
                                                             : nullptr,
                     options_.founding_replicas, options_.placement.site);
}

base::result<void> member::set_replicas(std::uint32_t count) {
  const auto storing = roster_.contacts(); // with the nodes that are leaving
  return write_replica_count(
    shards_.node()->records,
    placement::on_all(storing, shards_.shards(), count));
}

base::result<void> member::switch_site(std::string_view target,
                                       std::chrono::milliseconds lag_max) {
  return change_sites(*shards_.node(), [&](const site_record& current) {
    auto status = describe_sites(view());
    status.record = current;
    return begin_switch(status, target, lag_max);
  });
}

base::result<void> member::cancel_site_switch() {
  return change_sites(*shards_.node(), cancel_switch);
}

void member::set_placement_options(const placement_options& options) {
  const std::lock_guard lock(list_mutex_);
  reloaded_placement_ = options;
  shards_.for_each([&](replicas& its) { its.set_placement_options(options); });
}

void member::enter_as_edge() {
  const auto& own = options_.own;
  while (!roster_.lists_this_edge())
    try {
      roster_.change(
        [&](node_list& all) { all.add_edge(own.node, own.node_name); });
    } catch (const list_refusal& e) {
      return options_.on_failure(e.what());
    } catch (const std::runtime_error&) { // no majority, or no list yet
      std::this_thread::sleep_for(tick);
    }
  has_entered_ = true;
}

void member::leave_if_removed() {
  if (!has_entered_ || roster_.lists_this_edge())
    return;
  const auto text = links::who(options_.own)
                    + " was removed from the cluster; as an edge node, it "
                      "enters again if it is started again";
  (options_.on_removed ? options_.on_removed : options_.on_failure)(text);
}

void member::let_lead(const known_node& x, bool leads) {
  const auto seen = view();
  const auto* node = seen.find(x.number);
  roster_.set_resting(x.number, node == nullptr ? 0 : node->starts, !leads);
}

// ---- on the links' thread --------------------------------------------------

void member::on_up(links::lane x, const links::hello& theirs) {
  gate_.link_up(x, theirs);
  const bool has_data = links::has_data(theirs);
  if (x == links::lane::bulk) {
    // In this order, an edge node misses no change that `adopt_list` sends.
    status_.link_changed(theirs.node, theirs.is_edge, true);
    if (const auto copy = roster_.copy(); has_data && copy.revision != 0)
      hub_->send({theirs.node, x, channel_of(letter_kind::member_list, 0),
                  encode(copy)});
    copies_.link_up(theirs.node);
    tickets_.link_came_up();
    clock_.peer_connected(theirs.node);
  }
  shards_.for_each([&](replicas& its) { // proposals take both lanes
    its.link_came_up(static_cast<shard::node_id>(theirs.node), x);
  });
  // A later start proves that the earlier ones have ended.
  if (has_data && shards_.node() != nullptr)
    shards_.of(shard::shared_records::shard)
      .incarnations_ended(gate_.peer_of(theirs.node).life);
}

void member::on_down(links::node_id peer, links::lane x,
                     const links::ending& why) {
  status_.count_refusal(peer, why);
  gate_.link_down(peer, x);
  const auto& gone = gate_.peer_of(peer);
  if (x == links::lane::bulk) {
    status_.link_changed(peer, gone.is_edge, false);
    copies_.link_down(peer);
    clock_.peer_disconnected(peer);
  }
  // Unlike a reset, this can only come from the process itself.
  if (why.by_peer && why.why == links::cause::stopped
      && shards_.node() != nullptr && gone.life != shard::node_life::alone)
    shards_.of(shard::shared_records::shard)
      .incarnations_ended(shard::next_life(gone.life));
  // Nobody dials an edge node, so this is the only sign that it may be dead.
  if (gone.is_edge && !gone.any_up())
    shards_.for_each([&](replicas& its) {
      its.connection_refused(static_cast<shard::node_id>(peer), false);
    });
  heed(peer, why);
}

void member::on_unreachable(links::node_id peer, links::lane /*x*/,
                            const links::ending& why) {
  status_.count_refusal(peer, why);
  heed(peer, why);
  const auto list = roster_.list();
  if (const auto* entry = list.find(peer);
      entry == nullptr || entry->is != node_list::standing::lost)
    follow_discovery();
  if (why.why != links::cause::connection_refused || shards_.node() == nullptr)
    return;
  status_.forget(peer);
  if (gate_.peer_of(peer).any_up())
    return;
  // If this is the isolated node, an election would only raise its terms, and
  // depose sound leaders when it returns.
  const bool elects = gate_.has_kept_majority(peer);
  shards_.for_each([&](replicas& its) {
    its.connection_refused(static_cast<shard::node_id>(peer), elects);
  });
}

bool member::on_message(links::node_id peer, links::lane x,
                        std::uint16_t channel,
                        const base::shared_bytes& bytes) {
  try {
    if (take_node_message(peer, kind_in(channel), bytes))
      return true;
  } catch (const shard::record_error& e) {
    log(links::severity::warning, "dropped a message from node "
                                    + links::to_string(peer) + ": " + e.what());
    return true;
  }
  if (shards_.node() == nullptr || disk_.drops(kind_in(channel), false)
      || is_superseded())
    return true; // whoever sent it sends it again
  const auto shard = shard_in(channel);
  if (shard >= shards_.shards())
    return true; // the peer has more shards
  const bool owed = x == links::lane::bulk;
  shards_.of(shard).receive(static_cast<shard::node_id>(peer), channel, bytes,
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
    if (!is_superseded()) // its start must not go on
      clock_.receive(from, bytes);
    return true;
  case letter_kind::notice:
    gate_.take_notice(bytes);
    return true;
  case letter_kind::heartbeat:
    if (!roster_.is_standby(from)) // No leader changes for its sake.
      reachability_.receive(from, bytes);
    return true;
  case letter_kind::probe:
    if (const auto* node = shards_.node();
        node != nullptr && !is_standby() && !roster_.is_standby(from)) {
      const auto probe = decode_probe(bytes);
      slow_nodes_.receive(*node->reactors[probe.number % node->reactors.size()],
                          from, probe);
    }
    return true;
  case letter_kind::member_list:
    if (const auto copy = decode_member_list(bytes);
        copy.revision > roster_.copy().revision)
      adopt_list(copy);
    return true;
  case letter_kind::ticket_keys:
    tickets_.receive(from, bytes, now());
    return true;
  case letter_kind::relayed:
    take_relayed(from, decode_relayed(bytes));
    return true;
  case letter_kind::report: {
    auto report = decode_report(bytes);
    copies_.heard(from, report.copy_entries);
    if (report.is_promoting)
      yield_to_promotion(from);
    // A withdrawn node serves no clients, so nobody waits for its lease to end.
    if (report.disk.suspended)
      shards_.for_each([&](replicas& its) {
        if (report.disk.withdrawn)
          its.process_ended(static_cast<shard::node_id>(from));
        else
          its.replicas_suspended(static_cast<shard::node_id>(from));
      });
    status_.take(from, gate_.peer_of(from).is_edge, std::move(report));
    return true;
  }
  default:
    return false;
  }
}

void member::take_relayed(links::node_id from, const relayed_message& message) {
  if (options_.own.is_edge ? message.to != options_.own.node
                           : message.from != from)
    throw shard::record_error{"a relayed message names another node"};
  if (!options_.own.is_edge)
    return relay_.pass_on(message);
  const links::bytes_view bytes{
    reinterpret_cast<const std::uint8_t*>(message.bytes.data()),
    message.bytes.size()};
  const auto kind = kind_in(message.channel);
  if (kind == letter_kind::report)
    status_.take(message.from, true, decode_report(bytes));
  else if (kind == letter_kind::question || kind == letter_kind::reply)
    questions_.take(message.from, kind, bytes);
}

void member::on_full(links::node_id /*peer*/, bool /*full*/) {
  // Raft has a limit for what is on its way to a follower, and a shard has few
  // entries outstanding: there is nobody to hold back.
}

void member::log(links::severity how, std::string_view line) {
  options_.log(how, line);
}

void member::heed(links::node_id peer, const links::ending& why) {
  // An edge node's member list may be outdated. It learns of its own removal
  // from the metadata, because it may have entered again since.
  const bool is_removal = why.why == links::cause::removed;
  if (!why.by_peer || gate_.peer_of(peer).is_edge
      || (is_removal && options_.own.is_edge))
    return;
  if (is_removal && options_.on_removed)
    options_.on_removed(why.text);
  // Another process is this node, and their answers would differ; or it is none
  // any more.
  if (is_removal || why.why == links::cause::clone
      || why.why == links::cause::older_incarnation
      || why.why == links::cause::edge_refused)
    options_.on_failure(why.text);
}

// ---- what this node sees ---------------------------------------------------

void member::look_around(std::string settings) {
  auto& node = *shards_.node();
  if (!options_.own.is_edge)
    disk_.measure(node);
  sites_.measure(shards_);
  broadcast_report(std::move(settings));
  if (is_superseded())
    return;
  if (actors::has_feature(node, base::features::shared_ticket_keys))
    tickets_.send_if_due(now());
  const auto seen = view();
  if (keeps_copy() && !node.cut_off.load() && seen.promoted_node.empty())
    sites_.give_up_copy();
  disk_.act(node, seen);
  slow_nodes_.look(seen);
  if (options_.own.is_edge) {
    shards_.of(shard::shared_records::shard)
      .lack_leader(reach_.look(without_standby_nodes(seen), now()));
    return leave_if_removed();
  }
  std::vector<std::uint32_t> faulty;
  for (const auto& x : seen.nodes)
    if (x.says.disk.state != disk_state::ok)
      faulty.push_back(static_cast<std::uint32_t>(x.number));
  shards_.for_each([&](replicas& its) { its.set_faulty_disks(faulty); });
  if (!seen.sites.active.empty())
    shards_.for_each([learned = learned_indexes(seen)](replicas& its) {
      its.set_learned(learned);
    });
  keep_nodes();
  keep_own_address();
  if (options_.auto_joins)
    roster_.propose([this](node_list& all) {
      for (const auto& line : newcomers_.admit(all, options_.find_nodes))
        log(links::severity::info, line);
    });
  if (!seen.promoted_node.empty() && has_three_voters_everywhere(seen))
    if (const auto record = node.records.find(promotion_key))
      node.records.put(std::string{promotion_key}, std::nullopt,
                       record->revision, {});
  balance_leaders();
}

void member::await_reports(const std::string& settings) {
  const auto deadline = now() + std::chrono::seconds{1};
  while (true) {
    broadcast_report(settings);
    const auto groups = view().shards;
    if (now() >= deadline
        || (groups.size() == shards_.shards()
            && std::all_of(groups.begin(), groups.end(),
                           [](const auto& group) { return group.majority; })))
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

void member::broadcast_report(std::string settings) {
  const auto& node = *shards_.node();
  node_report own;
  own.settings = std::move(settings);
  own.draining = node.drain.refuses_clients.load();
  own.recovery_lag = sites_.lag();
  own.copy_entries = position().value_or(copy_position{}).entries();
  hub_->set_copy_entries(own.copy_entries);
  own.is_promoting = is_promoting_.load();
  if (own.is_promoting)
    yield_to_promotion(options_.own.node);
  own.late_peers = slow_nodes_.late_peers();
  own.replicas = shards_.figures().replicas;
  if (!options_.own.is_edge) // no client depends on an edge node's disk
    own.disk = disk_.report(node);
  else
    own.unlinked_peers = peers_lacking_a_channel(hub_->status());
  status_.publish(std::move(own));
}

void member::yield_to_promotion(links::node_id promoted) {
  auto* node = shards_.node();
  if (node == nullptr || is_standby() || roster_.is_standby(promoted))
    return;
  // The clients stay connected, so that the promotion can hold their Wills.
  if (!node->superseded.exchange(true))
    log(links::severity::warning,
        "node " + links::to_string(promoted)
          + " is being promoted, so this node acknowledges nothing until it "
            "restarts. If that node does not return, promote another one");
}

void member::yield_leadership(const std::vector<links::node_id>& candidates) {
  if (candidates.empty() || is_superseded()) {
    yielded_to_ = links::node_id::none;
    return;
  }
  const auto seen = view();
  auto first_target = links::node_id::none;
  std::size_t led = 0;
  for (const auto& group : seen.shards) {
    const auto target = choose_leader(seen, candidates, &group);
    if (target == links::node_id::none || group.number >= shards_.shards())
      continue;
    // The view is up to a second old, so every replica is asked.
    shards_.of(group.number)
      .transfer(group.number, static_cast<shard::node_id>(target));
    if (group.leader == seen.here && first_target == links::node_id::none)
      first_target = target;
    led += group.leader == seen.here && target == first_target ? 1 : 0;
  }
  if (led != 0 && std::exchange(yielded_to_, first_target) != first_target)
    log(links::severity::warning,
        "node " + links::to_string(first_target)
          + " takes over the leadership of " + std::to_string(led)
          + " shards from this node, because it reaches nodes that this node "
            "cannot reach");
}

void member::balance_leaders() {
  const auto seen = without_standby_nodes(view());
  for (const auto& peer : seen.nodes)
    if (should_depose(seen, peer))
      shards_.for_each([&](replicas& its) {
        its.replicas_suspended(static_cast<shard::node_id>(peer.number));
      });
  const auto plan = balancer_.plan(seen, now());
  if (!plan.message.empty())
    log(links::severity::info, plan.message);
  if (plan.defers_elections
      != std::exchange(defers_elections_, plan.defers_elections))
    shards_.for_each(
      [&](replicas& its) { its.defer_elections(plan.defers_elections); });
  for (const auto& next : plan.transfers)
    shards_.of(next.shard)
      .transfer(next.shard, static_cast<shard::node_id>(next.to));
}

cluster_view member::view() const {
  cluster_view made;
  made.counters = shards_.figures().counters;
  made.superseded_by = superseded_by();
  made.superseded_nodes = gate_.recovery().superseded_nodes(now());
  status_.describe(made, hub_->status());
  slow_nodes_.describe(made);
  if (const auto* node = shards_.node())
    describe_placement(made, node->records, roster_.list());
  return made;
}

promotion_facts member::facts_for_promotion() const {
  promotion_facts facts;
  facts.view = view();
  facts.nodes = roster_.list();
  facts.position = position();
  facts.peers = copies_.running();
  if (keeps_copy()) {
    facts.kept_since = links::promoted_node_of(options_.own.cluster);
    if (facts.nodes.all().empty())
      facts.nodes = *options_.kept_nodes;
  }
  if (const auto* node = shards_.node()) {
    facts.shards = shards_.shards();
    facts.has_lease = !node->cut_off.load();
  }
  return facts;
}

// ---- on reactors -----------------------------------------------------------

void member::send(std::vector<links::letter>& all) {
  const bool drops_all = is_superseded();
  std::erase_if(all, [&](const links::letter& message) {
    const auto kind = kind_in(message.channel);
    return drops_all ? belongs_to_shard(kind) : disk_.drops(kind, true);
  });
  hub_->send(all);
}

void member::taken(links::node_id peer, std::size_t bytes) {
  hub_->release(peer, bytes);
}

} // namespace troupe::cluster::members
