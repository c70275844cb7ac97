#pragma once
// Which records a database has already: the rule of "exactly once".

#include "rules/connectors/record.hpp"

#include <map>
#include <set>
#include <span>

namespace troupe::rules::connectors {

/// The rows of the cursor table that one batch concerns, one for each shard.
/// They are locked, read, advanced and written in the batch's transaction.
/// A restored cluster has rows of its own, and only reads its ancestors' rows.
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

  /// Whether no record of the batch has a position.
  bool empty() const { return by_shard_.empty(); }
  /// `('sink',3,17,0,1700000000123),…`, by ascending shard: whoever locks them
  /// in this order does not deadlock.
  std::string values() const;
  /// `sink='…' AND shard=3` for each row.
  std::vector<std::string> conditions() const;
  /// A statement that reads the ancestors' rows for `load`, without locks.
  /// Empty unless the batch has a message from before a restore.
  std::string select_inherited(const std::string& table) const;

  /// The column `sink` of the ancestors' rows that the batch needs.
  std::vector<std::string> inherited_sinks() const;
  /// The column `sink` of this cluster's rows.
  const std::string& sink() const { return sink_; }
  const std::map<std::uint16_t, position>& by_shard() const {
    return by_shard_;
  }

private:
  struct ancestor {
    std::string sink{};
    std::map<std::uint16_t, position> by_shard{};
  };

  void add_rows_for(std::string_view sink, const record& one);
  bool admit(const record& one);
  bool is_written_by_ancestor(const record& one) const;

  std::string sink_; ///< hexadecimal digits, which need no escaping
  /// The last record written, but with the greatest `record::latest_ms` so far
  /// as its `received_ms`.
  std::map<std::uint16_t, position> by_shard_;
  std::map<std::string, ancestor> ancestors_; ///< by the ID of the writer
  std::map<std::uint16_t, expected_cursor*> expected_; ///< not compared yet
  std::set<std::uint16_t> loaded_; ///< shards for which the target has a cursor
};

/// `CREATE TABLE IF NOT EXISTS …`, as PostgreSQL and MySQL take it.
std::string create_cursor_table(const std::string& name);

} // namespace troupe::rules::connectors
