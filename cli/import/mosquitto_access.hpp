#pragma once
// Who may connect to each of Mosquitto's listeners, and which ACL applies
// there.

#include "cli/import/mosquitto_listeners.hpp"

#include <vector>

namespace troupe::cli {

/// The files that were named on the command line; each may be null.
struct mosquitto_files {
  const import_file* main = nullptr;
  const import_file* acl = nullptr;
  const import_file* passwords = nullptr;
};

/// This broker has one list of users, which becomes the first password file. A
/// listener that would accept more users than before is closed.
void import_mosquitto_access(import_draft& into, const import_files& from,
                             const mosquitto_conf& conf,
                             const std::vector<named_listener>& listeners,
                             const mosquitto_files& named);

} // namespace troupe::cli
