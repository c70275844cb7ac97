#pragma once
// Adds `auth.users.import_file` to the built-in database; its format is in
// docs/formats/users.md.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {
class record_board;
struct shared_state;
class text_table;
} // namespace troupe::actors

namespace troupe::server {

class log_writer;
class start_wait;

inline constexpr std::string_view api_key_records = "api/key/";

/// What the deletion of a user, of ACL rules or of an API key writes: an empty
/// record once an import has begun, so that none adds the name again.
std::optional<std::string> deleted_record(const actors::record_board& records);
/// A new record may replace one that stands for a deleted one.
std::uint64_t expected_revision(const actors::text_table& table,
                                std::string_view name, std::uint64_t revision);

/// Adds only the records that have never existed, in small log entries. Several
/// nodes may therefore do it at once, or again after a crash, and none undoes a
/// change. It blocks until a quorum has all of them.
/// @throws std::runtime_error  the file is wrong; nothing of it was added.
void add_import_file(const std::string& file, actors::shared_state& node,
                     log_writer& log, start_wait& progress);

} // namespace troupe::server
