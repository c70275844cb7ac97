#pragma once
// Sends the rows of a shard to nodes that need entries that are gone.

#include "actors/shards/node_storage.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/letters.hpp"
#include "cluster/members/snapshot_window.hpp"
#include "cluster/members/state_letters.hpp"
#include "cluster/members/state_turns.hpp"
#include "cluster/raft/raft_log.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace troupe::cluster::members {

/// What the log of a shard gives those that send and receive its state. They
/// belong to the shard's reactor, and end with the log.
struct shard_place {
  std::uint16_t shard;
  actors::reactor& on;
  actors::node_storage& disk;
  std::function<void(shard::node_id to, letter_kind kind,
                     const std::string& bytes)>
    send;
  std::function<void()> schedule; ///< the engine has something to do
  member_counters& counted;
  /// A transfer ends if nothing is heard of it for so long.
  std::chrono::milliseconds patience{10'000};
  std::size_t part_bytes = std::size_t{256} << 10;
};

/// The rows go as of one index, in parts. One part is read at a time, when the
/// transfer's `snapshot_window` has room for it.
class state_sender {
public:
  /// @param turns  of all shards of the reactor.
  state_sender(shard_place& at, cluster::raft_log& log, state_turns& turns);
  ~state_sender();
  state_sender(const state_sender&) = delete;
  state_sender& operator=(const state_sender&) = delete;

  /// For `raft_callbacks::send_state`.
  void begin(shard::node_id to, shard::log_index index, bool is_for_standby);
  void take(shard::node_id from, const state_answer& x);
  /// What was on its way to `peer`, or from there, may be lost.
  void lose(shard::node_id peer);
  /// About ten times a second.
  void tick();
  /// Limits the snapshots for one node, or for none, to so many bytes a second.
  void throttle(shard::node_id to, std::uint64_t rate) noexcept {
    throttled_ = to;
    rate_ = rate;
  }
  bool is_sending_to(shard::node_id to) const { return all_.contains(to); }
  /// The highest index of any snapshot that was begun.
  shard::log_index newest_index() const noexcept { return newest_index_; }
  bool sends_to(shard::node_id node) const { return all_.contains(node); }

private:
  class reading;
  struct transfer {
    std::uint64_t number = 0;
    shard::log_index wanted = 0;
    bool is_for_standby = false;
    bool has_turn = false;
    /// For the thread that reads; null until the transfer's first turn.
    std::shared_ptr<reading> rows;
    shard::log_start start;
    snapshot_window window;
    std::chrono::steady_clock::time_point heard;
    /// When the receiver last said that it waits for its disk.
    std::chrono::steady_clock::time_point repeated;
    std::chrono::steady_clock::time_point next_part_at{}; ///< by the rate limit
    bool awaits_rate = false; ///< The window has room for the next part.
    bool may_read = false;    ///< No part is being read, and rows are left.
  };

  void ask_turn(shard::node_id to, const transfer& x);
  bool start(shard::node_id to, std::uint64_t number);
  void opened(shard::node_id to, std::uint64_t number, shard::log_index index);
  void read(shard::node_id to, transfer& x);
  void count_part(shard::node_id to, transfer& x, std::size_t bytes);
  /// Without a word to the log.
  void forget(shard::node_id to);
  void end(shard::node_id to, std::optional<shard::log_index> has);
  void run(shard::node_id to, const transfer& x,
           std::function<std::function<void()>(reading&)> what);
  transfer* find(shard::node_id to, std::uint64_t number);

  shard_place& at_;
  cluster::raft_log& log_;
  state_turns& turns_;
  std::map<shard::node_id, transfer> all_;
  std::uint64_t last_number_;
  shard::node_id throttled_ = shard::node_id::none;
  std::uint64_t rate_ = 0;
  shard::log_index newest_index_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace troupe::cluster::members
