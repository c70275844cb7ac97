#pragma once
// What operators define.

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::sinks {

enum class subject : std::uint8_t { connector, action, source, rule };

/// In the order in which they are made: a source begins when its rules are
/// there.
inline constexpr std::array all_subjects{subject::connector, subject::action,
                                         subject::rule, subject::source};

constexpr std::string_view name_of(subject x) {
  constexpr std::array names{"connector", "action", "source", "rule"};
  return names[static_cast<std::size_t>(x)];
}

} // namespace troupe::sinks
