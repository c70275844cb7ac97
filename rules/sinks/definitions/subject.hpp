#pragma once
// What operators define.

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::rules::sinks {

enum class subject : std::uint8_t {
  connector,
  action,
  source,
  rule,
  schema,
  registry, ///< an external one, of schemas
  validation,
};

/// In the order in which they are made: a source begins when its rules are
/// there.
inline constexpr std::array all_subjects{
  subject::schema, subject::registry,   subject::connector, subject::action,
  subject::rule,   subject::validation, subject::source};

constexpr std::string_view name_of(subject x) {
  constexpr std::array names{"connector", "action",   "source",    "rule",
                             "schema",    "registry", "validation"};
  return names[static_cast<std::size_t>(x)];
}

constexpr bool is_of_schema_registry(subject x) {
  return x == subject::schema || x == subject::registry;
}

} // namespace troupe::rules::sinks
