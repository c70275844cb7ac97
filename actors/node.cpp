#include "actors/node.hpp"

#include "actors/assembly.hpp"
#include "actors/clients/access/device_authenticator.hpp"
#include "actors/clients/access/shared_revocations.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/listener.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/shards/split/node_switch.hpp"
#include "actors/streams/stream_catalog.hpp"
#include "actors/supervisor.hpp"
#include "base/process_limits.hpp"
#include "shard/state/row_codec.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"

#include <caf/all.hpp>

#include <stdexcept>
#include <thread>
#include <utility>

namespace troupe::actors {

namespace {

/// Estimates the rows of exact filters by their share of the family's bytes.
/// Each wildcard filter has a row in every shard, so these may be far more.
std::size_t estimated_exact_filters(const storage::state_store& state,
                                    std::size_t shards) {
  constexpr auto family = static_cast<std::uint8_t>(shard::row_family::filter);
  const auto bytes = [&](bool exact) {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < shards; ++i) {
      const auto prefix =
        shard::filter_prefix(static_cast<std::uint16_t>(i), exact);
      sum +=
        state.estimated_bytes(family, prefix, storage::end_of_prefix(prefix));
    }
    return static_cast<double>(sum);
  };
  const auto exact_bytes = bytes(true);
  const auto share = exact_bytes / std::max(exact_bytes + bytes(false), 1.0);
  return static_cast<std::size_t>(
    share * static_cast<double>(state.estimated_rows(family)));
}

/// If CAF's constructor throws for lack of a thread, the unwinding frees what
/// its other threads use. This thread has no handler, so the exception reaches
/// `std::terminate` without unwinding; `noexcept` would not prevent that.
std::unique_ptr<caf::actor_system>
start_actor_system(caf::actor_system_config& config) {
  std::unique_ptr<caf::actor_system> started;
  std::thread{[&] {
    started = std::make_unique<caf::actor_system>(config);
  }}.join();
  return started;
}

/// Keeps each reactor's catalog of streams equal to the cluster metadata.
void follow_streams(shared_state& node) {
  node.records.watch(
    std::string{shard::streams_record},
    [&node](const std::string& key, const shard::shared_record* now) {
      if (key != shard::streams_record)
        return;
      std::shared_ptr<const stream_catalog> catalog;
      if (now != nullptr)
        catalog = std::make_shared<const stream_catalog>(
          shard::decode_stream_list(now->value));
      for (const auto& one : node.reactors)
        one->post([on = one.get(), catalog] { on->set_streams(catalog); });
    });
}

} // namespace

node::node(node_options options, log_sink log) : started_(options.world.now()) {
  if (options.actors.reactors == 0)
    options.actors.reactors =
      std::max<std::size_t>(1, base::usable_cores() - 1);
  options.actors.reactors = std::min(options.actors.reactors, most_reactors);
  if (options.storage)
    storage_ = std::make_unique<node_storage>(*options.storage, options.world,
                                              options.actors.shards);
  config_.set("scheduler.max-threads", options.actors.worker_threads);
  // They have little to do, and are woken for it. By default each one looks for
  // more 500 times after each job, and 100 times a second besides.
  config_.set("work-stealing.moderate-poll-attempts", 1);
  config_.set("work-stealing.relaxed-sleep-duration",
              caf::timespan{std::chrono::seconds{1}});
  system_ = start_actor_system(config_);
  shared_ = std::make_unique<shared_state>(*system_, options, std::move(log));
  rewrites_ = options.mqtt.rewrites;
  if (storage_) // The state machines of the shards need it.
    shared_->times = &storage_->times();
  const auto& dials = shared_->options.actors;
  const auto cores = base::allowed_cores();
  for (std::size_t i = 0; i < dials.reactors; ++i) {
    net::reactor_options x;
    x.index = i;
    x.wheel_tick = dials.wheel_tick;
    x.core = dials.pin_reactors ? cores[i % cores.size()] : -1;
    x.own_file_table = dials.own_file_tables;
    x.sockets_per_turn = dials.sockets_per_turn;
    x.bytes_per_turn = dials.bytes_per_turn;
    x.start = started_;
    shared_->reactors.push_back(make_reactor(*shared_, x));
  }
  for (auto& x : shared_->reactors)
    x->outboxes().connect_reactors();
  for (std::size_t i = 0; i < dials.shards; ++i)
    add_shard_actor(*shared_);
}

node::~node() {
  stop();
  if (!started_once_)
    end_without_threads();
  shared_->shards.clear();
  shared_->shard_actors.clear();
  for (auto& x : shared_->reactors)
    x->dispatcher_handle = nullptr;
  shared_->records.close();
  shared_->reactors.clear();
  shared_.reset();
}

void node::end_without_threads() {
  for (auto& x : shared_->reactors) {
    x->adopt_this_thread();
    std::vector<connection*> left; // e.g. with a claim that nobody answers
    x->clients().for_each_connection(
      [&](connection& c) { left.push_back(&c); });
    for (auto* c : left)
      c->quit(caf::exit_reason::user_shutdown);
  }
  for (auto& x : shared_->shards)
    caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  for (auto& x : shared_->reactors)
    caf::anon_send_exit(x->dispatcher_handle, caf::exit_reason::user_shutdown);
  // Mail may lead to mail on another reactor, so more than one round.
  for (int round = 0; round < 4; ++round)
    for (auto& x : shared_->reactors) {
      x->adopt_this_thread();
      x->turn(x->now());
    }
}

