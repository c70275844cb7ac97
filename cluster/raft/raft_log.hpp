#pragma once
// The log of a shard that several nodes have.

#include "cluster/raft/log_history.hpp"
#include "cluster/raft/older_entries.hpp"
#include "cluster/raft/raft_engine.hpp"
#include "cluster/raft/read_requests.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/time_base.hpp"
#include "storage/log_progress.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace troupe::storage {
class log_store;
}

namespace troupe::shard {
struct raft_entry;
} // namespace troupe::shard

namespace troupe::cluster {

enum class raft_role : std::uint8_t {
  follower,
  candidate,
  leader,
  pre_candidate, ///< asks whether an election could be won
};

enum class raft_message_class : std::uint8_t {
  other,
  append,        ///< has entries, or looks for the end of a log
  commit_notice, ///< tells what the next append or heartbeat tells too
  bulk_append,   ///< is large, or must not overtake a large one
};

struct raft_options {
  std::uint16_t shard = 0;
  /// What the state began with. At index 0 the shard's first members, the same
  /// on each node that has the log from there on, or none: then the replica
  /// takes part in nothing before it has got a state. Else the place of the
  /// state that was installed last, or, at term 1, of a single node's that
  /// grows to a cluster. A log that does not lead there begins there. Stored
  /// with the state, and the same at each start until another state is
  /// installed.
  shard::log_start start;
  shard::log_index applied = 0; ///< the state has these entries already
  /// In ticks of the engine: how long a follower waits for a leader, up to
  /// twice as long, and how often a leader says that it is there.
  std::uint32_t election_ticks = 10;
  std::uint32_t heartbeat_ticks = 1;
  /// What stays in memory of the entries that are applied.
  std::size_t kept_bytes = std::size_t{8} << 20;
  std::size_t kept_entries = 10'000;
  /// The store has nothing of the shard and is not read, so the replica may be
  /// opened on a reactor. `start` and `applied` are empty, or those of a
  /// shard that a split has made.
  bool is_blank = false;
};

/// The calls of a replica to its owner, always from within `turn` of its
/// engine. Bytes are borrowed for the call.
struct raft_callbacks {
  shard::replicated_log::committed committed;
  shard::replicated_log::lost lost;
  /// A message for another node's `step`. It may be lost, come late, twice, or
  /// in another order.
  std::function<void(shard::node_id to, std::span<const std::uint8_t> message)>
    send;
  /// A follower needs entries that are on the disk only: from one index to
  /// another, or some of the first ones. `read_older` has them, on a thread
  /// that may wait; its answer goes to `fetched`. Nobody else waits for that.
  std::function<void(shard::log_index from, shard::log_index to)> fetch;
  /// Node `to` needs entries that were trimmed: it is to get the state as of
  /// `index`, of that term, or a later one; with `at` of its index, for
  /// `install` there. What becomes of it goes to `state_sent`.
  std::function<void(shard::node_id to, shard::log_index index,
                     std::uint64_t term)>
    send_state;
  /// An entry that was proposed here, and whether it is committed only the
  /// state that is installed can tell.
  shard::replicated_log::lost undecided;
  /// `members` are new.
  std::function<void()> members_changed;
  /// A `change` that was asked for here does not come.
  std::function<void()> change_refused;
  /// Role, leader or term are new.
  std::function<void()> status_changed;
  /// A member that had entries, or a vote, has nothing any more. It can join as
  /// one that is new when it was removed; until then it is as good as dead.
  std::function<void(shard::node_id member)> blank;
  /// If set, it gets the appends in place of `send`. No client waits for one
  /// without entries.
  std::function<void(shard::node_id to, std::span<const std::uint8_t> message,
                     raft_message_class is)>
    send_append;
};

/// One replica of a shard's log (Ongaro and Ousterhout: In Search of an
/// Understandable Consensus Algorithm; the core is etcd's). Entries and hard
/// state lie in the node's log store. Several writes may be in flight, and
/// each vote or reply to an append waits for the write that it relies on. A
/// leader may report an entry that a quorum of others has stored before its own
/// disk has it; it then holds the state back in the store's `log_progress`.
class raft_log final : public shard::replicated_log {
public:
  /// Reads the shard's log, so not on a reactor. Committed entries that are not
  /// yet applied are reported from the first turns on.
  /// @throws storage::storage_error, record_error  the log cannot be read, or
  ///         is not that of `options.applied`.
  raft_log(raft_options options, raft_engine& engine, storage::log_store& store,
           const shard::time_base& times, raft_callbacks callbacks);
  ~raft_log() override;
  raft_log(const raft_log&) = delete;
  raft_log& operator=(const raft_log&) = delete;

