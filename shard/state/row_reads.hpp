#pragma once
// Questions of a shard to its disk, and the answers.

#include "shard/state/discards.hpp"
#include "shard/state/rows.hpp"
#include "shard/state/timer_window.hpp"
#include "shard/time_base.hpp"
#include "storage/state_store.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::shard {

/// The filters that one session holds in a shard.
struct holder_rows {
  struct one {
    std::uint32_t filter = 0;
    holder_row row;
    std::uint32_t counted_in = 0; ///< see `holder_table::count_cursor`
    bool dirty = false;
    bool gone = false; ///< while it is dirty
  };
  std::uint64_t cursor = 0; ///< done up to here
  bool cursor_dirty = false;
  std::vector<one> all; ///< by number of the filter
  /// Up to where the session is done with messages that it gets by `x`.
  std::uint64_t done(const one& x) const noexcept {
    return x.row.start > cursor ? x.row.start : cursor;
  }
};

/// One page of a search for retained messages.
struct retained_search {
  std::string filter;
  std::string after;      ///< key; empty: from the start
  std::size_t limit = 0;  ///< of matches
  std::size_t budget = 0; ///< of rows that are examined
  std::string until{};    ///< the last key to examine; empty: no limit
};
/// A step of `retained_searches`. The log does not wait for it.
struct retained_wants {
  std::vector<retained_search> searches;
};
struct retained_finds {
  struct page {
    std::vector<std::pair<std::string, retained_row>> rows; ///< by key
    std::string next;           ///< key to go on behind; empty: nothing is left
    bool is_unreadable = false; ///< Damage keeps the search from going on.
  };
  std::vector<page> pages; ///< one for each search
};

/// Rows that must be in memory before commands are applied.
struct row_wants {
  static constexpr std::size_t owned_at_once = 512;

  std::uint64_t token = 0;           ///< of the asking session
  std::vector<std::string> sessions; ///< Client Identifiers
  std::vector<std::string> holders;  ///< Client Identifiers
  std::vector<std::string> filters;  ///< without a Share Name
  std::vector<std::string> retained; ///< `retained_key`s
  /// The `retained_key` of each read of one topic, equal ones too. These rows
  /// do not stay in memory.
  std::vector<std::string> retained_reads;
  std::optional<timer_key> timers;  ///< those behind it
  std::optional<std::string> owned; ///< `owner_key`s behind it
  std::vector<timer_key> delayed{}; ///< single `$delayed` messages
  /// Limits `owned` to the keys with this node or with none; 0: all keys.
  std::uint16_t owned_node = 0;
  std::vector<std::string> device_keys{}; ///< of devices/row_keys.hpp
  timer_kinds kinds{};                    ///< of `timers`

  bool empty() const noexcept {
    return sessions.empty() && holders.empty() && filters.empty()
           && retained.empty() && retained_reads.empty() && !timers && !owned
           && delayed.empty() && device_keys.empty();
  }
};
struct row_finds {
  template <class Row>
  using rows = std::vector<std::pair<std::string, std::optional<Row>>>;
  std::uint64_t token = 0;
  rows<session_row> sessions;
  rows<holder_rows> holders;
  rows<filter_row> filters;
  rows<retained_row> retained;
  rows<retained_row> retained_reads; ///< A damaged one has no message.
  std::optional<timer_key> timers_after;
  std::vector<timer_row> timers;
  bool more_timers = false;
  std::optional<std::string> owned_after;
  std::vector<std::string> owned;
  bool more_owned = false;
  std::vector<timer_row> delayed{}; ///< without a message: there is no row
  std::uint16_t owned_node = 0;     ///< as it was asked for
  rows<std::string> device_values{};
  /// As they were asked for. The last of `timers` may have another kind, and
  /// then only says how far the read has come.
  timer_kinds kinds{};
};

/// Messages of some filters.
struct backlog_wants {
  /// The usual `most_bytes`, whatever the size of the messages is.
  static constexpr std::size_t page_bytes = std::size_t{512} << 10;
  struct range {
    std::uint32_t filter = 0;
    std::uint64_t after = 0; ///< sequence
  };
  std::uint64_t token = 0; ///< of the asking session
  std::vector<range> filters;
  std::uint64_t up_to = 0;
  std::size_t limit = 0;
  std::vector<std::uint64_t> only; ///< if not empty: just these, ascending
  /// Of memory: no message is added to as much; 0: no limit.
  std::size_t most_bytes = 0;
};
struct backlog_finds {
  struct one {
    std::uint64_t sequence = 0;
    message_ptr message;
    std::vector<std::uint32_t> filters; ///< of those that were asked for
  };
  std::uint64_t token = 0;
  std::vector<one> messages; ///< ascending
  bool more = false;         ///< behind `up_to`
  std::uint64_t up_to = 0; ///< if there are more: all up to here are looked at
};