void node::start(const std::function<void()>& before_listeners) {
  shared_->devices->logins = make_device_authenticator(*shared_);
  shared_->devices->catalog.follow(*shared_, [this] {
    for (const auto& x : shared_->reactors)
      x->post([on = x.get()] { on->check_clients(); });
  });
  follow_shared_revocations(*shared_);
  follow_streams(*shared_);
  shared_->splitting->follow();
  if (storage_) {
    shared_->index.exact_durable().reserve(
      estimated_exact_filters(storage_->state(), shared_->shard_actors.size()));
    for (auto* x : shared_->shard_actors)
      x->recover(*storage_);
    // Threads of the databases begin here, with this thread's file table.
    storage_->start(*shared_);
  }
  running_ = started_once_ = true;
  for (auto& x : shared_->reactors) {
    if (threaded()) {
      x->start();
    } else {
      x->adopt_this_thread();
      x->housekeeping().start();
    }
  }
  if (storage_) {
    for (std::size_t i = 0; i < shared_->layout.first_map().count; ++i)
      shared_->reactors[i % shared_->reactors.size()]->post(
        [x = shared_->shard_actors[i]] { x->begin(); });
    // Who owned sessions is gone, and clients may not come before each shard
    // knows that; nor without the other replicas, where there are some.
    // A model of a cluster has all its nodes start together, and sees to that.
    if (threaded() || !shared_->clustered())
      while (!settle_shards()
             && (threaded() || shared_->options.world.make_log)) {
      }
  }
  shared_->has_started.store(true);
  on_bans_changed([] {});
  if (!threaded())
    return;
  while (shared_->cut_off.load()) // a majority is about to answer
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  if (before_listeners)
    before_listeners();
  known_ = shared_->options.listeners;
  for (const auto& x : known_)
    open(x);
  supervisor_options watch;
  watch.of = this;
  watch.message_interval = shared_->options.sys_message_interval;
  watch.heartbeat_interval = shared_->options.sys_heartbeat_interval;
  supervisor_ = system_->spawn(supervisor, watch);
}

std::chrono::seconds node::uptime() const {
  return std::chrono::duration_cast<std::chrono::seconds>(
    shared_->options.world.now() - started_);
}

void node::on_each_reactor(const std::function<void(std::size_t)>& f) {
  for (auto& x : shared_->reactors)
    x->post([f, i = x->index()] { f(i); });
}

void node::stop() {
  if (!std::exchange(running_, false))
    return;
  shared_->stopping.store(true);
  if (supervisor_) {
    caf::anon_send_exit(supervisor_, caf::exit_reason::user_shutdown);
    // It uses the node, and may not even have begun.
    const caf::scoped_actor self{*system_};
    self->wait_for(std::exchange(supervisor_, {}));
  }
  for (auto& x : open_)
    close(x);
  open_.clear();
  // Whom a listener takes before it hears of its end is told like the others.
  for (int i = 0; i < 2; ++i)
    run_on_all(*shared_, [](reactor&) {});
  run_on_all(*shared_, [](reactor& on) {
    on.clients().send_to_all(kick{protocol::reason_code::server_shutting_down});
  });
  run_on_all(*shared_, [](reactor&) {
  }); // The connections have handled their mail by then.
  shared_->devices->presence.propose_soon(*shared_);
  // Releases and wills pass the shards before these end. The last nodes of a
  // cluster to stop have no majority for that; when nodes start again, the
  // others hear that the earlier life is over.
  settle_shards(std::chrono::seconds{shared_->clustered() ? 3 : 10});
  if (storage_)
    run_on_all(*shared_, [&](reactor& on) {
      for (auto* x : shared_->shard_actors)
        if (&x->here() == &on)
          x->flush();
    });
  for (auto& x : shared_->shards)
    caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  for (auto& x : shared_->reactors)
    caf::anon_send_exit(x->dispatcher_handle, caf::exit_reason::user_shutdown);
  for (int i = 0; i < 2; ++i)
    run_on_all(*shared_, [](reactor&) {});
  for (auto& x : shared_->reactors)
    x->stop_and_join();
  // A reactor may have ended with an actor's last mail unread.
  end_without_threads();
  shared_->tracer.close();
  if (storage_)
    storage_->stop();
  shared_->graveyard.drain();
}

bool node::settle_shards(std::chrono::seconds at_most) {
  // What one shard commits may be for another, so a quiet round is not enough.
  const auto until = std::chrono::steady_clock::now() + at_most;
  int quiet = 0;
  int idle = 0; // rounds in which nobody had anything to do
  while (quiet < 3 && idle < 8 && std::chrono::steady_clock::now() < until) {
    std::atomic<bool> busy{false};
    run_on_all(*shared_, [&](reactor& on) {
      for (const auto* x : shared_->shard_actors)
        if (&x->here() == &on && x->busy())
          busy = true;
    });
    quiet = busy ? 0 : quiet + 1;
    if (!busy)
      continue;
    if (threaded())
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
    else
      idle = shared_->options.world.drive() ? 0 : idle + 1;
  }
  return quiet == 3;
}

void node::publish(const protocol::message_options& what) {
  auto options = what;
  options.received_at = shared_->message_time(shared_->options.world.now());
  const auto message = protocol::message::make(options);
  auto& on = *shared_->reactors.front();
  on.post([&on, message] { on.router().publish(message); });
}

} // namespace troupe::actors
