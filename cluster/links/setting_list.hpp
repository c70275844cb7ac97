#pragma once
// The settings that nodes compare with each other.

#include <string>
#include <string_view>

namespace troupe::cluster::links {

/// Appends the line `name = value` to a list. Neither has a line break.
void add_setting(std::string& list, std::string_view name,
                 std::string_view value);

/// A list that `add_setting` has built, and the node that it is from.
struct node_settings {
  std::string_view node; ///< as messages name it
  std::string_view list;
};

/// Names each setting that differs, with the values of both nodes. A setting
/// that only one list has is ignored, because the versions may differ.
/// @returns an empty text if there is no difference.
std::string describe_differences(const node_settings& first,
                                 const node_settings& second);

} // namespace troupe::cluster::links
