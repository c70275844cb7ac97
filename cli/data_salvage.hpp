#pragma once
// `troupe data salvage`: gives up the damaged messages of a stopped broker, for
// when no other copy is whole.

#include "storage/encryption/key_ring.hpp"
#include "storage/readable_rows.hpp"

#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

namespace troupe::cli {

using filter_texts = std::map<std::uint32_t, std::string>; ///< by number

/// Names the rows of a family that have these keys.
std::string describe_loss(std::uint8_t family,
                          const storage::unreadable_keys& keys,
                          const filter_texts& filters = {});

/// Prints the rows that cannot be read. If `accepts_loss`, it replaces the
/// state by one without them. @returns an exit code.
int salvage_data(const std::filesystem::path& directory,
                 const std::shared_ptr<const storage::key_ring>& keys,
                 bool accepts_loss);

} // namespace troupe::cli
