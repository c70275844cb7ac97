#pragma once
// What a power failure leaves at the end of RocksDB's encrypted logs.

#include <filesystem>

namespace troupe::storage {

class key_ring;

/// Truncates the zeros behind the write-ahead logs and manifests of a closed
/// database, and empties those that end inside their header. RocksDB ignores
/// plain zeros, but these would decrypt to a damaged record. A whole record is
/// never shortened, even if its ciphertext ends with zeros.
/// @throws storage_error
void repair_torn_logs(const std::filesystem::path& database,
                      const key_ring& keys);

} // namespace troupe::storage
