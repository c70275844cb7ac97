#pragma once
// Tests a disk with a temporary file. Both functions block on the disk.

#include <cstdint>
#include <filesystem>

namespace troupe::storage {

/// Writes one block in `directory`, so that the caller can time the disk while
/// nothing else is written. Errors are ignored.
void write_probe_block(const std::filesystem::path& directory, bool sync);

/// Whether a file of this size can be created in `directory` now. Unlike the
/// free space that the file system reports, this respects quotas.
bool can_allocate(const std::filesystem::path& directory, std::uint64_t bytes);

} // namespace troupe::storage
