#pragma once
// ACL files of Mosquitto.

#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

#include <string>
#include <vector>

namespace troupe::cli {

/// Listeners for which an ACL file counts, and that put the same in front of
/// topics: there Mosquitto's rules see it, and ours do not.
struct mosquitto_view {
  std::vector<std::string> listeners; ///< "tcp:default"; empty: all
  std::string mount_point;
  bool anonymous = false; ///< clients without a user name may connect
};

/// Whether a text has lines of an ACL file alone.
bool is_mosquitto_acl(std::string_view text);

/// Makes rules that decide as Mosquitto does, but for subscriptions: it lets
/// everybody subscribe, and keeps back the messages.
void import_mosquitto_rules(import_draft& into, const import_file& file,
                            const std::vector<mosquitto_view>& views);

} // namespace troupe::cli
