#pragma once
// The file of Mosquitto's plugin for dynamic security: dynamic-security.json.

#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

/// Whether a text is such a file.
bool is_dynamic_security(std::string_view text);

/// Adds the clients that are enabled and have a password.
/// @throws std::runtime_error  the file is malformed
void import_dynamic_users(import_draft& into, const import_file& file);

/// Writes out the roles of each client. This broker checks no deliveries, so a
/// subscription needs the right to receive all that it matches.
/// @param listeners  where the rules apply; empty for all
/// @throws std::runtime_error  the file is malformed
void import_dynamic_rules(import_draft& into, const import_file& file,
                          const std::vector<std::string>& listeners);

} // namespace troupe::cli