  /// To the leader, best when it `leads`; elsewhere the entry is lost. If the
  /// leader changes, the fate of the entry is reported when a majority is known
  /// to agree on it. The leader, and everything that leaders before it
  /// committed was reported: the state is the newest, and proposals can build
  /// on it.
  bool leads() const noexcept override { return leads_; }
  shard::log_index propose(shard::entry_ptr entry) override;
  /// The same, for an entry that is there as bytes already.
  shard::log_index propose(shard::entry_ptr entry,
                           std::span<const std::uint8_t> bytes);
  std::size_t outstanding() const noexcept override { return waiting_.size(); }
  std::size_t take_size() noexcept override;
  /// Asks the store how far it is. An index cannot tell that, because an entry
  /// may be replaced while it is being written.
  void appended(shard::log_index) override;
  /// The store's requests up to this one are on the disk.
  void written(storage::log_ticket up_to);

  /// A message that another replica of the shard sent. An unreadable one is
  /// dropped.
  void step(std::span<const std::uint8_t> message);
  /// Entries up to `up_to`, which the state on the disk has, are not needed any
  /// more. They go as far as the core is done with them; to be called again and
  /// again. What takes their place is written together with that.
  /// @param ignored  a leader keeps nothing for these followers.
  void trim(shard::log_index up_to,
            const std::vector<shard::node_id>& ignored = {});
  /// What `fetch` has asked for, or nothing if it could not be read: then it is
  /// asked for again.
  void fetched(const older_entries& entries);
  /// What has become of a state that `send_state` has asked for: node `to` has
  /// installed the one as of `index`, or nullopt: it has not, and `send_state`
  /// will ask again. Until then nothing is trimmed.
  void state_sent(shard::node_id to, std::optional<shard::log_index> index);
  /// Whether this replica may take a state from there. One that has nothing may
  /// not where it votes already: it could have voted, and confirmed entries,
  /// before it lost what it had. It is removed and added again before, unless
  /// it remembers how far its log went.
  bool may_begin_with(const shard::log_start& x) const;
  /// A state as of `index` has come and is about to take the place of the one
  /// that is here. Entries go on being reported, which the old state takes;
  /// those after `index` are kept, to be reported again after `install`.
  /// @returns false: another one is expected, or the state here is as new.
  bool expect(shard::log_index index);
  /// The state that was expected is in place of the one that was here: the next
  /// entry to be reported has the index after `start`.
  ///
  /// The order, and what a start does after a crash at each point:
  /// 1. The owner calls `expect`, and writes the rows of the state, `start`
  ///    among them, as one. A crash before that is on the disk: the old state
  ///    and the old log.
  /// 2. It calls this, and the log is reset in one write, which the writes of
  ///    later entries wait for. A crash before that is on the disk: the owner
  ///    opens the log with the `start` that it finds in the state. The log does
  ///    not lead there, so it is reset then.
  /// A log that has the entry of `start` already only loses what is before it:
  /// what is behind may have been confirmed to a leader.
  void install(const shard::log_start& start);
  /// To the leader. One change at a time: refused while another one is on its
  /// way, or this leader has not committed anything yet; so is one that changes
  /// nothing, the promotion of a learner that has not caught up, and that the
  /// leader removes or demotes itself. A node that is new begins with the
  /// members that the log began with, or with a state.
  void change(const shard::member_change& x);
  /// The process of the leader has ended, as a refused connection proves:
  /// stands for election without waiting until the leader was silent for long
  /// enough, or leaves it for a moment to a voter with a better rank or a
  /// smaller number. If it is not true a leader is replaced for nothing.
  void leader_is_dead();
  /// Has `done` called when the state is as new as everything that was
  /// acknowledged anywhere before this call; with nullopt if that cannot be
  /// told within two election timeouts, as without a majority. On every
  /// replica.
  void read_index(const read_done& done) override;
  /// Likewise, but `done` gets the leader's commit index as soon as the leader
  /// has answered, however far this replica is behind.
  void commit_index(const read_done& done);
  /// Stands for election, if it can be won.
  void campaign();
  /// Has `to`, another voter, lead in place of this replica, as soon as it has
  /// the whole log; until then entries that are proposed are lost. If it takes
  /// longer than an election this replica goes on. Nothing where it is not the
  /// leader.
  void transfer(shard::node_id to);

