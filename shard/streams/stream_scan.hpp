#pragma once
// Reads a page of a stream, either from memory or from the disk.

#include "shard/streams/stream_records.hpp"

#include <optional>

namespace troupe::shard {

class row_source;
struct stream_state;

/// @param stream  null if the shard has no such stream.
/// @returns nullopt if the next messages are only on the disk.
std::optional<stream_page> read_resident_stream(const stream_state* stream,
                                                const stream_read_query& query);

/// Reads the rows of one moment, so retention cannot remove messages unnoticed.
/// It blocks on the disk.
/// @param floor  the one in memory, which may be ahead of the disk.
/// @throws record_error, and what `rows` throws
stream_page read_stored_stream(const row_source& rows, std::uint16_t shard,
                               const stream_read_query& query,
                               std::uint64_t floor);

} // namespace troupe::shard
