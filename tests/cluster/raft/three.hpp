#pragma once
// Replicas of one shard that do nothing by themselves: a test carries each
// message and has each write done.

#include "cluster/raft/raft_log.hpp"
#include "storage/log_store.hpp"
#include "tests/shard/row_store.hpp"
#include "tests/shard/support.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/support/temporary_directory.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::test {

inline constexpr std::uint16_t by_hand_shard = 2;

/// An entry that is known from its one command.
shard::entry_ptr by_hand_entry(const std::string& topic);

/// The members that a log begins with: nodes 1 to `voters`.
shard::log_start first_members(std::uint64_t voters);

class replica {
public:
  replica(std::uint64_t id, std::uint64_t voters);
  replica(std::uint64_t id, const cluster::raft_options& options);
  ~replica() { stop(); }
  replica(const replica&) = delete;
  replica& operator=(const replica&) = delete;

  /// With what is on its disk, and in `options`.
  /// @param turns  false: the test hands something over before the first turn.
  void start(shard::log_index applied = 0, bool turns = true);
  void stop();
  /// What was not synced is gone.
  void cut_power();
  void turn();
  /// The disk does what it was asked for. @returns whether there was something.
  bool write();
  void propose(const std::string& topic);

  cluster::raft_options options;
  /// If set, `start` calls it before the replica is opened.
  std::function<void(cluster::raft_engine&)> prepare_engine;
  std::unique_ptr<storage::log_store> store;
  std::unique_ptr<cluster::raft_engine> engine;
  std::unique_ptr<cluster::raft_log> log;
  time_point now = start_time;
  std::deque<std::pair<std::uint64_t, std::vector<std::uint8_t>>> sent;
  /// While this is set, appends on the bulk channel wait in `bulk`.
  bool delays_bulk = false;
  decltype(sent) bulk;
  bool drops_commit_notices = false;     ///< as a node does that serves a fleet
  std::vector<shard::log_index> indexes; ///< of proposals
  lines committed;
  lines lost;
  lines undecided;
  std::size_t refused = 0; ///< changes of members
  lines states;            ///< that it was asked to send
  std::deque<std::pair<shard::log_index, shard::log_index>> fetches;
  bool disk_hangs = false; ///< `write` does nothing
  bool reads = true;       ///< `write` reads older entries, too
  std::size_t read = 0;    ///< how often it did
  std::vector<shard::entry_ptr> given_back;

private:
  cluster::raft_callbacks callbacks();

  std::uint64_t id_;
  temporary_directory home_;
  faulty_env disk_;
};

/// Some of them. Messages wait in `sent` until they are carried.
class by_hand {
public:
  using ids = std::vector<std::uint64_t>;

  explicit by_hand(std::uint64_t voters,
                   const cluster::raft_options& options = {});

  replica& of(std::uint64_t id) { return *all_.at(id - 1); }
  /// One more, with the members that the log began with.
  replica& add();
  ids everybody() const;
  /// Carries and writes among some until nothing happens; what is for others is
  /// lost.
  void settle(const ids& among);
  void settle() { settle(everybody()); }
  /// Time passes for all, not at once for any.
  void wait(std::chrono::milliseconds time, const ids& among);
  void wait(std::chrono::milliseconds time) { wait(time, everybody()); }
  /// Of these nobody hears anybody for longer than a leader's lease.
  void silence(const ids& among);
  void elect(std::uint64_t id, const ids& among);
  void elect(std::uint64_t id) { elect(id, everybody()); }

private:
  cluster::raft_options options_;
  std::vector<std::unique_ptr<replica>> all_;
};

struct three : by_hand {
  explicit three(const cluster::raft_options& options = {})
    : by_hand(3, options) {}
  replica& a = of(1);
  replica& b = of(2);
  replica& c = of(3);
};

} // namespace troupe::test