  raft_role role() const noexcept { return role_; }
  /// `none` while none is known.
  shard::node_id leader() const noexcept { return leader_; }
  std::uint64_t term() const noexcept override { return term_; }
  /// As of the last entry that was reported.
  const shard::log_members& members() const noexcept {
    return history_.members();
  }
  /// The last entry before those that the log has.
  shard::log_index trimmed() const noexcept { return history_.first(); }
  /// What has to be known of a state with the entries up to `index`, of those
  /// from `trimmed` to the last one that was reported, wherever it is opened.
  shard::log_start at(shard::log_index index) const {
    return history_.at(index);
  }
  /// Of the last entry handed to the store; 0: there is none.
  shard::log_index last_index() const noexcept { return last_; }
  /// The sizes of the applied entries that the log had when it was opened.
  const std::vector<log_mark>& opened_marks() const noexcept {
    return opened_marks_;
  }

private:
  friend class raft_engine;

  /// Entries that were proposed here, and changes of members.
  struct proposal {
    std::uint64_t number;
    std::uint64_t term;     ///< 0: not proposed to a leader
    shard::log_index index; ///< as foretold
    shard::entry_ptr entry; ///< null: a change
  };

  void open();
  const proposal& add_proposal(shard::entry_ptr entry);
  void lose(const shard::entry_ptr& entry);
  void time_passed(std::uint64_t ticks);
  void carry_out(raft_engine::output kind, std::span<const std::uint8_t> in);
  void set_status(raft_role role, shard::node_id leader, std::uint64_t term);
  void store_entry(shard::log_index index, const shard::raft_entry& x);
  void commit(shard::log_index index, const shard::raft_entry& x);
  void installed(bool goes_on);
  /// The store was given a log that ends there.
  void end_repair_at(std::uint64_t term, shard::log_index index);
  void refuse(std::uint64_t number);
  void lose_before(std::uint64_t term);

  raft_options options_;
  raft_engine& engine_;
  storage::log_store& store_;
  const shard::time_base& times_;
  raft_callbacks callbacks_;
  std::uint32_t slot_;

  raft_role role_ = raft_role::follower;
  shard::node_id leader_ = shard::node_id::none;
  std::uint64_t term_ = 0;
  bool leads_ = false;
  shard::log_index last_ = 0;
  log_history history_;
  std::vector<log_mark> opened_marks_;
  std::optional<shard::log_index> expected_;
  std::optional<shard::log_start> installing_;
  /// The term and index at which its log ended before it was damaged, until it
  /// has got as far again.
  std::optional<std::pair<std::uint64_t, shard::log_index>> lost_end_;
  /// The entries and hard states that the core awaits, in its order.
  std::deque<storage::log_ticket> unwritten_;

  std::deque<proposal> waiting_; ///< in their order in the log
  std::uint64_t proposed_ = 0;   ///< counts proposals
  std::size_t size_ = 0;
  read_requests reads_;
};

} // namespace troupe::cluster
