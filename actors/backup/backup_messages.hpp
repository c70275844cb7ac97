#pragma once
// What the node that makes a backup asks of one replica of a shard.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

/// The values are those of `Step` in backup.capnp.
enum class backup_step : std::uint8_t {
  capture, ///< Keeps the rows as of the replica's applied index.
  confirm, ///< Succeeds if the shard has committed nothing after that index.
  measure, ///< Waits until the rows can be read, and estimates their size.
  read,    ///< Returns the next rows of one family.
  release, ///< Frees the rows. It has no reply.
};

struct backup_request {
  backup_step step = backup_step::capture;
  shard::node_life life = shard::node_life::alone; ///< of the sender
  std::uint64_t id = 0;      ///< A repeated request keeps it.
  std::uint64_t capture = 0; ///< the `id` of the request that kept the rows
  // For `read`. The families are read in ascending order.
  std::uint8_t family = 0;
  std::string first_key{};
};

struct backup_row {
  std::string key;
  std::string value;
};

struct backup_reply {
  shard::node_life life = shard::node_life::alone; ///< of the request
  std::uint64_t id = 0;                            ///< of the request
  /// Empty on success. It continues a sentence that begins with the shard.
  std::string error{};
  /// An estimate of the shard's size on the disk: of all of it for `measure`,
  /// and of the rows up to `next_key` for `read`.
  std::uint64_t bytes = 0;
  std::vector<backup_row> rows{};
  std::string next_key{};        ///< empty: the family has no further row
  std::uint64_t checksum = 0;    ///< see `backup_checksum`
  std::string compressed_rows{}; ///< in place of `rows`, unless it is empty
};

/// Leaves the rows as they are if they are too large or would not shrink.
void compress_rows(backup_reply& reply);
/// Malformed rows are dropped, so that the checksum does not match.
void decompress_rows(backup_reply& reply);

/// The checksum of a reply's `rows` and `next_key`.
std::uint64_t backup_checksum(const backup_reply& reply) noexcept;

std::string encode_backup_request(const backup_request& request);
std::string encode_backup_reply(const backup_reply& reply);
/// @throws shard::record_error  if the message is malformed.
backup_request decode_backup_request(std::span<const std::uint8_t> bytes);
/// @throws shard::record_error  if the message is malformed.
backup_reply decode_backup_reply(std::span<const std::uint8_t> bytes);

} // namespace troupe::actors
