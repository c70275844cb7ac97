#pragma once
// Keeps the words of a target out of logs, and away from viewers.

#include "net/drivers/server_error.hpp"
#include "rules/sinks/figures.hpp"

namespace troupe::rules::sinks {

/// Puts `instead` in the place of the part of a reason or an alarm that can
/// quote a record.
inline std::string without_quote(std::string_view text,
                                 std::string_view instead) {
  auto end = text.npos;
  for (const auto mark :
       {send_error_mark, defect_mark, net::drivers::echo_mark})
    if (const auto at = text.find(mark); at != text.npos)
      end = std::min(end, at + mark.size());
  if (end == text.npos)
    return std::string{text};
  return std::string{text.substr(0, end)}.append(instead);
}

} // namespace troupe::rules::sinks
