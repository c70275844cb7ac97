#pragma once
// The features for installations of EMQX. No header includes this one.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature web_hook_rules{
  "the events and functions of EMQX 4's web hooks", 10};
inline constexpr feature ban_files{"records of the applied files of bans", 10};
inline constexpr feature retained_seeds{
  "copying retained messages from another broker", 12};

} // namespace troupe::base::features
