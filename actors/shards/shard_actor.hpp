#pragma once
// One shard's actor: its log, its state machine, and what follows from it.

#include "actors/routing/reactor.hpp"
#include "actors/shards/backlog_shares.hpp"
#include "actors/shards/lost_owners.hpp"
#include "actors/shards/outbox_retry.hpp"
#include "actors/shards/read_barrier.hpp"
#include "actors/shards/shard_clock.hpp"
#include "actors/shards/will_barrier.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/state/session_registry.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

class node_storage;

/// Gathers commands while the entry before is being written, proposes them as
/// one entry, applies what is committed and carries the effects out. Reads and
/// commands that need no log keep their place among the others. Which claims
/// and releases there are is for its registry to say.
class shard_actor final
  : public typed_pinned_actor<shard_actor, shard_interface>,
    private shard::shard_effects,
    private shard::session_registry::actions,
    private net::timing_wheel::timer {
public:
  shard_actor(caf::actor_config& config, reactor& on, std::uint16_t shard);
  const char* name() const override { return "shard_actor"; }
  actor_kind kind() const noexcept override { return actor_kind::shard_actor; }
  const shard::shard_state_machine& state() const noexcept { return *state_; }
  std::uint16_t number() const noexcept { return shard_; }
  /// The client of this node that has the session; nobody: none.
  client_ref owner_of(const std::string& client_id) const;

  /// Takes the state that `from` has of this shard, and logs there from now
  /// on. Once, before the reactors run; any thread.
  /// @throws storage::storage_error, cluster::record_error
  void recover(node_storage& from);
  /// As soon as it leads, tells the state that the node has started, and other
  /// shards what they may not have. Before there are clients.
  void begin();
  /// The log's store has the shard's entries up to `index`.
  void appended(shard::log_index index);
  /// What the shard asked its disk for.
  void answered(shard::disk_finds&& found);
  /// The state database has what was flushed up to `index`, for good.
  void stored(shard::log_index index);
  /// Likewise, and nobody copies the databases now.
  void trim(shard::log_index up_to);

  // For a log that has other replicas (`environment::make_log`):
  node_storage& disk() const noexcept { return *storage_; }
  bool is_led_here() const noexcept { return log_->leads(); }
  /// Where it is led: claims that wait for an owner whose node is silent get
  /// what is committed.
  void serve_without(const std::function<bool(shard::node_life)>& is_silent);
  /// What members had on nodes that have ended goes to others as soon as it is
  /// known that they have not taken it for good.
  void settle_ended_lives();
  /// On the leader, sends forwarded commands again that stay unconfirmed.
  void retry_outbox();
  /// On the leader, logs any change in which nodes shared groups should avoid.
  void mark_slow_nodes(const std::vector<std::uint32_t>& numbers);
  /// @param name_of  returns the name of the node with that number.
  void name_nodes_by(std::function<std::string(std::uint32_t)> name_of) {
    node_name_ = std::move(name_of);
  }
  /// @param trims  is told up to where the log is not needed here any more.
  void trim_by(std::function<void(shard::log_index up_to)> trims) {
    trims_ = std::move(trims);
  }
  /// The shard's state as of `index` takes the place of what is here. Nothing
  /// is applied meanwhile, and then what is behind `index`. Clients of this
  /// node end, as messages to them may have been in what is skipped.
  /// @param rows  all of them; those of other keys are deleted.
  /// @param taken  gets the number of the last entry of this node that the
  /// state
  ///              has, before anything else is done with it.
  void replace(shard::log_index index,
               std::shared_ptr<std::vector<storage::row>> rows,
               std::function<void(std::uint64_t number)> taken);

  // For the backup of a cluster (`backup_cut`):
  /// Proposes no new entry until `resume_proposals`, or for `limit` at most.
  void pause_proposals(std::chrono::milliseconds limit);
  void resume_proposals();
  /// Hands all applied entries to the state database, and returns the index of
  /// the last one. Returns nullopt while a snapshot replaces the state.
  std::optional<shard::log_index> flush_applied();
  void read_index(const shard::replicated_log::read_done& done);

  /// Answers `who` when this replica has applied all that is committed by now.
  void catch_up(client_ref who);

  /// Whether commands wait to be committed or applied.
  bool busy() const noexcept {
    return next_ != nullptr || applying_ != nullptr || !committed_.empty()
           || !gathered_.empty() || !unsure_.empty() || to_begin_ || replaced_
           || barrier_.holds_grants();
  }
  /// Writes what changed to the state database.
  void flush();
  /// Looks for what can be cleaned away, and for whom the rest is kept.
  void sweep_soon();
  /// Takes commands, each once: they are moved out of the batch.
  void handle(const command_batch_ptr& in);
  /// Tries again to propose what the reactor's `proposal_pacer` has held back.
  void propose_held_commands();

private:
  struct credit_owed {
    std::uint16_t from; ///< reactor
    std::uint32_t count;
  };

  struct told_filters;
  /// A state that another node had is to take the place of `state_`.
  struct replacement {
    shard::log_index index = 0;
    std::shared_ptr<std::vector<storage::row>> rows; ///< null: handed over
    std::shared_ptr<told_filters> told; ///< what the index has to forget
    bool loads = false;                 ///< the new rows are being read
    std::function<void(std::uint64_t)> taken;
  };

  void on_end() override;
  void on_timer() override;

  std::unique_ptr<shard::shard_state_machine> make_state();
  void go_on_replacing();
  void write_new_state();
  void load_new_state();
  void take_new_state(std::unique_ptr<shard::shard_state_machine> state,
                      std::uint64_t number);
  void ask_disk(shard::disk_wants&& what);
  void take(shard::command&& x);
  /// Goes on with reads that this replica was not new enough for.
  void take_early();
  /// Answers the waiters of `catch_up` that are due, and asks for the others.
  void serve_readers();
  /// Whether this node acts for the shard: tells other shards, and what is due.
  bool acts() const noexcept {
    return !replaying_ && (!here().shared().clustered() || log_->leads());
  }
  void replay_log(node_storage& from, const shard::stored_rows& rows);
  void begin_now();
  /// Whether it is this node that proposes what is due, knowing all that came
  /// before.
  bool leads() const noexcept;
  /// Whether entries may be proposed here: in a cluster on each node.
  bool may_propose() const noexcept;
  /// Sends other shards again what they may not have.
  void forward_again();
  void propose();
  /// Whether `gathered_` waits for more commands; see `proposal_pacer`.
  bool holds_back();
  /// Has other shards learn the lives of nodes that this one knows.
  void tell_lives();
  /// Puts the end of lives that other shards know of in front of `gathered_`.
  void end_lives_first();
  /// Puts what decides about keeping messages in front of those that need it.
  void put_limits(std::vector<shard::command>& next);
  /// Tells the node how many messages the shard keeps by now.
  void count_kept(bool gives_room_back);
  std::vector<shard::command> take_gathered();
  /// Whether the rows that `entry` needs are in memory; else they are read.
  bool has_rows(const shard::entry_ptr& entry);
  void apply_next();
  void ask_for_claims();
  void give_memory_back();
  shard::time_point shard_time() const;
  /// In a cluster: learns the shard's time from an entry that is applied.
  void keep_time(const shard::log_entry& entry);
  void committed(shard::log_index index, const shard::entry_ptr& entry);
  void lost(const shard::entry_ptr& entry);
  void apply(const shard::entry_ptr& entry);
  /// Goes on with `applying_`, until others are to have their turn.
  /// @param whole  not before it is done.
  void apply_some(bool whole);
  /// Bytes of `x` that wait to be committed: what publications hold.
  static std::int64_t weight_of(const shard::command& x) noexcept;
  /// Whether `x` is a publication of a client that is `gone_`.
  bool is_late(const shard::command& x) const;
  /// Publications, since their clients are gone from here: nobody waits.
  void drop(std::vector<shard::command>& from,
            bool (shard_actor::*which)(const shard::command&) const);
  bool is_of_client(const shard::command& x) const;
  void note_commits(const shard::log_entry& entry, bool logged);
  /// What is owed for so many commands, the oldest.
  std::vector<credit_owed> take_owed(std::size_t commands);
  void give_credit_back();
  void arm();
  void update_gauges();
  void flush_if_due();
  bool is_denied(const shard::publish_command::will_source& of,
                 const protocol::message& message);
  void sweep();
  void update_shares(shard_backlog&& kept);
  /// Tells `barrier_` of a forwarded command if it is a Will.
  void note_will(std::uint16_t to, const shard::forward_command& x);
  void note_wills_in_outbox();
  /// Sends the grant, or holds it while a Will of the client is not committed.
  void send_grant(client_ref who, const std::string& client_id,
                  claim_granted_ptr grant);
  void release_grants();
  /// To be called when `entry` has been applied.
  void report_lost_owners(const shard::log_entry& entry);

  void admit(shard::claim_command&& x) override;
  void superseded(client_ref who) override;
  void claim_again(client_ref who) override;
  void evict(client_ref owner, bool discard) override;
  void fenced(client_ref former) override;
  void refuse(client_ref who) override;

  void acknowledge(client_ref publisher, std::uint32_t token,
                   protocol::reason_code reason) override;
  void retained_changed(int by) override;
  bool route(const message_ptr& message, shard_position position) override;
  bool has_live_member(const std::string& share_name,
                       const std::string& filter) override;
  bool is_here(shard::node_life life) override;
  bool leads_shard() override { return acts(); }
  void group_lost(const std::string& share_name, const std::string& filter,
                  std::uint64_t sequence) override;
  void route_to_group(const std::string& share_name, const std::string& filter,
                      const message_ptr& message,
                      shard_position position) override;
  void forward(std::uint16_t to, shard::forward_command&& what) override;
  void forwarded(std::uint16_t from, std::uint64_t sequence) override;
  void filter_held(const std::string& share_name, const std::string& filter,
                   bool kept) override;
  void exclusive_held(const std::string& client_id, const std::string& filter,
                      bool kept) override;
  void exclusive_decided(client_ref who, std::uint32_t token,
                         const std::string& filter, bool has_it) override;
  void granted(client_ref who, const std::string& client_id,
               const shard::claim_granted& what) override;
  void no_room_for(client_ref who, const std::string& client_id) override;
  void not_granted(client_ref who, const std::string& client_id) override;
  void owner_lost(const std::string& client_id, const shard::session_row& row,
                  shard::time_point now) override;
  void released(const std::string& client_id) override;
  void session_ended(const std::string& client_id,
                     const shard::session_record& record) override;
  void subscribed(client_ref who, std::uint32_t token) override;
  void held(client_ref who, std::uint32_t token, std::uint64_t start) override;
  void inbound_begun(client_ref who, std::uint16_t identifier) override;
  void inbound_ended(client_ref who, std::uint16_t identifier) override;
  void group_taken(client_ref who, std::uint16_t identifier) override;
  void outbound_noted(client_ref who) override;
  void group_unclaimed(const shard::group_place& what) override;
  void fetched(client_ref who, shard::fetched_page&& page) override;
  void retained(client_ref who, shard::retained_page&& page) override;
  void record_changed(const std::string& key,
                      const shard::shared_record* now) override;
  void record_put(std::uint32_t token, bool done,
                  std::uint64_t revision) override;
  void read(shard::disk_wants&& what) override;
  void propose_next(shard::command&& what) override;
  void not_kept(const message_ptr& message, shard::no_room why) override;
  void dropped(protocol::drop_reason why, std::size_t count_of) override;

  /// The log's delay: a timer of the wheel, or the next turn.
  struct delayed_call final : net::timing_wheel::timer {
    std::function<void()> what;
    void on_timer() override {
      const auto run = std::move(what);
      delete this;
      run();
    }
  };

  /// It is armed while proposals are paused.
  struct pause_timer final : net::timing_wheel::timer {
    explicit pause_timer(shard_actor& x) : actor(x) {}
    void on_timer() override { actor.resume_proposals(); }
    shard_actor& actor;
  };

  std::uint16_t shard_;
  pause_timer pause_{*this};
  std::unique_ptr<shard::shard_state_machine> state_; ///< never null
  std::optional<replacement> replaced_; ///< while `state_` gives way
  std::size_t questions_ = 0;           ///< to the disk, not answered yet
  std::function<void(shard::log_index)> trims_;
  shard::session_registry registry_;
  std::unique_ptr<shard::replicated_log> log_;
  node_storage* storage_ = nullptr; ///< null: memory only
  bool replaying_ = false; ///< what is applied was carried out once already
  bool to_begin_ = false;  ///< when it leads
  bool led_ = true;        ///< since its log began this term
  shard_clock clock_;
  std::chrono::steady_clock::time_point proposed_at_; ///< `next_`
  shard::log_index applied_ = 0;
  shard::log_index flushed_ = 0; ///< as `applied_` of the last flush
  std::size_t unflushed_bytes_ = 0;
  std::chrono::steady_clock::time_point flush_at_;
  std::vector<shard::command> gathered_;
  std::vector<shard::fetch_read> early_; ///< see `take_early`
  /// Clients that have gone on elsewhere: what they publish comes too late. By
  /// then their connections have ended.
  std::map<std::uint64_t, shard::time_point> gone_; ///< by `key_of`, until
  static std::uint64_t key_of(const client_ref& x) noexcept {
    return std::uint64_t{x.slot} << 32 | std::uint64_t{x.generation} << 16
           | x.reactor;
  }
  /// What this shard had to tell others when it heard of a node's life.
  struct last_words {
    shard::node_life now = shard::node_life::alone;
    std::vector<shard::cursor> up_to;
    bool are_heard = false;
  };
  std::map<std::uint32_t, last_words>
    last_words_; ///< of earlier lives, by node
  latest_lives::view lives_;
  will_barrier barrier_;
  read_barrier readers_;
  outbox_retry outbox_retry_;
  lost_owners lost_owners_;
  std::function<std::string(std::uint32_t)> node_name_; ///< set in a cluster
  /// The entry that is being written, while its rows are read.
  shard::entry_ptr next_;
  bool next_is_logged_ = false;
  /// Retained and delayed messages.
  struct kept_messages {
    std::int64_t retained = 0;
    std::int64_t delayed = 0;
  };
  kept_messages counted_; ///< as the node's quotas know them
  kept_messages room_;    ///< taken of these for `next_`
  /// To be applied: `next_`, or what another replica proposed.
  std::deque<std::pair<shard::log_index, shard::entry_ptr>> committed_;
  /// Being applied, in several turns if there is much to do.
  shard::entry_ptr applying_;
  std::size_t applied_commands_ = 0; ///< of `applying_`
  bool applies_own_ = false;         ///< `applying_` was `next_`
  shard::entry_ptr has_rows_;        ///< the rows that it needs are in memory
  shard::time_point rows_at_{};      ///< its time then
  bool asked_for_entry_ = false;
  /// Claims of which it is not known whether there is a session.
  std::vector<shard::claim_command> unsure_;
  bool asked_for_claims_ = false;
  shard::log_index stored_ = 0; ///< as told last
  std::size_t resident_ = 0;    ///< rows, when memory was given back last
  std::chrono::steady_clock::time_point give_back_at_;
  std::chrono::steady_clock::time_point sweep_at_;
  std::chrono::steady_clock::time_point sweep_began_;
  /// What other shards forwarded and this one applied, to be told them.
  std::vector<shard::cursor> to_confirm_;
  std::vector<credit_owed> owed_;        ///< for `gathered_`
  std::vector<credit_owed> owed_in_log_; ///< for the entry in the log
  std::array<std::int64_t, 6> shown_{};  ///< what the gauges hold of this
};

} // namespace troupe::actors
