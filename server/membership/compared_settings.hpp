#pragma once
// Which settings the nodes of a cluster compare. All others are each node's
// own.

#include "config/sections.hpp"

#include <string>

namespace troupe::server {

// Both return a list in the form of `cluster/links/setting_list.hpp`.

/// A difference in these can lose acknowledged messages, or let two nodes serve
/// one session. Nodes refuse each other for it, and for their `shard_layout`.
std::string settings_that_must_match(const config::settings& from);

/// A difference in these is safe, but a client is then treated differently
/// depending on its node. Nodes log a warning about it. The list includes
/// `contents_that_must_agree`, whose differences raise alarms.
std::string settings_that_should_match(const config::settings& from);

/// Nodes compare only the settings that both of their lists have.
std::string without_settings(std::string list,
                             const std::vector<std::string>& keys);

} // namespace troupe::server
