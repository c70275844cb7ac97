#pragma once
// `troupe encryption`: key files, and the conversion of a data directory.
// Each function returns an exit code.

#include "config/sections.hpp"
#include "storage/encryption/key_ring.hpp"

#include <exception>
#include <memory>
#include <string>

namespace troupe::cli {

/// Prints why `server::encryption_keys_of` has failed.
int report_key_failure(const std::exception& failure);

/// Adds a new active key to the key file, which is created if it is missing.
int create_encryption_key(const config::storage& settings,
                          const std::string& cipher);

/// Prints which keys the data directory and its named backups use. The broker
/// may be running.
/// @param keys  null if no key file is set.
int show_encryption(const config::settings& settings,
                    const storage::key_ring* keys, bool as_json);

/// Encrypts all data of a stopped broker with the active key, or decrypts it.
int convert_encryption(const config::settings& settings,
                       const std::shared_ptr<const storage::key_ring>& keys,
                       bool decrypts);

/// Has the key store wrap the file's wrapped keys anew. No data is rewritten,
/// and the broker may be running.
int rewrap_encryption_keys(const config::storage& settings);

/// Removes a key that neither the data directory nor a named backup uses.
int remove_encryption_key(const config::settings& settings,
                          const storage::key_ring* keys, const std::string& id);

} // namespace troupe::cli
