#include "actors/shards/feed_path.hpp"

#include "actors/rules/rule_taps.hpp"
#include "actors/shards/effect_output.hpp"
#include "actors/shards/feed_source.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "actors/shards/split/held_work.hpp"

#include <utility>

namespace troupe::actors {

namespace {

/// Records each effect in the replica's `feed_source`, which serves the feed
/// for as long as this output exists.
class feed_output final : public effect_output {
public:
  feed_output(shard_replica& replica, applier& entries, query_runner& queries,
              feed_consumer& consumer, shard_feed& feed)
    : reactor_(replica.here()),
      replica_(replica),
      applier_(entries),
      consumer_(consumer),
      feed_(feed),
      source_(replica, entries, queries) {
    feed_.set_source(&source_);
  }
  ~feed_output() override { feed_.set_source(nullptr); }

  void answer(client_ref who, client_event&& what) override {
    if (who)
      source_.add(who.life, client_answer{who, std::move(what)});
  }
  void answer_read(client_ref who, client_event&& page) override {
    source_.answer_read(who, std::move(page));
  }
  void acknowledge(client_ref publisher, std::uint32_t token,
                   protocol::reason_code reason) override {
    answer(publisher,
           publish_acked{token, reason, std::exchange(is_stored_, false)});
  }
  /// `name_waiters` has made the token of the command's index.
  void record_put(std::uint32_t token, bool done,
                  std::uint64_t revision) override {
    source_.add_for_proposer(metadata_answer{token - 1, done, revision});
  }
  void record_changed(const std::string& key,
                      const shard::shared_record* now) override {
    consumer_.apply_metadata(source_.add_metadata_change(key, now));
  }
  bool reaches_clients() const noexcept override { return true; }
  bool confirm_forwarded(shard::cursor applied) override;

  void granted(client_ref who, const std::string& client_id,
               const shard::claim_granted& what) override {
    source_.add_grant(who, client_id, what);
  }
  void not_granted(client_ref who, const std::string& /*client_id*/) override {
    answer(who, claim_refused{true});
  }
  void no_room_for(client_ref who, const std::string& /*client_id*/) override {
    answer(who, claim_refused{});
  }
  bool claim_rows_arrived() override {
    source_.claims().rows_arrived();
    feed_.run(); // it proposes too
    return false;
  }
  void fenced(client_ref former) override {
    source_.add(former.life, client_fenced{former});
  }
  void owner_lost(const std::string& client_id,
                  const shard::session_row& row) override;
  std::string name_of_node(std::uint32_t node) const override {
    return consumer_.name_of_node(node);
  }

  bool route(const message_ptr& message, shard_position position) override;
  void retained_changed(int by) override { source_.retained_changed(by); }
  void hand_to_node(shard::node_life to, const std::string& share_name,
                    const std::string& filter, const message_ptr& message,
                    shard_position position, std::uint32_t failures,
                    const shard::lease_terms& terms) override {
    source_.add(to, group_message{share_name, filter, message, position,
                                  failures, terms});
  }
  void group_unclaimed(shard::node_life at,
                       const shard::group_place& what) override {
    source_.add(at, unclaimed_message{what});
  }
  void note_forward(std::uint16_t to,
                    const shard::forward_command& what) override {
    source_.note_forward(to, what);
  }

