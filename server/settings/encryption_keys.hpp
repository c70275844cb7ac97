#pragma once
// The keys that `storage.encryption_key_file` names.

#include "config/sections.hpp"
#include "storage/encryption/key_ring.hpp"

#include <memory>

namespace troupe::server {

/// Reads the key file. Returns null if the setting is empty.
/// @throws std::runtime_error  the file cannot be read, has an error, or is in
///         the data directory.
std::shared_ptr<const storage::key_ring>
encryption_keys_of(const config::settings& settings);

/// Whether a key file is set, and every user of the machine may read it.
bool is_key_file_public(const config::settings& settings);

} // namespace troupe::server
