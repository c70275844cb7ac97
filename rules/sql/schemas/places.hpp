// Saying where a schema is wrong, or where data does not fit one.
#pragma once

#include "rules/sql/schemas/schema.hpp"

namespace troupe::rules::sql {

/// Short and printable.
std::string cited(std::string_view name);

/// The way to a part of the data. Each step lives in the call that takes it, so
/// nothing is allocated until something is wrong.
class data_place {
public:
  data_place() = default;

  /// @param name  of the schema, or `*`: reasons are logged, and quote no data.
  /// @throws evaluation_failure  deeper than `depth_max`.
  data_place field(std::string_view name) const { return {this, name, 0}; }
  /// @param index  from 0.
  data_place item(std::size_t index) const { return {this, {}, index + 1}; }

  std::size_t depth() const noexcept { return depth_; }
  /// `data.cells[2].v`, and `what` behind it.
  std::string say(std::string_view what) const;
  [[noreturn]] void refuse(std::string_view what) const {
    throw mismatch{say(what)};
  }

private:
  data_place(const data_place* outer, std::string_view name,
             std::size_t number);

  const data_place* outer_ = nullptr;
  std::string_view name_;
  std::size_t number_ = 0; ///< from 1, as in SQL; 0: it has a name
  std::size_t depth_ = 0;
};

/// A place in a schema that is written in JSON, as a JSON Pointer.
struct source_place {
  std::string pointer = "#";

  source_place operator/(std::string_view key) const;
  source_place operator/(std::size_t index) const;
  /// @throws std::invalid_argument
  [[noreturn]] void refuse(std::string_view what) const;
  void demand(bool holds, std::string_view otherwise) const {
    if (!holds)
      refuse(otherwise);
  }
};

/// @throws std::invalid_argument
value parse_source(std::string_view source, arena& memory);

} // namespace troupe::rules::sql
