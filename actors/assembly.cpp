#include "actors/assembly.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/publish_gate.hpp"
#include "actors/clients/groups/consumer_relief.hpp"
#include "actors/clients/groups/group_lines.hpp"
#include "actors/clients/groups/member_watch.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/groups/stall_watch.hpp"
#include "actors/shards/copied_files.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/streams/stream_watch.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// Takes the batches that other reactors send to clients here.
class dispatcher final
  : public typed_pinned_actor<dispatcher, dispatcher_interface,
                              pinned_on<client_reactor>> {
public:
  using typed_pinned_actor::typed_pinned_actor;
  const char* name() const override { return "dispatcher"; }
  actor_kind kind() const noexcept override { return actor_kind::dispatcher; }
  void handle(const batch_ptr& in) {
    here().may_fail("dispatcher");
    here().router().receive(in);
  }
};

/// The owner of a reactor's parts. The layers below get their addresses, so a
/// part's constructor must not ask its reactor for another part.
class assembled_reactor final : public reactor {
public:
  assembled_reactor(shared_state& node, const net::reactor_options& options)
    : reactor(node, options) {
    outboxes_ = &batches_;
    questions_ = &open_questions_;
    parts_ = {.clients = &clients_,
              .router = &router_,
              .groups = &groups_,
              .members = &members_,
              .stalls = &stalls_,
              .poison = &poison_,
              .gate = &gate_,
              .checks = &checks_,
              .load = &load_,
              .catch_ups = &catch_ups_,
              .housekeeping = &housekeeper_,
              .stream_waiters = &stream_watch_};
    relief_ = &consumers_;
    pacer_ = &proposals_;
    dispatcher_handle = spawn_pinned<dispatcher>(node.system, *this).handle;
    follow_hooks();
  }

private:
  void on_start() override {
    const auto& settings = shared().options;
    if (settings.actors.own_file_tables && settings.storage)
      for (const auto* database : {"log.db", "state.db"})
        close_copied_files(settings.storage->directory / database);
    housekeeper_.start();
  }

  void begin_of_turn() override {
    begin_iteration();
    batches_.begin_turn();
    router_.begin_turn(shared().graveyard.turn_began());
    gate_.begin_turn();
    begin_slice(now());
    if (consumers_.update(now()))
      count(numbers().shared_pauses);
    if (!shared().clustered()) // In a cluster, the feeds carry the pause.
      numbers().congested_shards.store(consumers_.pauses_publishers() ? 1 : 0,
                                       std::memory_order_relaxed);
    if (now() >= groups_.next_review())
      groups_.review();
    if (load_.look(now()))
      follow_load();
    clients_.handle_mail();
  }

  bool may_read() override { return batches_.check_credit(tuning_.credit); }
  void after_task() override { clients_.handle_mail(); }

  bool has_ready() override {
    return has_work() || openings().has_next()
           || ((!to_read_.empty() || gate_.is_ready()) && may_read());
  }

  /// Each kind of work gets a slice, so that all of it comes to its end.
  void run_ready() override {
    run_actors();
    if (has_unfinished() || !to_read_.empty()) {
      begin_slice(std::chrono::steady_clock::now());
      run_unfinished();
    }
    if (!to_read_.empty() && may_read())
      resume_reading();
    if (gate_.is_ready() && may_read()) {
      begin_slice(std::chrono::steady_clock::now());
      gate_.serve();
    }
    if (openings().has_next())
      run_openings();
  }

  void before_flush() override {
    if (shared().clustered())
      propose_due_entries();
    batches_.send();
    clock().batches_sent();
    // They work while this reactor writes.
    wake_busy_receivers(batches_.sent_in_turn());
  }

  void end_of_turn() override {
    if (!holds_output()) {
      batches_.send(); // what flushing and timers brought up
      // Not while a batch here still names what others may free.
      shared().graveyard.turn_ended(index(), router_.oldest_turn());
    } else {
      clock().batches_wait();
    }
    // Nothing tells the gate that other threads have made room.
    constexpr std::chrono::milliseconds gate_look{2};
    end_iteration(
      batches_.sent_in_turn(),
      std::min({proposals_.next_deadline(), groups_.next_review(),
                consumers_.next_update(),
                gate_.has_waiting() ? now() + gate_look : shard::never}));
  }

  void turn_took(std::chrono::steady_clock::duration length) override {
    if (shared().runtime.is_simulated)
      length = {};
    clock().turn_took(length);
    consumers_.note_work(length);
  }

  void begin_slice(std::chrono::steady_clock::time_point at) {
    // A consumer's acknowledgements are read only between two slices.
    slice().begin(at, gate_.window().favours_consumers() ? 10 : 1);
  }

  void resume_reading() {
    begin_slice(std::chrono::steady_clock::now());
    for (auto left = to_read_.size(); left != 0 && !slice().over(); --left) {
      const auto who = to_read_.front();
      to_read_.pop_front();
      if (auto* x = clients_.connection_of(who))
        x->read_on();
    }
  }

  void run_openings() {
    // An exchange of keys takes a fraction of a millisecond.
    constexpr std::chrono::milliseconds most{1};
    const auto until = std::chrono::steady_clock::now() + most;
    while (const auto who = openings().next()) {
      if (auto* x = clients_.connection_of(*who))
        x->open();
      if (std::chrono::steady_clock::now() >= until)
        return;
    }
  }

  /// Lets shards propose what the pacer has held back.
  void propose_due_entries() {
    const bool stopping = shared().stopping.load(std::memory_order_relaxed);
    for (const auto due : proposals_.take_due(stopping ? shard::never : now()))
      shared().shard_actors[due]->propose_held_commands();
    proposals_.end_round();
  }

  client_checks checks_{*this};
  load_watch load_{*this, shared().options.observation.overload};
  client_table clients_{*this, index(), shared().options.life};
  actors::outboxes batches_{shared(), index(), numbers()};
  actors::router router_{*this, clients_, batches_};
  group_lines groups_{*this};
  member_watch members_{*this};
  stall_watch stalls_{*this};
  consumer_relief consumers_;
  poison_watch poison_{*this};
  proposal_pacer proposals_{dials().shards, dials().batch_interval};
  publish_gate gate_{*this, shared().options.observation.overload};
  catch_up_requests catch_ups_{*this};
  housekeeper housekeeper_{*this};
  operator_questions open_questions_{clients_.whose()};
  stream_watch stream_watch_{*this, shared().stream_memory};
};

} // namespace

std::unique_ptr<reactor> make_reactor(shared_state& node,
                                      const net::reactor_options& options) {
  return std::make_unique<assembled_reactor>(node, options);
}

} // namespace troupe::actors
