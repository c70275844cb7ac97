#pragma once
// `troupe data` and `troupe restore`: a data directory without a broker.

#include <filesystem>

namespace troupe::cli {

/// Checks a data directory or a backup, and prints every problem: checksums,
/// the entries of each log, each row, the references between rows, and the
/// outboxes of the shards. @returns an exit code.
int check_data(const std::filesystem::path& directory);

/// Prints the rows of each shard by kind. @returns an exit code.
int show_data(const std::filesystem::path& directory, bool as_json);

/// Makes a single node's data directory from a backup of `troupe ctl backup`,
/// and checks it. The directory must have no data. @returns an exit code.
int restore_data(const std::filesystem::path& backup,
                 const std::filesystem::path& directory);

} // namespace troupe::cli
