#pragma once
// The machine that a simulated node runs on: clock, disk, and one thread.

#include "actors/node.hpp"
#include "actors/shards/node_storage.hpp"
#include "shard/split/split_record.hpp"
#include "tests/simulator/draws.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/support/temporary_directory.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::simulator {

using namespace std::chrono_literals;
/// `mqtt.max_inflight` of all nodes.
inline constexpr std::uint16_t inflight_max = 6;

/// A trial withholds a message for at most so long, once its receiver is well.
inline constexpr std::chrono::minutes trial_max{10};

/// Gets the share name, which may be empty, and the payload of a poison
/// message.
using dead_letter_handler =
  std::function<void(const std::string&, std::string_view)>;

/// A split into a few or into sixteen shards, with or without topic keys.
shard::split_record draw_split(random_source& random);

/// What differs between machines.
struct machine_shape {
  std::size_t reactors = 1;
  std::uint16_t shards = 4; ///< of new data
  bool sync = true; ///< false breaks a rule: a write is told without sync
  storage::broken_rules broken{};
  bool reuses_identifiers = false;
  /// A few messages fill the queue of a session.
  bool short_queues = false;
  bool hashes_topics = false; ///< the strategy of shared groups
  dead_letter_handler on_dead_letter{};
  std::function<void(actors::node_options&)> configures{}; ///< beyond the usual
  std::chrono::milliseconds wall_ahead{0}; ///< what its wall clock is wrong by
  /// For a member of a cluster: its next life, and the logs of it.
  std::function<shard::node_life()> next_life{};
  std::function<std::unique_ptr<shard::replicated_log>(actors::log_parts&&)>
    make_log{};
};

/// Runs the lives of one node, one after the other, on one disk. Time passes
/// and work is done only when it is called; nothing here asks the system what
/// time it is.
class machine {
public:
  /// @param random  decides what a crash leaves of unsynced writes, where
  ///                hashes begin, and what the steady clock shows.
  machine(const machine_shape& shape, random_source& random);
  ~machine();
  machine(const machine&) = delete;
  machine& operator=(const machine&) = delete;

  // ---- lives ---------------------------------------------------------------
  /// @throws storage::storage_error, cluster::record_error  the node refuses
  /// what is on the disk.
  void start();
  /// In order: clients are told, everything is written.
  void stop();
  /// Whatever no sync has confirmed may be lost. Sockets are the caller's to
  /// close before.
  void crash();
  /// Makes the disk of a single node that has stopped the first one of a
  /// cluster. From then on the node starts as a member.
  /// @param begin  gets the options of the single node.
  void found_cluster(const machine_shape& member,
                     const std::function<void(actors::node_options)>& begin);
  /// The options with which a command opens the disk while the node is down.
  actors::node_options offline_options();
  bool up() const noexcept { return node_ != nullptr; }
  /// The power goes in the middle of the next sync; the machine does not
  /// notice, and has to be crashed right after what it did then.
  void fail_at_next_sync();
  /// Takes back `fail_at_next_sync`, if that sync has not come yet.
  void keep_power() { disk_.on_sync({}); }
  bool has_failed() const noexcept { return power_gone_; }

  // ---- work ----------------------------------------------------------------
  std::size_t reactors() const noexcept { return shape_.reactors; }
  /// @returns whether there was something to do.
  bool turn(std::size_t reactor);
  bool step(actors::node_storage::work which);
  /// The reactor takes no turn for `time`, or until the process ends.
  void stall(std::size_t reactor, std::chrono::milliseconds time) {
    stalled_until_[reactor] = elapsed_ + time;
  }
  /// For `time`, each reactor stalls again after a few turns.
  void starve(std::chrono::milliseconds time) {
    starved_until_ = elapsed_ + time;
  }
  bool has_stalled_reactor() const noexcept { return !stalled_until_.empty(); }
  void end_stalls() noexcept {
    stalled_until_.clear();
    starved_until_ = {};
  }
  /// The client's end of a new connection, whose CONNECT arrives now.
  int attach(std::size_t reactor);
  /// Differs for each start of each machine.
  std::uint64_t process() const noexcept { return process_; }
  /// Whether the node suspects a poison message, and some session has a message
  /// that may wait for the trial. Lets the node work.
  bool has_trial();
  /// Asks for a split, which has no effect if one was asked for before.
  void ask_for_split(const shard::split_record& wanted);
  /// Whether the node runs, and uses all the shards of a split.
  bool is_split() const noexcept {
    return up() && node_->shared().layout.sequence() != 0
           && !node_->shared().layout.is_splitting();
  }
  /// Writes all that is applied.
  void write_rows();

  // ---- time ----------------------------------------------------------------
  /// Since the simulation began, over all lives.
  std::chrono::milliseconds elapsed() const noexcept { return elapsed_; }
  /// Lets time pass, but not beyond the node's next timer.
  /// @returns what has passed.
  std::chrono::milliseconds pass(std::chrono::milliseconds most);
  /// Until the node's next timer, if that is before `most`.
  std::chrono::milliseconds until_timer(std::chrono::milliseconds most) const;
  void let_pass(std::chrono::milliseconds time);
  /// Meanwhile, the steady clock misses the time that passes.
  void freeze_clock(bool frozen) noexcept { is_frozen_ = frozen; }
  /// What its wall clock shows, in milliseconds since 1970.
  std::int64_t wall_ms() const noexcept {
    return 1'700'000'000'000 + (elapsed_ + shape_.wall_ahead).count();
  }
  void set_wall_ahead(std::chrono::milliseconds ahead) noexcept {
    shape_.wall_ahead = ahead;
  }

  test::faulty_env& disk() noexcept { return disk_; }
  /// Where its files are.
  const std::filesystem::path& directory() const noexcept {
    return directory_.path();
  }

  // ---- what it says --------------------------------------------------------
  actors::node::numbers numbers() { return node_->count_all(); }
  actors::node& node() const noexcept { return *node_; }

private:
  actors::node_options options();
  bool drive();
  /// Stands in for the server's writer of dead letters.
  bool store_dead_letters();
  /// A single node needs no `finalize`, because the server does this.
  void raise_version();

  machine_shape shape_;
  random_source& random_;
  test::temporary_directory directory_;
  test::faulty_env disk_;
  std::chrono::milliseconds elapsed_{0};
  std::chrono::steady_clock::time_point boot_; ///< of the steady clock
  std::map<std::size_t, std::chrono::milliseconds>
    stalled_until_;                          ///< by reactor
  std::map<int, net::first_input> attached_; ///< by the node's socket
  std::int64_t connects_ = 0;
  std::uint64_t process_ = 0;
  std::chrono::milliseconds starved_until_{0};
  bool is_frozen_ = false;
  bool power_gone_ = false;
  std::unique_ptr<actors::node> node_;
};

} // namespace troupe::simulator
