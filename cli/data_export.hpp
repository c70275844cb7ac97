#pragma once
// `troupe data export`.

#include "storage/encryption/key_ring.hpp"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>

namespace troupe::cli {

enum class export_subject : std::uint8_t { messages, changes };

/// Prints the stored messages of a stopped broker, or the changes in its audit
/// log, as JSON lines.
/// @param keys  null if no key file is set.
/// @param since_ms  Unix time; earlier ones are skipped.
/// @returns an exit code.
int export_data(const std::filesystem::path& directory,
                const std::shared_ptr<const storage::key_ring>& keys,
                std::optional<std::int64_t> since_ms, export_subject subject);

} // namespace troupe::cli
