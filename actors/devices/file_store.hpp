#pragma once
// Firmware files: a metadata record each, and parts in all shards.

#include "base/result.hpp"
#include "devices/file_link.hpp"

#include <optional>
#include <string_view>

namespace troupe::actors {

struct shared_state;

/// Finds a complete file that a job of `tenant` may refer to. It reads only the
/// cluster metadata.
std::optional<devices::file_link> find_file_link(const shared_state& node,
                                                 std::string_view name,
                                                 std::string_view tenant);

/// Erases the parts of deleted files and abandoned uploads. It blocks, and the
/// leader of shard 0 calls it once a second.
base::result<void> erase_unused_file_parts(shared_state& node);

} // namespace troupe::actors
