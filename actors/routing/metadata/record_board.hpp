#pragma once
// The records that all nodes share, for whoever needs them on this node.

#include "net/timing_wheel.hpp"
#include "shard/state/login_marks.hpp"
#include "shard/state/shared_records.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

struct routing_shared;

/// As this node's feed or replica of shard 0 has them, so other nodes may have
/// newer ones. Works alike on a node that is alone. Thread-safe unless said
/// otherwise.
class record_board {
public:
  using record = shard::shared_record;
  /// @param now  null: it is gone.
  using told = std::function<void(const std::string& key, const record* now)>;

  enum class outcome : std::uint8_t {
    done,           ///< committed, and applied here
    other_revision, ///< nothing was changed
    no_majority,    ///< no answer within `patience`: it may be done later
  };
  struct answer {
    outcome what = outcome::no_majority;
    std::uint64_t revision = 0; ///< that the record has now; 0: there is none
  };
  static constexpr std::chrono::seconds patience{5};

  explicit record_board(routing_shared& of) : of_(of) {}
  record_board(const record_board&) = delete;
  record_board& operator=(const record_board&) = delete;

  std::optional<record> find(std::string_view key) const;
  /// It copies no value. @returns 0 if there is no such record.
  std::uint64_t revision_of(std::string_view key) const;
  /// The highest revision that a record has had since this node has started.
  /// Packed records do not count.
  std::uint64_t last_revision() const;
  /// Those whose keys begin with `prefix`, by key. Only `find` and the methods
  /// that are named so know packed records (`shared_records::is_packed`).
  std::vector<std::pair<std::string, record>>
  all(std::string_view prefix = {}) const;
  /// The next few of `all(prefix)` after a key, which holds the lock briefly.
  std::vector<std::pair<std::string, record>>
  next(std::string_view prefix, std::string_view after) const;
  /// The keys of `all(prefix)` with their revisions. It copies no value.
  std::vector<std::pair<std::string, std::uint64_t>>
  revisions(std::string_view prefix) const;

  /// Has `f` called for each record there is whose key begins with `prefix`,
  /// then for each change, until the node has ended: on the reactor of shard 0,
  /// so it must not wait. May be called before the node starts.
  void watch(std::string prefix, told f);

  /// A copy, which costs a pointer for each block.
  base::packed_map packed() const;
  /// As `next`, from the first key that is not less than `from`.
  std::vector<std::pair<std::string, record>>
  next_packed(std::string_view prefix, std::string_view from) const;
  /// Its functions run on the reactor of shard 0, after the change.
  struct packed_watcher {
    std::function<void(const std::string& key)> changed;
    /// Comparing millions of records is left to the watcher's own thread.
    std::function<void(base::packed_map before)> replaced;
  };
  /// There is one watcher. Call it before the node starts.
  void watch_packed(packed_watcher watcher);

  /// Puts a record, or erases it.
  /// @param expected  its revision, as `find` or `answer` had it; 0: there is
  ///                  none; or `put_record_command::any`.
  /// @param done  called once on the reactor of shard 0; may be empty.
  /// @param holds  as `put_record_command::holds`.
  /// @throws std::length_error  as `shared_records` has limits.
  void put(std::string key, std::optional<std::string> value,
           std::uint64_t expected, std::function<void(answer)> done,
           std::vector<shard::hold_command> holds = {});
  /// Likewise, and waits. Not for a reactor.
  answer put_and_wait(std::string key, std::optional<std::string> value,
                      std::uint64_t expected,
                      std::vector<shard::hold_command> holds = {});

  // ---- for the actor of shard 0, on its reactor -----------------------------

  /// Its state was read from the disk, or came from another node. Before the
  /// reactors run any thread may call it.
  void replace(const shard::shared_records::table& by,
               const base::packed_map& packed);
  void changed(const std::string& key, const record* now);
  void put_applied(std::uint32_t token, answer what);
  /// The reactors have ended, and are about to go.
  void close();

private:
  struct waiting {
    std::chrono::steady_clock::time_point until;
    std::function<void(answer)> done;
  };
  /// Gives those up that have waited for long enough.
  struct timer final : net::timing_wheel::timer {
    explicit timer(record_board& x) : of(x) {}
    void on_timer() override { of.give_up(); }
    record_board& of;
  };
  void give_up();

  routing_shared& of_;
  mutable std::mutex mutex_;
  shard::shared_records::table all_; ///< guarded by mutex_
  shard::login_adder logins_;        ///< guarded by mutex_
  base::packed_map packed_;          ///< guarded by mutex_
  std::uint64_t last_revision_ = 0;  ///< guarded by mutex_
  packed_watcher packed_watcher_;

  // On the reactor of shard 0:
  std::vector<std::pair<std::string, told>> watchers_;
  std::map<std::uint32_t, waiting> waiting_; ///< by token, the oldest first
  std::uint32_t last_token_ = 0;
  timer timer_{*this};
};

} // namespace troupe::actors
