#pragma once
// The keys of an archive's objects, and the periods that they belong to.

#include "rules/connectors/record.hpp"
#include "rules/sql/text_template.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::rules::connectors {

/// The messages of one shard that an object stands for.
struct object_range {
  std::uint64_t first = 0; ///< sequence
  std::uint64_t last = 0;  ///< sequence
  std::string writer{};    ///< see `writer_lineage`
};

/// A key is `FOLDER/SINK-SHARD-FIRST-LAST-MS[-WRITER].jsonl.gz`. All before
/// FIRST follows from the first message, so a restored cluster can find the
/// objects of the original. Immutable.
class object_names {
public:
  /// Unix time in milliseconds. `end_ms` belongs to the next period.
  struct period {
    std::int64_t start_ms = 0;
    std::int64_t end_ms = 0;
  };

  /// @param folder  the parameter `key`.
  /// @param interval  at most a day.
  /// @throws bad_setting
  object_names(std::string folder, std::string action,
               std::chrono::milliseconds interval);

  /// Periods begin anew at midnight, so none spans two dates.
  period period_of(std::int64_t timestamp_ms) const;
  /// Ends with a slash.
  std::string folder_of(std::int64_t timestamp_ms) const;
  /// The part of a key before FIRST.
  std::string prefix_of(std::string_view sink, std::uint16_t shard,
                        std::int64_t timestamp_ms) const;
  /// @param timestamp_ms  of the first message.
  std::string key_of(std::string_view sink, std::uint16_t shard,
                     std::int64_t timestamp_ms,
                     const object_range& range) const;
  /// The key of an object with only this record.
  std::string key_of(std::string_view sink, const position& at) const;
  /// Reads the rest of a key after its prefix.
  static std::optional<object_range> range_in(std::string_view rest);

private:
  /// @throws bad_setting  the placeholder is unknown.
  std::string text_for(const std::string& placeholder, period when) const;

  sql::text_template folder_;
  std::string action_;
  std::int64_t interval_ms_;
};

} // namespace troupe::rules::connectors
