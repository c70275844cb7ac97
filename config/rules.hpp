#pragma once

#include "config/load.hpp"

#include <map>

namespace troupe::config {

/// Where each setting got its value; a key without entry has its default.
using origin_map = std::map<std::string, std::string>;

/// Rules between settings.
///
/// @param problems  holds the problems so far: a setting with a problem of its
///                  own is not held against others. Receives the new ones.
/// @param warnings  receives settings that are allowed and risky.
void check_rules(const settings& s, const origin_map& origins,
                 std::vector<problem>& problems,
                 std::vector<problem>& warnings);

/// On a node of a cluster, lowers each `max_packet_size` that is larger than
/// the cluster can carry.
/// @returns the key of each one, and why its value is not allowed.
std::map<std::string, std::string> lower_packet_sizes(settings& values);

} // namespace troupe::config
