#pragma once
// Adds `auth.users.import_file` to the built-in database; its format is in
// docs/formats/users.md.

#include <string>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

class log_writer;
class start_wait;

/// Adds only the records that have never existed, in small log entries. Several
/// nodes may therefore do it at once, or again after a crash, and none undoes a
/// change. It blocks until a quorum has all of them.
/// @throws std::runtime_error  the file is wrong; nothing of it was added.
void add_import_file(const std::string& file, actors::shared_state& node,
                     log_writer& log, start_wait& progress);

} // namespace troupe::server
