#pragma once
// `troupe data` and `troupe restore`: a data directory without a broker.

#include <filesystem>

namespace troupe::cli {

/// Reads all data and names every fault. The databases' own checksums, the
/// entries of each log, each row, and what rows say of each other. @returns an
/// exit code.
int check_data(const std::filesystem::path& directory);

/// Prints the rows of each shard by kind. @returns an exit code.
int show_data(const std::filesystem::path& directory, bool as_json);

/// Makes `directory` a copy of `backup` (of `troupe ctl backup`), if there is
/// no data yet, and checks it. @returns an exit code.
int restore_data(const std::filesystem::path& backup,
                 const std::filesystem::path& directory);

} // namespace troupe::cli
