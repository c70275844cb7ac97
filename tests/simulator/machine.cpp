#include "tests/simulator/machine.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/groups/suspect_table.hpp"
#include "actors/operations/version_steps.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shard_actor.hpp"
#include "storage/data_format.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <sys/socket.h>
#include <thread>

namespace troupe::simulator {

using actors::node_storage;

shard::split_record draw_split(random_source& random) {
  shard::split_record wanted;
  wanted.shards =
    static_cast<std::uint16_t>(random() % 5 == 0 ? 16 : 2 + random() % 4);
  if (random() % 2 == 0)
    wanted.topic_keys = {"t/+", "r/+", "l/+"};
  return wanted;
}

machine::machine(const machine_shape& shape, random_source& random)
  : shape_(shape),
    random_(random) {
  disk_.skip_options_files();
}

machine::~machine() {
  if (up())
    crash();
}

actors::node_options machine::options() {
  actors::node_options made;
  made.actors.reactors = shape_.reactors;
  made.actors.shards = shape_.shards;
  if (storage::data_format::exists(directory_.path())) {
    const auto format = storage::data_format::read(directory_.path());
    made.actors.shards = format.shards;
    made.actors.topic_keys = protocol::topic_keys{format.topic_keys};
  }
  made.actors.wheel_tick = 5ms;
  made.actors.match_cache = 16;
  // Long work is cut wherever it may be, and a clock decides nothing.
  made.actors.slice = {std::chrono::microseconds{0}, 8};
  made.mqtt.max_inflight = inflight_max;
  if (shape_.short_queues)
    made.mqtt.auto_mqueue_len = 4;
  if (shape_.hashes_topics)
    made.mqtt.shared_subscription_strategy = actors::share_strategy::hash_topic;
  made.mqtt.session_expiry_interval = 40; // of MQTT 3.1.1
  made.storage.emplace();
  made.storage->directory = directory_.path();
  made.storage->sync = shape_.sync;
  made.storage->flush_interval = 400ms;
  made.storage->cache_bytes = std::size_t{1} << 20;
  made.storage->on_failure = [](std::string_view what) {
    throw std::runtime_error("the node ends itself: " + std::string{what});
  };
  made.on_failure = made.storage->on_failure;
  made.world.now = [this] { return boot_ + elapsed_; };
  made.world.wall_ms = [this] { return wall_ms(); };
  made.world.connect_input = [this](int fd) {
    auto input = attached_.at(fd);
    input.age = elapsed_ - input.tick;
    return input;
  };

  made.world.random = [this] { return random_(); };
  made.world.drive = [this] { return drive(); };
  if (shape_.next_life)
    made.life = shape_.next_life();
  if (shape_.make_log)
    made.world.make_log = shape_.make_log;
  made.world.disk = disk_.get();
  made.world.broken = shape_.broken;
  made.world.reuses_identifiers = shape_.reuses_identifiers;
  if (shape_.configures)
    shape_.configures(made);
  return made;
}

bool machine::drive() {
  bool worked = false;
  for (std::size_t i = 0; i < shape_.reactors; ++i)
    worked |= turn(i);
  for (const auto which : node_storage::all_work)
    worked |= step(which);
  return worked;
}

// ---- lives -----------------------------------------------------------------

void machine::start() {
  is_frozen_ = false;
  // A process knows nothing of the steady clock of the one before it.
  boot_ = std::chrono::steady_clock::time_point{std::chrono::nanoseconds{
    1'000'000'000ULL * (1 + random_() % 10'000) + random_() % 1'000'000'000}};
  process_ = static_cast<std::uint64_t>(boot_.time_since_epoch().count());
  node_ =
    std::make_unique<actors::node>(options(), [](const actors::log_line&) {});
  node_->shared().suspects->set_enabled(true); // `durable.set_poison_aside`
  node_->start();
  if (!shape_.make_log)
    raise_version();
}

void machine::raise_version() {
  auto& shared = node_->shared();
  const auto wanted = shared.options.max_version;
  for (int steps = 0; actors::read_version_record(shared).active < wanted;
       ++steps) {
    if (steps == 100)
      throw std::runtime_error("the node never raises its cluster version");
    actors::propose_target_version(shared, wanted);
    actors::advance_version(shared);
    while (drive()) {
    }
  }
}

bool machine::has_trial() {
  if (!up() || !node_->shared().suspects->is_active())
    return false;
  const auto all = numbers();
  return all.in_flight + all.queued != 0;
}

bool machine::store_dead_letters() {
  auto& shared = node_->shared();
  if (!shared.suspects->is_active())
    return false;
  std::stop_source at_once;
  at_once.request_stop();
  const auto letters = shared.suspects->take_letters(at_once.get_token());
  for (const auto& x : letters) {
    const auto payload = x.message->payload();
    if (shape_.on_dead_letter)
      shape_.on_dead_letter(
        x.share_name,
        {reinterpret_cast<const char*>(payload.data()), payload.size()});
    shared.suspects->note_stored(x.id);
    auto& on = *shared.reactors[x.who.reactor];
    on.post([&on, who = x.who] { on.poison().resume(who); });
  }
  return !letters.empty();
}

void machine::stop() {
  end_stalls();
  disk_.on_sync({});
  node_->stop();
  node_.reset();
}

void machine::crash() {
  end_stalls();
  disk_.on_sync({});
  disk_.cut_power();
  // A split changes the format file, which is not on the simulated disk.
  std::optional<storage::data_format> format;
  if (node_->shared().layout.is_splitting())
    format = storage::data_format::read(directory_.path());
  node_->stop(); // whatever it writes now will not have happened
  node_.reset();
  if (format)
    storage::data_format::update(directory_.path(),
                                 [&](storage::data_format& x) { x = *format; });
  disk_.restore_power(random_);
  power_gone_ = false;
}

void machine::found_cluster(
  const machine_shape& member,
  const std::function<void(actors::node_options)>& begin) {
  begin(options());
  shape_ = member;
}

actors::node_options machine::offline_options() {
  const auto as_member = shape_;
  shape_.next_life = {};
  shape_.make_log = {};
  auto made = options();
  shape_ = as_member;
  return made;
}

void machine::fail_at_next_sync() {
  disk_.on_sync(
    [this, here = std::this_thread::get_id()](std::string_view file) {
      // RocksDB's own threads sync when they like.
      if (!(file.ends_with(".log") || file.ends_with(".segment"))
          || std::this_thread::get_id() != here)
        return;
      disk_.cut_power();
      power_gone_ = true;
    });
}

// ---- work ------------------------------------------------------------------

bool machine::turn(std::size_t reactor) {
  if (stalled_until_.contains(reactor))
    return false;
  if (elapsed_ < starved_until_ && random_() % 3 == 0)
    stall(reactor, std::chrono::milliseconds{1 + random_() % 1'200});
  return node_->shared().reactors[reactor]->turn(boot_ + elapsed_);
}

bool machine::step(node_storage::work which) {
  if (which != node_storage::work::log)
    return node_->storage()->step(which);
  const bool has_stored = store_dead_letters();
  // A real writer wakes up between any two requests, so some groups leave the
  // rest in flight. An idle step must draw no random number.
  auto& log = node_->storage()->log();
  const auto turn = (process_ + log.counters().groups) % 9;
  return log.step(shape_.make_log && turn % 3 == 0 ? 1 + turn / 3 : SIZE_MAX)
         || has_stored;
}

int machine::attach(std::size_t reactor) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends)
      != 0)
    throw std::runtime_error("no socket pair");
  attached_[ends[0]] = {
    .process = process_, .tick = elapsed_, .stamp_ns = ++connects_};
  auto& shared = node_->shared();
  auto made = actors::spawn_pinned<actors::connection>(
    shared.system, *shared.reactors[reactor], actors::client_stream{ends[0]},
    shared.reactors[reactor]->scope({}));
  made.self->begin(made.handle);
  return ends[1];
}

void machine::ask_for_split(const shard::split_record& wanted) {
  node_->shared().records.put(std::string{shard::split_record::key},
                              wanted.text(), 0, {});
}

void machine::write_rows() {
  for (auto* x : node_->shared().shard_actors) {
    x->here().adopt_this_thread();
    x->flush();
  }
  while (node_->storage()->log().progress().holds_state()
         && step(node_storage::work::log)) {
  }
  while (step(node_storage::work::state)) {
  }
}

// ---- time ------------------------------------------------------------------

void machine::let_pass(std::chrono::milliseconds time) {
  elapsed_ += time;
  if (is_frozen_)
    boot_ -= time;
  std::erase_if(stalled_until_,
                [this](const auto& x) { return x.second <= elapsed_; });
}

std::chrono::milliseconds machine::pass(std::chrono::milliseconds most) {
  const auto least = until_timer(most);
  let_pass(least);
  return least;
}

std::chrono::milliseconds
machine::until_timer(std::chrono::milliseconds most) const {
  if (up())
    for (auto& x : node_->shared().reactors) {
      const auto next = x->next_deadline();
      if (next < boot_ + elapsed_ + most
          && !stalled_until_.contains(x->index()))
        most = std::max(1ms, std::chrono::ceil<std::chrono::milliseconds>(
                               next - boot_ - elapsed_));
    }
  return most;
}

} // namespace troupe::simulator
