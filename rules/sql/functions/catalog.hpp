// The functions that a statement can call.
#pragma once

#include "rules/sql/budget.hpp"

#include <array>

namespace troupe::rules::sql {

class call;
struct expression;
struct schema_use;

inline constexpr std::size_t any_arity = SIZE_MAX;

struct function {
  std::string_view name;
  std::size_t arity_min;
  std::size_t arity_max;
  value (*run)(const call&);
  /// For each argument that is one of a few words: these, separated by ", ".
  std::array<std::string_view, 6> choices{};
  /// Checks constant arguments when the statement is parsed.
  /// @returns whether it has compiled one, which is costly.
  /// @throws evaluation_failure
  bool (*prepare)(expression& site) = nullptr;

  /// @throws evaluation_failure  if `argument` is none of its choices.
  void check_choice(std::size_t index, value argument) const;
};

using function_family = std::span<const function>;

function_family array_functions();
function_family bit_functions();
function_family compression_functions();
function_family context_functions();
function_family crypto_functions();
function_family encoding_functions();
function_family jq_functions();
function_family map_functions();
function_family math_functions();
function_family regex_functions();
function_family schema_functions();
function_family search_functions();
function_family sparkplug_functions();
function_family sprintf_functions();
function_family text_functions();
function_family time_functions();
function_family type_functions();

/// With the operators `+ - * /`.
const std::map<std::string_view, const function*>& all_functions();

/// nullptr if there is none.
const function* find_function(std::string_view name);

/// Adds the schemas and registries that a call names.
/// @returns false if it computes such a name.
bool add_schema_uses(const expression& site, std::vector<schema_use>& to);

/// What to tell the author of a call that `find_function` does not find.
std::string why_unknown(std::string_view name);

} // namespace troupe::rules::sql