/// What a sweep has found of a filter by reading all rows; see `paged_filters`.
struct filter_hint {
  filter_name name;
  std::vector<std::string> holders; ///< of a summary: only the first few
  std::string slowest;
  std::uint64_t done = 0; ///< the position of `slowest`
  std::uint64_t furthest = 0;
  bool is_summary = false;
};
using filter_hints = std::map<std::uint32_t, filter_hint>; ///< by number

/// Pages that every holder is done with.
struct clean_wants {
  struct range {
    std::uint32_t filter = 0;
    std::uint64_t up_to = 0;
  };
  std::vector<range> filters;
  /// Also all other pages and messages without use.
  bool sweep = false;
  /// Whether the sweep deletes a message row that a group has finished out of
  /// order. Older programs report that as damage.
  bool follows_groups = false;
  // With it, messages that are given up, by whole pages:
  std::optional<time_point> oldest{}; ///< those received before
  std::uint64_t most_bytes = 0; ///< of a filter, the oldest first; 0: no limit
  /// Only what is up to a filter's floor is given up. What should be told, as
  /// all replicas have to give up the same.
  bool in_cluster = false;
  /// With it also: for whom how much is kept, of a thousand filters instead of
  /// ten, and whose sessions those are. The number of shards, by which these
  /// are found; 0: that is not wanted.
  std::size_t owners_in = 0;
  /// The tenants whose part of the kept messages a sweep finds, each with 0.
  tenant_counts tenants{};
  std::vector<owed_messages> owed{}; ///< to be counted before their pages go
  /// The sweep removes the messages that have expired by this time.
  std::optional<time_point> expired_by{};
  /// `clean_finds::expiry_places` of the last sweep.
  std::map<std::uint32_t, std::uint64_t> expiry_places{};
  filter_hints hints{}; ///< of the last sweep
};
struct clean_finds {
  /// The messages that one holder of a filter keeps from being cleaned away.
  struct pin {
    std::uint32_t filter = 0;
    std::string client_id; ///< furthest behind; empty: a group
    // Of many pages an estimate. Of topics, payloads and properties:
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    /// Of these, what none of the holders is done with.
    std::uint64_t common_bytes = 0;
    bool alone = true;   ///< nobody else holds the filter
    std::string user;    ///< `qualified_name`, if `owners_in` and known
    std::string group{}; ///< `$share/NAME/FILTER`
    /// The first few durable members of a group, after its `declared_holder`.
    std::vector<std::string> members{};
  };
  struct page {
    std::uint32_t filter = 0;
    std::uint64_t last = 0; ///< sequence
  };
  /// What remains of the page with the key `last`. It is never empty.
  struct pruned_page {
    std::uint32_t filter = 0;
    std::uint64_t last = 0;
    page_row rest;
  };
  std::vector<page> pages;
  std::vector<pruned_page> pruned{};   ///< `pages` may then delete them
  std::vector<std::uint64_t> messages; ///< rows of `message`
  std::size_t count = 0;               ///< of messages in `pages`
  std::size_t bytes = 0; ///< of these: topics, payloads and properties
  // Deliveries that will not be made since their pages go:
  std::size_t too_old = 0;
  std::size_t too_many = 0;
  /// With `clean_wants::in_cluster`: up to where a filter has too much.
  struct excess {
    std::uint32_t filter = 0;
    filter_name name;
    std::uint64_t up_to = 0;
    std::size_t too_old = 0; ///< deliveries, as above
    std::size_t too_many = 0;
  };
  std::vector<excess> excesses;
  bool swept = false;
  std::vector<pin> pins;        ///< of a sweep: the greatest, in that order
  std::uint64_t kept_bytes = 0; ///< likewise: of all that is kept, each once
  tenant_counts tenant_bytes{}; ///< the parts of `kept_bytes`, without zeros
  /// For `clean_wants::owed`, and for the messages that the limits remove.
  std::vector<discard> discards{};
  /// The removed messages that had expired, by filter and ascending.
  std::map<std::uint32_t, std::vector<std::uint64_t>> expired{};
  /// Where the search for them continues in long backlogs, by filter.
  std::map<std::uint32_t, std::uint64_t> expiry_places{};
  bool has_expiring = false; ///< The sweep has seen a Message Expiry Interval.
  filter_hints hints{};
  std::uint64_t scanned_rows = 0; ///< of filters and holders, not by key
};

