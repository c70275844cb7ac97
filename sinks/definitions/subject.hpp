#pragma once
// What operators define.

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::sinks {

/// Each may name those before it.
enum class subject : std::uint8_t { connector, action, source, rule };

inline constexpr std::array all_subjects{subject::connector, subject::action,
                                         subject::source, subject::rule};

constexpr std::string_view name_of(subject x) {
  constexpr std::array names{"connector", "action", "source", "rule"};
  return names[static_cast<std::size_t>(x)];
}

} // namespace troupe::sinks
