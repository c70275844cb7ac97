// A format of payloads that an operator has described.
#pragma once

#include "rules/sql/budget.hpp"

#include <map>

namespace troupe::rules::sql {

/// Of the evaluation that uses a schema.
struct workspace {
  arena& memory;
  budget& limits;
};

/// Values that one call reads or writes.
inline constexpr std::size_t schema_values_max = 500'000;

/// The data is not as its schema says.
class mismatch : public evaluation_failure {
public:
  using evaluation_failure::evaluation_failure;
};

/// Immutable and thread-safe. `message` names a message of Protocol Buffers,
/// and is empty for the other types.
class schema {
public:
  virtual ~schema() = default;

  /// `avro`, `json` or `protobuf`.
  virtual std::string_view type_name() const = 0;
  /// The result borrows from `bytes` and the arena, never from the schema.
  /// @throws mismatch, and what arena and budget throw.
  virtual value decode(std::string_view bytes, std::string_view message,
                       workspace with) const = 0;
  /// @param data  has been weighed.
  /// @throws likewise
  virtual std::string encode(value data, std::string_view message,
                             workspace with) const = 0;
  /// Why these two must not be called with `message`; empty: they may.
  virtual std::string wrong_with(std::string_view message) const;
  /// What an external registry is told; empty unless its type is `avro`.
  virtual std::string_view avro_source() const { return {}; }
};

using schema_ptr = std::shared_ptr<const schema>;

/// The texts of the .proto files that a source may import, by their paths.
using schema_imports = std::map<std::string, std::string>;

/// The bytes of a source, and of each imported file.
inline constexpr std::size_t schema_file_bytes_max = 65'535;

/// How a JSON Schema's patterns are read. `re2` is only for replaying the
/// changes of shadows in an old log.
enum class pattern_syntax : std::uint8_t { re2, ecma };

/// Reads no file and asks no server, whatever `source` refers to.
/// @param type  `avro`, `json` or `protobuf`.
/// @throws std::invalid_argument  with place and remedy.
schema_ptr compile_schema(std::string_view type, std::string_view source,
                          const schema_imports& imports = {},
                          pattern_syntax syntax = pattern_syntax::ecma);

} // namespace troupe::rules::sql
