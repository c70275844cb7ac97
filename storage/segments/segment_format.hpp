#pragma once
// The bytes of a segment file (docs/formats/log.md).

#include "storage/log_record.hpp"

#include <optional>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// A record in a segment. It borrows its bytes.
struct placed_record {
  log_record::kind what;
  std::uint16_t shard;
  std::uint64_t number;
  std::string_view bytes;
  std::uint64_t offset; ///< of its header
};

/// Encodes and checks the records of one segment. A checksum depends on a
/// secret salt and on the record's place, so no payload can pass for a record.
class segment_format {
public:
  static constexpr std::size_t header_bytes = 24;

  segment_format(std::uint64_t salt, std::uint64_t segment) noexcept;

  /// The record that precedes the `count` records of one write.
  /// @param zeros  the size with which the file was created.
  log_record group_start(std::uint64_t sequence, std::size_t count,
                         std::uint64_t zeros) const;
  static std::uint64_t zeros_of(const placed_record& start);
  void put_header(std::string& to, const placed_record& x) const;

  /// @param from  begins at `offset` of the file.
  /// @returns nothing if the record is incomplete or damaged.
  std::optional<placed_record> read_record(std::string_view from,
                                           std::uint64_t offset) const;
  /// The records of that group with its start, or none if one is not intact.
  std::vector<placed_record> read_group(std::string_view file,
                                        std::uint64_t offset,
                                        std::uint64_t sequence) const;
  /// Whether a group after `sequence` starts anywhere from `offset` on.
  bool has_later_group(std::string_view file, std::uint64_t offset,
                       std::uint64_t sequence) const;

private:
  std::uint64_t checksum(std::string_view fields, std::string_view bytes,
                         std::uint64_t offset) const noexcept;

  std::uint64_t mark_;
};

} // namespace troupe::storage
