#include "cluster/members/shard_member.hpp"

#include "actors/shards/replica_driver.hpp"
#include "actors/shards/shard_feed.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/replicas.hpp"
#include "cluster/members/site_watch.hpp"
#include "shard/record_error.hpp"
#include "shard/rules.hpp"

#include <utility>

namespace troupe::cluster::members {

using shard::node_id;

namespace {

/// The name of a node, or its number if the list of nodes lacks it.
std::string listed_name(const actors::record_board& records,
                        std::uint32_t number) {
  const auto list = read_node_list(records);
  const auto* entry = list.find(links::node_id{number});
  return entry != nullptr ? entry->who.name : std::to_string(number);
}

letter_kind letter_of(actors::feed_packet::kind kind) noexcept {
  switch (kind) {
  case actors::feed_packet::kind::request:
    return letter_kind::feed_request;
  case actors::feed_packet::kind::frame:
    return letter_kind::feed_frame;
  case actors::feed_packet::kind::publications:
    break;
  }
  return letter_kind::feed_publications;
}

} // namespace

shard_member::shard_member(replicas& of, actors::log_parts&& parts)
  : of_(of),
    parts_(std::move(parts)),
    actor_(*parts_.on.shared().shard_actors[parts_.shard]),
    submitter_(of.options_.self, parts_.times,
               {[this](node_id to, std::span<const std::uint8_t> bytes) {
                  of_.send(to, channel_of(letter_kind::proposal, parts_.shard),
                           bytes);
                },
                [this](const shard::entry_ptr& entry) {
                  replica_->log().offer(entry);
                }}) {
  auto& node = parts_.on.shared();
  if (parts_.inherited && parts_.inherited->was_running)
    submitter_.continue_after(1);
  // A voter that has missed a split has a loss; see `state_receiver`.
  const bool opens = parts_.inherited
                       ? parts_.store.lost(parts_.shard).has_value()
                       : of_.options_.opens_all && !node.options.is_edge;
  if (actor_.replica() != nullptr || (opens && actor_.open_replica()))
    make_replica(false);
  actor_.consumer().name_nodes_by([&node](std::uint32_t number) {
    return listed_name(node.records, number);
  });
  actor_.feed().connect(
    of_.options_.feed_bytes, [this](actors::feed_packet&& packet) {
      of_.send(static_cast<node_id>(packet.to),
               channel_of(letter_of(packet.is), parts_.shard),
               packet.is_bulk ? links::lane::bulk : links::lane::consensus,
               std::move(packet.bytes));
    });
  actor_.backup().connect(
    [this](std::uint32_t to, bool is_request, const std::string& bytes) {
      of_.send(
        static_cast<node_id>(to),
        channel_of(is_request ? letter_kind::backup_request
                              : letter_kind::backup_reply,
                   parts_.shard),
        {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()});
    });
}

shard_member::~shard_member() { of_.member_ended(parts_.shard); }

// ---- for the actor ---------------------------------------------------------

shard::log_index shard_member::propose(shard::entry_ptr entry) {
  of_.stir();
  of_.schedule();
  submitter_.propose(std::move(entry));
  return 0; // nobody can tell
}

void shard_member::append(const shard::entry_ptr& entry) {
  if (!is_leader())
    return;
  replica_->log().offer(entry);
  of_.stir();
  of_.schedule();
}

void shard_member::settle(bool counted) noexcept {
  submitter_.settle(counted);
  leader_.note_progress();
}

void shard_member::appended(shard::log_index index) {
  // A sole voter needs no peer to commit, only this report of its disk.
  if (replica_ == nullptr || parts_.on.shared().superseded.load())
    return;
  replica_->raft().appended(index);
  of_.stir();
  of_.schedule();
}

void shard_member::read_index(const read_done& done) {
  if (replica_ == nullptr)
    return done(std::nullopt);
  replica_->raft().read_index(done);
  of_.stir();
  of_.schedule();
}

// ---- the replica -----------------------------------------------------------

void shard_member::make_replica(bool is_blank) {
  cluster::member_callbacks calls;
  calls.committed = parts_.committed;
  calls.now = parts_.now;
  calls.lost = [this](const shard::entry_ptr& entry) {
    submitter_.lost(entry);
  };
  calls.logging = [this](const shard::entry_ptr& entry) {
    actor_.feed().early_claims()->before_logging(entry);
  };
  calls.status_changed = [this] { status_changed(); };
  replica_ =
    std::make_unique<raft_replica>(of_, parts_, std::move(calls), is_blank);
}

bool shard_member::open_replica() {
  if (replica_ != nullptr)
    return true;
  if (parts_.on.shared().options.is_edge || !actor_.open_replica())
    return false;
  make_replica(true);
  of_.stir();
  return true;
}

bool shard_member::close_replica() {
  if (replica_ == nullptr)
    return true;
  if (actor_.ended() || is_leader() || leader() == of_.self()
      || actor_.replica()->is_installing())
    return false;
  replica_.reset();
  actor_.close_replica();
  of_.schedule(); // the engine frees the entries
  return true;
}

// ---- peer messages ---------------------------------------------------------

void shard_member::receive(node_id from, letter_kind kind,
                           std::span<const std::uint8_t> bytes) {
  if (kind == letter_kind::feed_request) {
    actor_.feed().receive_request(static_cast<std::uint32_t>(from), bytes);
  } else if (kind == letter_kind::feed_publications) {
    actor_.feed().receive_publications(static_cast<std::uint32_t>(from), bytes);
  } else if (kind == letter_kind::feed_frame) {
    actor_.feed().receive_frame(bytes);
    if (actor_.consumer().is_handing_over())
      of_.stir(); // see `look_for_leader`
  } else if (kind == letter_kind::backup_request) {
    actor_.backup().receive_request(static_cast<std::uint32_t>(from), bytes);
  } else if (kind == letter_kind::backup_reply) {
    actor_.backup().receive_reply(bytes);
  } else if (kind == letter_kind::leader) {
    take(from, decode_leader_message(bytes));
  } else if (replica_ != nullptr
             || (kind == letter_kind::raft && open_replica())) {
    // Raft writes only to members, so the shard expects a replica here.
    replica_->receive(from, kind, bytes);
    note_sender(from);
  }
}

void shard_member::note_sender(node_id from) {
  if (auto* watch = of_.watch_of(parts_.shard);
      watch != nullptr && watch->awaits_lease() && from == leader()
      && from != of_.self())
    watch->leader_is_heard();
}

void shard_member::link_came_up(node_id peer, links::lane in) {
  if (replica_ != nullptr && in == links::lane::bulk)
    replica_->sender().lose(peer);
  if (leader() == peer)
    submitter_.submit_again();
  else if (is_leader() && in == links::lane::consensus)
    send(peer,
         {.is = leader_message::kind::notice, .term = replica_->raft().term()});
  actor_.feed().link_came_up(static_cast<std::uint32_t>(peer));
}

void shard_member::send(node_id to, const leader_message& message) {
  if (to == of_.self())
    take(to, message);
  else
    of_.send(to, channel_of(letter_kind::leader, parts_.shard),
             links::lane::consensus, encode(message));
}

void shard_member::take(node_id from, const leader_message& message) {
  auto& settled = parts_.on.shared().ended_lives;
  switch (message.is) {
  case leader_message::kind::query:
    if (is_leader())
      send(from, {.is = leader_message::kind::notice,
                  .term = replica_->raft().term(),
                  .settled = settled.settled_in(parts_.shard)});
    break;
  case leader_message::kind::notice:
    for (const auto life : message.settled)
      settled.settled(parts_.shard, life);
    if (leader_.take_notice(from, message.term))
      follow_leader();
    note_sender(from);
    break;
  case leader_message::kind::lease_request:
    if (shard::node_of(message.life) != static_cast<std::uint32_t>(from))
      throw shard::record_error{"a lease request names another node"};
    grant_lease(message);
    break;
  case leader_message::kind::lease_grant:
    if (auto* watch = of_.watch_of(parts_.shard);
        watch != nullptr && message.life == of_.options_.self) {
      leader_.note_progress();
      watch->lease_granted(std::chrono::steady_clock::time_point{
        std::chrono::nanoseconds{message.asked_ns}});
    }
    break;
  }
}

// ---- finding the leader ----------------------------------------------------

void shard_member::status_changed() {
  const auto& raft = replica_->raft();
  if (leader_.take_status(raft.leader(), raft.term()))
    follow_leader();
  announce();
}

void shard_member::follow_leader() {
  of_.stir();
  actor_.feed().follow(static_cast<std::uint32_t>(leader()), leader_.term());
  submitter_.set_leader(leader());
  if (auto* watch = of_.watch_of(parts_.shard))
    watch->leader_changed();
}

void shard_member::announce() {
  if (!is_leader() || !shard::holds(shard::rule::leaders_announce_themselves))
    return;
  for (const auto& known : actor_.state().proposers())
    if (const auto node = static_cast<node_id>(shard::node_of(known.life));
        known.number != 0 && node != of_.self()
        && !actor_.feed().is_attached(known.life))
      send(node, {.is = leader_message::kind::notice,
                  .term = replica_->raft().term()});
}

bool shard_member::follows_by_raft() const {
  return replica_ != nullptr && leader() != node_id::none
         && replica_->raft().leader() == leader()
         && replica_->has_voter(of_.self())
         && !parts_.on.shared().replicas_suspended.load();
}

bool shard_member::waits_for_leader() const {
  const auto* watch = of_.watch_of(parts_.shard);
  return submitter_.is_outstanding() || !actor_.consumer().has_proposed()
         || (watch != nullptr && watch->awaits_lease());
}

void shard_member::look_for_leader() {
  const bool lacks_settled =
    parts_.on.shared().ended_lives.take_awaited(parts_.shard);
  if (follows_by_raft() || is_leader())
    return;
  const bool hands_over = actor_.consumer().is_handing_over();
  if (leader_.asks(waits_for_leader())) {
    for (const auto node : of_.other_storing_nodes())
      send(node, {.is = leader_message::kind::query});
  } else if (leader() != node_id::none && (lacks_settled || hands_over)) {
    // A leader does not wait for the release of a session whose node is silent,
    // and this node answers no heartbeats.
    send(leader(), {.is = leader_message::kind::query});
  }
}

// ---- leases ----------------------------------------------------------------

void shard_member::ask_for_lease(std::chrono::steady_clock::time_point now) {
  if (leader() != node_id::none)
    send(
      leader(),
      {.is = leader_message::kind::lease_request,
       .life = of_.options_.self,
       .asked_ns = std::chrono::nanoseconds{now.time_since_epoch()}.count()});
}

void shard_member::grant_lease(leader_message request) {
  if (!is_leader())
    return;
  request.is = leader_message::kind::lease_grant;
  const auto node = shard::node_of(request.life);
  if (!shard::holds(shard::rule::leases_need_a_majority))
    return send(static_cast<node_id>(node), request);
  replica_->raft().read_index([this, node, grant = std::move(request)](
                                std::optional<shard::log_index> index) {
    const auto first = first_live_incarnation(parts_.on.shared().records, node);
    const bool is_dead = (first && shard::is_before(grant.life, *first))
                         || actor_.state().is_over(grant.life);
    if (index && !is_dead)
      send(static_cast<node_id>(node), grant);
  });
  of_.schedule();
}

// ---- ticks -----------------------------------------------------------------

bool shard_member::may_rest() const {
  return leader() != node_id::none && !submitter_.is_outstanding()
         && (follows_by_raft() || !actor_.consumer().is_handing_over())
         && (replica_ == nullptr || replica_->may_rest());
}

void shard_member::tick(const std::vector<std::uint32_t>& avoided) {
  submitter_.retry();
  actor_.feed().set_standby(of_.sites_.layout().standby_nodes);
  actor_.feed().tick(of_.refusing_, of_.ranks_.distant());
  actor_.backup().tick();
  actor_.review_division();
  look_for_leader();
  announce();
  if (replica_ == nullptr)
    return;
  replica_->tick(avoided);
  if (replica_->is_obsolete() && close_replica()) {
    const auto text = "shard " + std::to_string(parts_.shard)
                      + " is placed on other nodes, so its replica is deleted";
    parts_.on.log({.level = actors::log_level::info,
                   .cause = "cluster.placement",
                   .text = text});
  }
}

} // namespace troupe::cluster::members
