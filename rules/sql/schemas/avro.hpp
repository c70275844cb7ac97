// Apache Avro 1.11: schemas, and the binary encoding of one datum.
#pragma once

#include "rules/sql/schemas/schema.hpp"

namespace troupe::rules::sql::avro {

enum class kind : std::uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  fixed,
  array,
  map,
  choice, ///< a union
};

struct type;

struct field {
  std::string_view name;
  const type* holds;
  value otherwise; ///< its default; undefined: it has none
};

/// Borrows from its schema. Records may lead back to themselves.
struct type {
  kind is = kind::null;
  std::string_view name{}; ///< `long`, `array`, or the full name
  std::vector<field> fields{};
  /// The branches of a union; the one type in an array or a map.
  std::vector<const type*> inner{};
  std::span<const value> symbols{};
  std::size_t size = 0; ///< of `fixed`
};

// As `compile_schema`, `schema::decode` and `schema::encode`.
schema_ptr compile(std::string_view source);
value read(const type& of, std::string_view bytes, workspace with);
std::string write(const type& of, value data, budget& limits);

} // namespace troupe::rules::sql::avro