using disk_wants =
  std::variant<row_wants, backlog_wants, clean_wants, retained_wants>;
using disk_finds =
  std::variant<row_finds, backlog_finds, clean_finds, retained_finds>;

/// The rows of the state database, for threads that may wait for the disk.
class row_source {
public:
  using cursor = storage::row_cursor;
  using batch_reader = storage::state_store::batch_reader;
  virtual ~row_source() = default;
  virtual std::optional<std::string> get(row_family family,
                                         const std::string& key) const = 0;
  /// Rows of one family whose keys begin with `prefix`, as of one moment.
  virtual std::unique_ptr<cursor> open(row_family family,
                                       const std::string& prefix) const = 0;
  /// Like `open`; see `storage::state_store::open_uncached`.
  virtual std::unique_ptr<cursor>
  open_uncached(row_family family, const std::string& prefix) const {
    return open(family, prefix);
  }
  /// Like `open`, but the cursor may end at the key `end` instead of skipping
  /// the deleted rows behind it. The caller checks the keys all the same.
  virtual std::unique_ptr<cursor> open_until(row_family family,
                                             const std::string& prefix,
                                             const std::string& /*end*/) const {
    return open(family, prefix);
  }
  /// Like `open_until`, for keys of one shard from `from` on. The cursor may
  /// pause among deleted rows.
  virtual std::unique_ptr<cursor> open_stepwise(row_family family,
                                                const std::string& from,
                                                const std::string& end) const {
    return open_until(family, from.substr(0, sizeof(std::uint16_t)), end);
  }
  /// See `storage::state_store::get_many`.
  virtual void get_many(row_family family, std::span<const std::string> keys,
                        const batch_reader& read) const;
  /// Reads the rows of family `holder` with each of these `holder_prefix`es.
  virtual void scan_holders(std::span<const std::string> prefixes,
                            const batch_reader& read) const;
  /// What the rows from key `from` up to `to` take, roughly.
  virtual std::uint64_t estimated_bytes(row_family family,
                                        const std::string& from,
                                        const std::string& to) const = 0;
};

/// Those of a state store, which outlives it.
class stored_rows final : public row_source {
public:
  explicit stored_rows(const storage::state_store& in) : in_(in) {}
  std::optional<std::string> get(row_family family,
                                 const std::string& key) const override {
    return in_.get(static_cast<std::uint8_t>(family), key);
  }
  std::unique_ptr<cursor> open(row_family family,
                               const std::string& prefix) const override {
    return in_.open(static_cast<std::uint8_t>(family), prefix);
  }
  std::unique_ptr<cursor>
  open_uncached(row_family family, const std::string& prefix) const override {
    return in_.open_uncached(static_cast<std::uint8_t>(family), prefix);
  }
  std::unique_ptr<cursor> open_until(row_family family, const std::string&,
                                     const std::string& end) const override {
    return in_.open_until(static_cast<std::uint8_t>(family), end);
  }
  std::unique_ptr<cursor> open_stepwise(row_family family, const std::string&,
                                        const std::string& end) const override {
    return in_.open_stepwise(static_cast<std::uint8_t>(family), end);
  }
  void get_many(row_family family, std::span<const std::string> keys,
                const batch_reader& read) const override {
    in_.get_many(static_cast<std::uint8_t>(family), keys, read);
  }
  void scan_holders(std::span<const std::string> prefixes,
                    const batch_reader& read) const override {
    in_.scan_groups(static_cast<std::uint8_t>(row_family::holder), prefixes,
                    read);
  }
  std::uint64_t estimated_bytes(row_family family, const std::string& from,
                                const std::string& to) const override {
    return in_.estimated_bytes(static_cast<std::uint8_t>(family), from, to);
  }

private:
  const storage::state_store& in_;
};

/// Runs independent parts of a read, on any threads, and waits for them.
using part_runner =
  std::function<void(std::span<const std::function<void()>> parts)>;

/// Answers what `shard` asks. Blocks on the disk.
/// @param run_parts  empty: the calling thread reads everything.
/// @throws record_error, and what `from` throws
disk_finds find(const row_source& from, std::uint16_t shard,
                const time_base& times, const disk_wants& what,
                const part_runner& run_parts = {});

} // namespace troupe::shard
