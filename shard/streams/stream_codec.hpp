#pragma once
// The keys and values of streams as bytes; see docs/formats/streams.md.

#include "shard/audit/audit_records.hpp"
#include "shard/streams/stream_records.hpp"

namespace troupe::shard {

// ---- keys of the family `applied` -------------------------------------------

/// The kinds of rows within a segment.
enum class segment_part : std::uint8_t {
  messages = 'm',
  by_publisher = 'p',
  by_topic = 't',
};

/// The beginning of each `stream_key` of a shard.
std::string stream_keys(std::uint16_t shard);
/// The key of a `stream_row`.
std::string stream_key(std::uint16_t shard, std::uint64_t stream);
/// The beginning of each `segment_key` of a shard.
std::string segment_keys(std::uint16_t shard);
/// The beginning of all keys of the segment that begins at `first`.
std::string segment_key(std::uint16_t shard, std::uint64_t stream,
                        std::uint64_t first);
/// @param segment  a `segment_key`.
std::string stream_message_key(std::string_view segment,
                               std::uint64_t position);
/// @param term  a topic or a Client Identifier.
std::string stream_index_key(std::string_view segment, segment_part index,
                             std::string_view term, std::uint64_t position);

/// Checks a row whose key begins with `segment_keys`.
/// @throws record_error
void check_segment_row(std::string_view key, std::string_view value);

// ---- values -----------------------------------------------------------------

std::string encode_stream_part(const std::vector<stream_definition>& all);
std::string encode_stream_part(const stream_row& row);
std::string encode_stream_part(const stream_message& message);
std::string encode_stream_part(const stream_read_query& query);
std::string encode_stream_part(const stream_page& page);
std::string encode_stream_part(const stream_usage_query& query);
std::string encode_stream_part(const stream_usages& usages);
std::string encode_stream_part(const stream_floor& floor);
std::string encode_audit_batch(const std::vector<audit_item>& items);
std::string encode_audit_query(const audit_query& query);
std::string encode_audit_answer(const audit_answer& answer);

// These throw `record_error`.
std::vector<stream_definition> decode_stream_list(std::string_view bytes);
stream_row decode_stream_row(std::string_view bytes);
stream_message decode_stream_message(std::string_view bytes);
stream_read_query decode_stream_read_query(std::string_view bytes);
stream_page decode_stream_page(std::string_view bytes);
stream_usage_query decode_stream_usage_query(std::string_view bytes);
stream_usages decode_stream_usages(std::string_view bytes);
stream_floor decode_stream_floor(std::string_view bytes);
std::vector<audit_item> decode_audit_batch(std::string_view bytes);
audit_query decode_audit_query(std::string_view bytes);
audit_answer decode_audit_answer(std::string_view bytes);

} // namespace troupe::shard
