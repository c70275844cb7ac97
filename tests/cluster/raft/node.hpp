#pragma once
// One node of the simulation: its disk, its engine, and a replica of each
// shard.

#include "cluster/raft/raft_log.hpp"
#include "storage/log_store.hpp"
#include "tests/shard/row_store.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/support/temporary_directory.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::test {

inline constexpr std::uint16_t simulated_shards = 4;
inline constexpr std::uint64_t simulated_nodes = 3;

/// What a node may do wrong, to see that the simulation notices.
enum class broken_rule {
  none,
  /// What relies on the disk leaves before it is there.
  replies_wait_for_fsync,
  /// Votes do, entries do not.
  votes_wait_for_fsync,
  /// Nothing leaves early, but the state has what the disk has not.
  apply_waits_for_fsync,
  /// Entries behind one that was replaced are still there after a crash.
  conflicting_suffix_goes,
  /// A state from another node takes the place of the one that was there, and
  /// the log stays as it was.
  log_follows_state,
  /// A question how new the state has to be is answered by how new it is.
  reads_ask_a_majority,
};

class raft_node;

/// The rows of a shard, and where its log goes on.
struct stored_state {
  memory_rows rows;
  shard::log_start start;
};

/// What is around a node.
class node_world {
public:
  virtual time_point now() const = 0;
  virtual std::uint64_t random(std::uint64_t from, std::uint64_t to) = 0;
  /// There may be something for its disk: `write` is due some time.
  virtual void to_write(raft_node& by) = 0;
  virtual void send(shard::node_id from, shard::node_id to, std::uint16_t shard,
                    std::vector<std::uint8_t> message) = 0;
  /// @param entry  its bytes; empty for Raft's own.
  /// @param own    proposed by this node, in this life.
  virtual void applied(shard::node_id by, std::uint16_t shard,
                       shard::log_index index, const std::string& entry,
                       bool own) = 0;
  /// What `to` needs in place of entries. The answer goes to `state_sent`.
  virtual void
  send_state(shard::node_id /*from*/, shard::node_id /*to*/,
             std::uint16_t /*shard*/,
             const std::shared_ptr<const stored_state>& /*state*/) {
    wrong("a state is needed, though no log is trimmed");
  }
  virtual void granted(std::uint16_t shard,
                       const std::vector<shard::claim_granted>& all) = 0;
  virtual void lost(std::uint16_t shard, const std::string& entry) = 0;
  virtual void leads(shard::node_id by, std::uint16_t shard,
                     std::uint64_t term) = 0;
  virtual void rows(std::uint16_t shard, shard::log_index index,
                    lines&& dump) = 0;
  virtual void truncated(raft_node& which) = 0;
  virtual void members_changed() {}
  virtual void wrong(const std::string& what) = 0;

protected:
  ~node_world() = default;
};

/// What differs between simulations.
struct node_shape {
  broken_rule broken = broken_rule::none;
  std::chrono::milliseconds tick{20}; ///< of its engine
  std::size_t retained_max = 20;      ///< of a shard
  std::size_t delayed_max = 10;       ///< likewise
  /// Logs lose what the rows have, and little of them is in memory.
  bool trims = false;
};

/// Does its work when it is told: `write` and `advance`.
class raft_node {
public:
  /// Off.
  raft_node(shard::node_id id, node_world& world, const node_shape& shape);
  ~raft_node();

  shard::node_id id() const noexcept { return id_; }
  bool up() const noexcept { return engine_ != nullptr; }
  /// Counts starts and crashes.
  std::uint64_t life() const noexcept { return life_; }

  /// Reads its disk; `advance` sets it going.
  void start();
  /// Loses power. What was not synced is gone, and perhaps the last group that
  /// was, which nobody has been told of, is there.
  void crash();

