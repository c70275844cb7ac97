#pragma once
// Records in the form in which Kafka stores them: version 2 of its batches.

#include "rules/connectors/record.hpp"

namespace troupe::rules::connectors::kafka {

/// The numbers are Kafka's.
enum class compression : std::uint8_t { none, gzip, snappy, lz4, zstd };

struct producer_id {
  std::int64_t number = -1;
  std::int16_t epoch = -1;
};

struct batch_options {
  std::string_view sink; ///< for the header `troupe-id`
  compression codec = compression::none;
  producer_id writer{};
  std::int32_t first_sequence = 0;
  bool is_transactional = false;
  std::size_t bytes_max = 0; ///< before compression
};

struct record_batch {
  std::string bytes{};
  std::size_t records = 0;
  std::size_t plain_size = 0; ///< before compression
};

/// Encodes as many of the first records as fit, and at least one.
/// @param records  rendered by a `kafka_action`.
record_batch encode_batch(std::span<const record* const> records,
                          const batch_options& options);

} // namespace troupe::rules::connectors::kafka
