#pragma once
// The persons who can act through an API key, a login or `troupe ctl`.

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// Each is `user NAME` or `ctl_person`. An empty list means that nobody knows
/// the person, as for a key in a file.
using person_list = std::vector<std::string>;

/// One human can use several accounts of a machine, so they all count as one.
inline constexpr std::string_view ctl_person = "troupe ctl";

inline person_list ctl_persons() {
  return person_list(1, std::string{ctl_person});
}

/// Appends the persons that `to` does not have yet.
inline void add_persons(person_list& to, const person_list& more) {
  for (const auto& one : more)
    if (std::find(to.begin(), to.end(), one) == to.end())
      to.push_back(one);
}

/// Returns a person who is in both lists, or null.
inline const std::string* common_person(const person_list& left,
                                        const person_list& right) {
  const auto found =
    std::find_first_of(left.begin(), left.end(), right.begin(), right.end());
  return found == left.end() ? nullptr : &*found;
}

} // namespace troupe::devices
