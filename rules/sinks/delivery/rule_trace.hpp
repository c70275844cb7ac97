#pragma once
// What a rule tells the traces that follow it.

#include <cstddef>
#include <functional>
#include <string_view>

namespace troupe::rules::sinks {

/// One line. What is empty is left out.
struct rule_step {
  std::string_view event;
  std::string_view action;
  std::string_view topic{};
  std::string_view client{};
  std::string_view payload{}; ///< each trace shows as much as it was asked to
  std::string_view cause{};
  std::size_t records = 0;
};

/// Empty: nobody follows the rule.
using rule_trace = std::function<void(const rule_step&)>;

} // namespace troupe::rules::sinks
