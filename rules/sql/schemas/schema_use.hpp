// What a call in a statement needs of the schema registry.
#pragma once

#include <optional>
#include <string>

namespace troupe::rules::sql {

class schema;

struct schema_use {
  enum class kind { any_schema, avro_schema, registry };

  kind needs = kind::any_schema;
  std::string name{};
  /// Empty: the call names none. std::nullopt: it computes one.
  std::optional<std::string> message{};

  /// What to tell its author when there is nothing of that name.
  std::string why_missing() const;
  /// Why the call cannot work with `found`; empty: it can.
  std::string wrong_with(const schema& found) const;
};

} // namespace troupe::rules::sql
