#include "rules/sql/functions/catalog.hpp"

#include <algorithm>
#include <cctype>
#include <numeric>
#include <ranges>
#include <utility>

namespace troupe::rules::sql {

namespace {

bool is_listed(std::string_view word, std::string_view list) {
  return std::ranges::contains(
    list | std::views::split(std::string_view{", "}), word,
    [](auto part) { return std::string_view{part}; });
}

/// Levenshtein's, with `typed` taken in lower case.
std::size_t edit_distance(std::string_view typed, std::string_view known) {
  std::vector<std::size_t> row(known.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const unsigned char letter : typed) {
    auto diagonal = row[0]++;
    for (std::size_t i = 1; i < row.size(); ++i) {
      const auto replacing =
        diagonal + (std::tolower(letter) == known[i - 1] ? 0 : 1);
      diagonal = std::exchange(
        row[i], std::min({replacing, row[i] + 1, row[i - 1] + 1}));
    }
  }
  return row.back();
}

std::string_view nearest_name(std::string_view typed) {
  std::pair<std::size_t, std::string_view> nearest{SIZE_MAX, ""};
  for (const auto& [name, unused] : all_functions())
    if (const bool is_operator = name.size() == 1; !is_operator)
      nearest = std::min(nearest, {edit_distance(typed, name), name});
  return nearest.second;
}

} // namespace

void function::check_choice(std::size_t index, value argument) const {
  if (index >= choices.size() || choices[index].empty())
    return;
  if (!argument.is_text() || !is_listed(argument.as_text(), choices[index]))
    fail("argument " + std::to_string(index + 1)
         + " must be one of these, in single quotes: "
         + std::string{choices[index]});
}

const std::map<std::string_view, const function*>& all_functions() {
  static const auto all = [] {
    std::map<std::string_view, const function*> by_name;
    for (const auto family :
         {array_functions(), bit_functions(), compression_functions(),
          context_functions(), crypto_functions(), encoding_functions(),
          map_functions(), math_functions(), regex_functions(),
          schema_functions(), search_functions(), sparkplug_functions(),
          sprintf_functions(), text_functions(), time_functions(),
          type_functions()})
      for (const auto& each : family)
        by_name[each.name] = &each;
#ifdef TROUPE_WITH_JQ
    for (const auto& each : jq_functions())
      by_name[each.name] = &each;
#endif
    return by_name;
  }();
  return all;
}

const function* find_function(std::string_view name) {
  const auto found = all_functions().find(name);
  return found == all_functions().end() ? nullptr : found->second;
}

std::string why_unknown(std::string_view name) {
  const std::string typed{name.substr(0, 64)};
  if (name == "jq")
    return "this broker was built without jq; use paths and FOREACH, or build "
           "it with TROUPE_JQ=ON";
  return "there is no function " + typed + "; the nearest name is "
         + std::string{nearest_name(typed)};
}

} // namespace troupe::rules::sql