  void begin_entry(shard::log_entry& entry) override {
    if (!applier_.is_reads())
      source_.begin_entry(entry);
  }
  void end_entry(const shard::log_entry& entry) override;
  void send() override { feed_.run(); }
  void close_streams() override { source_.close_streams(); }
  void state_replaced() override { feed_.state_loaded(replica_.applied()); }

private:
  reactor& reactor_;
  shard_replica& replica_;
  const applier& applier_;
  feed_consumer& consumer_;
  shard_feed& feed_;
  feed_source source_;
  bool is_stored_ = false; ///< of the message that was routed last
};

/// The sender confirms too, since a shard may have no leader when the entry is
/// applied. If the sender dies, the next leader of its shard sends the commands
/// again.
bool feed_output::confirm_forwarded(shard::cursor applied) {
  if (!source_.is_own_entry() || !replica_.acts())
    source_.add_for_proposer(forward_applied{applied});
  return replica_.acts();
}

bool feed_output::route(const message_ptr& message, shard_position position) {
  source_.add_copy(message, position);
  is_stored_ = replica_.state().routes_what_is_held();
  // Only the leader has routes, so the other replicas assume a subscriber.
  if (replica_.is_replaying())
    return true;
  if (reactor_.tracing())
    reactor_.trace_message("routed", *message, position);
  if (!replica_.acts())
    return true;
  const bool is_wanted =
    is_stored_ || source_.relay().may_have_subscriber(message->topic());
  const auto& to = reactor_.router().match(message->topic());
  if (to.ruled && reactor_.mqtt().offline_qos0 && position)
    reactor_.rules().logged(*message, to, replica_.number());
  if (to.ruled)
    reactor_.rules().published(reactor_, message, to, replica_.number(),
                               is_wanted || to.reactors != 0
                                 || !to.groups.empty());
  return is_wanted;
}

void feed_output::end_entry(const shard::log_entry& entry) {
  if (applier_.is_reads())
    return;
  source_.end_entry(entry);
  reactor_.shared().locations.set_local(replica_.number(), true);
  consumer_.replica_reached(replica_.applied());
}

/// The node that proposed the entry reports the end, so it is reported once.
void feed_output::owner_lost(const std::string& client_id,
                             const shard::session_row& row) {
  source_.add_for_proposer(
    lost_connection{shard::node_of(row.owner.life), client_id,
                    row.user != nullptr ? row.user->name : std::string{}});
}

} // namespace

std::unique_ptr<effect_output> feed_path::make_output(shard_replica& replica,
                                                      applier& entries,
                                                      query_runner& queries) {
  return std::make_unique<feed_output>(replica, entries, queries, consumer_,
                                       feed_);
}

void feed_path::recovered(shard::log_index applied) {
  if (access_.local_state() != nullptr) // the log may have opened a blank one
    feed_.state_loaded(applied);
}

// A node proposes Wills and events while it raises old data, and a recovery can
// leave a shard behind the cluster's version. With the version in the first
// entry, no such command is applied by older rules.
void feed_path::add_start() {
  proposer_.add_first(shard::node_ended_command{access_.life(), {}});
  proposer_.add_first(shard::version_command{base::oldest_cluster_version});
}

bool feed_path::receive(command_batch& batch) {
  const bool has_unlogged = consumer_.publisher().divert(batch);
  auto& early = consumer_.claims();
  for (const auto& note : batch.claim_notes)
    early.claimant().take(note);
  proposer_.receive(
    batch, [this](shard::command& x) { return consumer_.intercept(x); });
  consumer_.admit_claims();
  const bool has_asked = early.take_asked();
  consumer_.departed().receive(batch);
  if (!has_unlogged && !has_asked && batch.routes.empty()
      && batch.barriers.empty())
    return true;
  consumer_.receive(batch);
  feed_.run(); // it proposes too
  return false;
}

bool feed_path::prepare_proposal(bool is_paused) {
  if (auto* early = feed_.early_claims(); early != nullptr && !is_paused)
    early->log_if_due();
  if (proposer_.pending() == nullptr)
    access_.here().pacer().finished(access_.number());
  else if (!proposer_.has_commands() || !proposer_.has_room())
    return false;
  return !is_paused;
}

bool feed_path::propose() {
  if (consumer_.propose())
    feed_.run();
  return false;
}

void feed_path::divide(std::span<split_share> to) {
  consumer_.owners().forget_claims([&](const std::string& client_id) {
    return shard::shard_of(client_id, to.size()) != 0;
  });
  // No fence has ended since the switch, because the departures are held.
  for (auto& share : to.subspan(1))
    for (const auto number : proposer_.fenced())
      share.fenced.push_back(shard::connection_at(number, access_.life()));
}

void feed_path::adopt(split_share& share) {
  for (const auto former : share.fenced) {
    proposer_.inherit_fence(former);
    consumer_.departed().close(former);
  }
}

client_ref feed_path::owner_of(const std::string& client_id) const {
  // No replica has the row of an early claim before its commit.
  if (const auto early = consumer_.claims().claimant().claimant_of(client_id))
    return early;
  auto* const state = access_.local_state();
  if (state == nullptr)
    return {};
  const auto row = state->resident_session(client_id);
  const bool is_here = row && *row != nullptr && (*row)->owned
                       && (*row)->owner.life == access_.life();
  return is_here ? (*row)->owner : client_ref{};
}

} // namespace troupe::actors
