#pragma once
// The keys that `storage.encryption_key_file` and `encryption_key_command`
// name. See docs/formats/encryption.md.

#include "config/sections.hpp"
#include "storage/encryption/key_ring.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

class service_manager;
class start_wait;

/// Whether a key file or a key command is set.
bool has_encryption_keys(const config::settings& settings);

/// Reads the key file, and runs the key command. Returns null without both.
/// Only the active key has to be unwrapped; see `key_ring::unavailable`.
/// @throws storage::unavailable_error  the key store gave no key.
/// @throws std::runtime_error  the file cannot be read, has an error or is in
///         the data directory, or the command cannot work.
std::shared_ptr<const storage::key_ring>
encryption_keys_of(const config::settings& settings);

/// Checks all that needs no key store, so that a reload works without it.
/// @returns the keys, or null if a key command is set.
std::shared_ptr<const storage::key_ring>
check_encryption_keys(const config::settings& settings,
                      std::vector<std::string>& warnings);

/// Repeats `encryption_keys_of` until it has all keys that the data needs, and
/// tells `wait` and `manager` why it has not.
std::shared_ptr<const storage::key_ring>
wait_for_encryption_keys(const config::settings& settings, start_wait& wait,
                         service_manager& manager);

/// Parses the text of the key file, and has its wrapped keys unwrapped. It
/// throws as `encryption_keys_of` does.
storage::key_ring parse_key_file(std::string_view text,
                                 const config::storage& settings);

/// Returns a line with a new key, which is wrapped if a key command is set.
std::string new_key_file_line(storage::cipher_kind cipher,
                              const config::storage& settings);

/// Returns the text of a key file in which the wrapped keys that `keys` has are
/// wrapped anew. Each is verified by unwrapping it.
std::string key_file_rewrapped(std::string_view text,
                               const storage::key_ring& keys,
                               const config::storage& settings);

/// Returns the text of a key file without a key, whether wrapped or not.
std::string key_file_without(std::string_view text, std::string_view id);

} // namespace troupe::server