  const cluster::raft_log& log(std::uint16_t shard) const {
    return *replicas_[shard]->log;
  }
  shard::log_index applied(std::uint16_t shard) const {
    return replicas_[shard]->applied;
  }
  void propose(std::uint16_t shard, std::vector<shard::command> commands);
  void receive(std::uint16_t shard, const std::vector<std::uint8_t>& message);
  void campaign(std::uint16_t shard);
  /// Where it leads: has another node lead.
  void transfer(std::uint16_t shard, shard::node_id to);
  /// A state from another node is being written.
  bool expect(std::uint16_t shard, shard::log_index index);
  /// Puts it in place of the one that is here. @param whole  false: it will
  /// crash before it comes to the log.
  void install(std::uint16_t shard, const stored_state& state, bool whole);
  void state_sent(std::uint16_t shard, shard::node_id to,
                  std::optional<shard::log_index> index);
  void change(std::uint16_t shard, const shard::member_change& x);
  void leader_is_dead(std::uint16_t shard);
  void read(std::uint16_t shard, const cluster::read_callback& done);
  /// Its disk writes what it was given. @returns false: nothing.
  bool write();
  /// Time has passed.
  void advance();
  time_point next_tick() const { return engine_->next_tick(); }
  /// Brings the rows up to date and has them compared.
  void flush_rows(std::uint16_t shard);

private:
  struct proposal {
    shard::log_index index;
    std::string bytes;
  };
  struct replica {
    replica(const shard::shard_options& options, memory_rows found);
    shard::disk_finds find(const shard::disk_wants& what) const;
    void apply(shard::command& x, time_point now);
    /// Answers what the state asked its disk.
    void answer_reads();

    std::uint16_t shard;
    recorder effects;
    std::vector<shard::disk_wants> reads;
    memory_rows disk; ///< as it is read, synced or not
    shard::shard_state_machine state;
    std::unique_ptr<cluster::raft_log> log;
    shard::log_start start; ///< of its state
    shard::log_index applied = 0;
    shard::log_index last_seen = 0;    ///< in the log
    shard::log_index last_written = 0; ///< as the store has told
    time_point proposed_at{};          ///< time of the last entry proposed
    std::map<shard::entry_ptr, proposal> proposed;
  };
  struct outgoing {
    shard::node_id to;
    std::uint16_t shard;
    std::vector<std::uint8_t> bytes;
  };

  struct wish {
    std::uint16_t shard;
    shard::log_index from;
    shard::log_index to;
  };

  shard::shard_options options_of(std::uint16_t shard) const;
  storage::log_store_options store_options();
  void open_store();
  cluster::raft_callbacks callbacks(std::uint16_t shard);
  void committed(std::uint16_t shard, shard::log_index index,
                 const shard::entry_ptr& entry);
  /// Has the rows searched for what nobody needs any more.
  void sweep(std::uint16_t shard);
  void hand_over(std::uint16_t shard, std::vector<shard::command> commands);
  /// What the states want proposed, where they lead.
  void propose_next();
  void send(outgoing what);
  void send_state(std::uint16_t shard, shard::node_id to);
  /// Reads older entries for followers; now and then it cannot.
  void fetch();
  /// Turns until the engine has nothing more to do.
  void run();
  void tell_early();
  std::vector<std::string> stored(std::uint16_t shard) const;
  void keep_suffixes(const std::vector<std::vector<std::string>>& before);
  void bring_suffixes_back();

  shard::node_id id_;
  node_world& world_;
  node_shape shape_;
  temporary_directory home_;
  faulty_env disk_;
  std::unique_ptr<storage::log_store> store_;
  std::unique_ptr<cluster::raft_engine> engine_;
  std::vector<std::unique_ptr<replica>> replicas_;
  /// The rows of each shard that a start may find: since the last sync.
  std::vector<std::vector<stored_state>> on_disk_;
  /// By shard, the last term in which a vote has left this node.
  std::vector<std::uint64_t> voted_in_;
  std::vector<wish> wanted_; ///< from its disk
  std::uint64_t life_ = 0;
  std::uint64_t proposed_ = 0; ///< counts what states wanted proposed
  bool told_ = true;           ///< the store may tell
  std::vector<outgoing> held_;
  std::vector<std::vector<std::string>> stale_; ///< suffixes, by shard
};

} // namespace troupe::test
