#pragma once
// etcd's Raft core, for the replicas that live on one thread.

#include "protocol/types.hpp"
#include "shard/log/members.hpp"

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::cluster {

class raft_log;

/// The core found one of its rules broken: a log that has lost what it had, or
/// a mistake of ours. The engine and its replicas must not be used any more.
class raft_failure : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// A leader has committed another entry than a replica of this engine.
class raft_conflict : public raft_failure {
public:
  raft_conflict(const std::string& text, shard::node_id leader)
    : raft_failure(text),
      leader_(leader) {}
  shard::node_id leader() const noexcept { return leader_; }

private:
  shard::node_id leader_;
};

/// The part of the core that is behind one foreign call, for many shards: the
/// requests of their replicas are gathered, handed over at once, and its
/// answers carried out. Belongs to one thread; engines on different threads do
/// not meet. With the first engine, or with `load`, the process gets Go's
/// runtime and its threads: signals that it reads from a descriptor must be
/// blocked before (README.md).
class raft_engine {
public:
  using time_point = protocol::time_point;

  /// Loads the core, unless the process has it.
  /// @throws std::runtime_error  it is not installed, saying what to do.
  static void load();

  /// @param self  this node.
  /// @param tick  the unit in which elections and heartbeats are timed.
  raft_engine(shard::node_id self, time_point now,
              std::chrono::milliseconds tick = std::chrono::milliseconds{100});
  /// After its replicas.
  ~raft_engine();
  raft_engine(const raft_engine&) = delete;
  raft_engine& operator=(const raft_engine&) = delete;

  shard::node_id self() const noexcept { return self_; }

  /// It is `now`, for all replicas. Calls may be as rare or as frequent as they
  /// like: only the time since the last tick counts.
  void advance(time_point now);
  /// When `advance` has something to tell, at the earliest.
  time_point next_tick() const noexcept { return ticked_ + tick_; }

  /// While set, the replicas stand for election only after a shard has had no
  /// leader for two more election timeouts, so that other nodes win. They still
  /// vote, and accept a leadership transfer. It also holds for replicas that
  /// are opened later.
  void defer_elections(bool defers);
  /// A replica stands for election one timeout later for each better rank among
  /// its other voters, and at most two. 0 is the best rank, and the default.
  void set_ranks(const std::map<shard::node_id, std::uint32_t>& ranks);

  /// Whether `turn` has something to do.
  bool pending() const noexcept { return !in_.empty(); }
  /// Hands over what was gathered and has the replicas carry out the answer.
  /// Their requests meanwhile are for the next turn. Not from their callbacks.
  /// @throws raft_failure, and what a callback throws: then the rest of the
  ///         answer is lost, and the engine must not be used any more either.
  void turn();

  /// Bytes of log entries that its replicas have in memory.
  std::size_t kept_bytes() const noexcept;

  /// Makes the random part of election timeouts repeatable, in all engines of
  /// the process. For simulations.
  static void seed(std::uint64_t seed);

private:
  friend class raft_log;

  /// Kinds of records, as in `raft/flat.go`.
  enum class input : std::uint8_t {
    open = 1,
    close,
    tick,
    step,
    propose,
    synced,
    campaign,
    transfer,
    trim,
    fetched,
    state_sent,
    install,
    change,
    leader_dead,
    read,
    expect,
    defer_elections,
    ranks,
    lost,
  };
  enum class output : std::uint8_t {
    status = 1,
    hard,
    append,
    send,
    committed,
    refused,
    failed,
    trimmed,
    fetch,
    state,
    installed,
    read,
    blank,
    conflict,
    ahead,
  };

  std::uint32_t add(raft_log& log);
  void remove(std::uint32_t slot);
  /// One record: numbers of 64 bits, then bytes.
  void put(input kind, std::uint32_t slot,
           std::initializer_list<std::uint64_t> numbers,
           std::span<const std::uint8_t> bytes = {});

  shard::node_id self_;
  std::chrono::milliseconds tick_;
  time_point ticked_;       ///< when the last tick was due
  std::uint64_t ticks_ = 0; ///< that the logs have yet to hear of
  std::uintptr_t engine_;
  std::vector<raft_log*> logs_; ///< by slot; null where one has gone
  std::string in_;              ///< for the next turn
  std::string handed_over_;     ///< in this turn
};

} // namespace troupe::cluster
