#pragma once
// Which records a database has already: the rule of "exactly once".

#include "rules/connectors/record.hpp"

#include <map>
#include <set>
#include <span>

namespace troupe::rules::connectors {

/// The rows of the cursor table that one batch concerns. Those that it moves
/// are locked, read, advanced and written in its transaction. A writer has
/// these kinds of rows, each under its own name in the column `sink`:
///
/// - The target has all records of a *shard* up to that row.
/// - It has the records of one *slot* of a shard up to that row. A batch that
///   is sent ahead moves these, and holds the shard's row with a shared lock.
/// - It has the records of a slot up to the slot's *bypass*, except those with
///   the `order_key` in the slot's row `passed`. The slot's lock guards both.
/// - The restored or recovered copies of the writer, its *heirs*, have written
///   the writer's messages up to that row. They only read its other rows.
class cursors {
public:
  /// Columns of the table, in the order of `values`.
  static constexpr auto columns = "sink, shard, sequence, item, received_ms";

  /// Those of the shards in `batch`, each before any record.
  cursors(std::string_view sink, std::span<const record> batch);
  /// Those of the shards in some records of a batch, at least one.
  static cursors of_part(std::string_view sink,
                         std::span<const record* const> part);

  /// Takes what the table has.
  /// @param row  `columns`, as text.
  /// @throws failure  `misconfigured`: these are not the numbers of a cursor.
  void load(std::span<const std::string> row);

  /// Compares the loaded cursors with each `record::expected`, once.
  /// @returns whether one is behind. `advance` and `pass` begin with this
  /// comparison, and throw `failure` instead of writing behind a gap.
  bool find_losses();

  /// Moves past `batch`. @returns its records that are not in the database yet.
  std::vector<const record*> advance(std::span<const record> batch);
  /// Moves past one record. @returns whether the target lacks it.
  bool pass(const record& one);

  /// Whether the record is from before a restore, and no loaded row is about
  /// its shard.
  bool lacks_history_of(const record& one) const;

  /// Whether no record of the batch has a position.
  bool empty() const { return own_.shards.by_number.empty(); }

  struct cursor_row {
    std::string_view sink; ///< hexadecimal digits, which need no escaping
    position at;           ///< with the row's column `shard`

    /// `('sink',3,17,0,1700000000123)`
    std::string values() const;
    /// `sink='…' AND shard=3`
    std::string condition() const;
  };
  /// The rows that the batch moves. Whoever locks them in this order does not
  /// deadlock.
  std::vector<cursor_row> moved() const;
  /// Their `cursor_row::values`, with commas.
  std::string values() const;
  /// For a batch that is sent ahead, the row of its shard. It is locked first.
  std::optional<cursor_row> shared() const;

  /// A statement that reads the rows of the slots and bypasses for `load`, once
  /// the others are locked. It is empty if the batch has no position.
  std::string select_slots(const std::string& table) const;
  /// A statement that reads the ancestors' rows for `load`, without locks.
  /// Empty unless the batch has a message from before a restore.
  std::string select_inherited(const std::string& table) const;
  /// The column `sink` of the rows of the ancestors' shards.
  std::vector<std::string> inherited_sinks() const;
  /// The column `sink` of the rows of this cluster's shards.
  const std::string& sink() const { return own_.shards.sink; }
  const std::map<std::uint16_t, position>& by_shard() const {
    return own_.shards.by_number;
  }

private:
  /// Each has the last record written, but with the greatest
  /// `record::latest_ms` so far as its `received_ms`.
  struct rows {
    std::string sink{};
    std::map<std::uint16_t, position> by_number{}; ///< by the column `shard`
  };
  struct writer {
    explicit writer(const std::string& sink);
    bool has_written(const record& one) const;

    rows shards;
    rows slots;
    rows bypasses;
    rows passed;  ///< with an `order_key` as the sequence
    rows heirs{}; ///< has a name only if the batch moves it
  };

  void add_rows_for(std::string_view sink, const record& one);
  /// The cursor that the record moves.
  position& cursor_for(const record& one);
  writer& add_ancestor(std::string_view sink, const std::string& id);

  writer own_;
  bool is_ahead_;
  std::map<std::string, writer> ancestors_;            ///< by ID
  std::map<std::uint16_t, expected_cursor*> expected_; ///< not compared yet
  std::set<std::uint16_t> bypassed_; ///< slots whose bypass the batch moves
  std::set<std::uint16_t> loaded_; ///< shards for which the target has a cursor
};

/// `CREATE TABLE IF NOT EXISTS …`, as PostgreSQL and MySQL take it.
std::string create_cursor_table(const std::string& name);

} // namespace troupe::rules::connectors
