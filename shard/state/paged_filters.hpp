#pragma once
// Finds who waits for the messages of the filters that have pages. It blocks.

#include "shard/state/expiry_scan.hpp"
#include "shard/state/shard_reader.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::shard {

/// Adds a new holder to `listed_holders`, or removes one that has left.
void list_holder(filter_row& row, const filter_name& name,
                 std::string_view client_id, bool holds);

/// Who waits for the messages of one filter.
struct paged_filter {
  /// Losses are reported for at least so many holders, the slowest ones.
  static constexpr std::size_t named_max = 10'000;

  filter_name name; ///< empty: not known
  std::optional<filter_row> row;
  std::uint64_t done = 0;             ///< nobody needs what is not greater
  std::uint64_t furthest = 0;         ///< somebody is done up to here
  std::size_t count = 0;              ///< holders; a group is one
  std::string client_id;              ///< whose `done` it is
  std::vector<std::uint64_t> holders; ///< of each, ascending
  std::vector<std::pair<std::uint64_t, std::string>> named; ///< some of them
  std::uint64_t rules_done = ~std::uint64_t{0}; ///< of the slowest sink
  std::vector<std::string> members;             ///< the first few holders
  std::optional<group_row> group;
  bool is_found = false;   ///< All holders are known.
  bool needs_hint = false; ///< The rows alone do not lead to them.
  /// Only `done` and `client_id` are current, so no message may be given up.
  bool is_summary = false;

  void add_holder(const std::string& id, std::uint64_t position);
  /// A group finishes its messages in any order, and one that it has not
  /// finished must not keep all later ones on the disk.
  bool is_finished(std::uint64_t sequence) const {
    return group ? group->is_finished(sequence) : sequence <= done;
  }
  bool is_finished(const page_row& page) const {
    return std::ranges::all_of(
      page.entries, [this](const auto& x) { return is_finished(x.sequence); });
  }
  /// How many still had to get a message.
  std::size_t owed(std::uint64_t sequence) const {
    if (group)
      return is_finished(sequence) ? 0 : 1;
    return static_cast<std::size_t>(std::ranges::lower_bound(holders, sequence)
                                    - holders.begin());
  }
  expiry_scan::need need_of(std::uint64_t sequence) const {
    using need = expiry_scan::need;
    if (is_finished(sequence))
      return need::nobody;
    return sequence > rules_done ? need::rule : need::clients;
  }
};

/// A page names its filter. The candidates for its holders are the levels of
/// that name, `filter_row::listed_holders` and the last sweep's hints. None of
/// them is trusted: if they have fewer rows than the filter has holders, all
/// holders of the shard are read.
class paged_filters {
public:
  /// @param may_summarize  allows `paged_filter::is_summary`.
  paged_filters(const shard_reader& in, const clean_wants& what,
                bool may_summarize)
    : in_(in),
      what_(what),
      may_summarize_(may_summarize) {}

  /// Sets `hints` and adds to `scanned_rows` of `into`.
  /// @param pages  was opened earlier, so that no later holder needs them.
  void read(row_source::cursor& pages, clean_finds& into);
  /// A filter that is gone has finished all messages.
  const paged_filter& of(std::uint32_t id) const;

private:
  void open_at_one_moment();
  void read_by_key(std::uint32_t id, paged_filter& filter);
  void find_holders(std::uint32_t id, paged_filter& filter);
  bool summarize(std::uint32_t id, paged_filter& filter, const filter_hint&);
  std::optional<std::uint64_t> position_of(std::string_view client_id,
                                           std::uint32_t id);
  // These two return the number of rows that they have read.
  std::uint64_t scan_filters();
  std::uint64_t scan_holders();
  filter_hints make_hints() const;
  void finish(std::uint32_t id, paged_filter& filter);

  const shard_reader& in_;
  const clean_wants& what_;
  bool may_summarize_;
  std::unique_ptr<row_source::cursor> filter_rows_;
  std::unique_ptr<row_source::cursor> holder_rows_;
  std::unique_ptr<row_source::cursor> group_rows_;
  std::uint64_t numbered_ = 0; ///< filters, since the shard began
  std::unordered_map<std::uint32_t, paged_filter> all_;
};

} // namespace troupe::shard
