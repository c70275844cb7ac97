#pragma once
// Keeps restored or recovered shards from reusing the numbers of lost changes.

#include <cstdint>

namespace troupe::actors {

class offline_shards;

/// No replica or backup lags by this many messages, epochs or revisions.
inline constexpr std::uint64_t skipped_numbers = std::uint64_t{1} << 32U;

/// Other shards and the clients of the API may know revisions, epochs and
/// stream positions that are lost. They would ignore new changes with these
/// numbers. This skips `skipped_numbers` epochs, which in shard 0 are also the
/// revisions, and records a rollback of the streams. It may be repeated.
/// @param shards  have applied their whole logs.
void begin_new_history(offline_shards& shards);

} // namespace troupe::actors
