#pragma once
// The rows of one replica at one log index, for a backup.

#include "actors/backup/backup_messages.hpp"
#include "storage/state_store.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::actors {

/// The rows stay readable while the replica changes, and also after it has been
/// deleted. No reactor may call or destroy this object, because both call
/// RocksDB. `measure` and `read` are for one thread, and report failures in the
/// reply.
class captured_rows {
public:
  /// A reply has about this many bytes of rows, or one larger row.
  static constexpr std::size_t part_bytes = std::size_t{512} << 10;

  captured_rows(const storage::state_store& state, std::uint16_t shard);

  /// Takes the rows that the database has now. It runs on the writer's thread.
  void open();
  backup_reply measure();
  /// Frees the families before `family`.
  backup_reply read(std::uint8_t family, const std::string& first_key);

private:
  backup_reply read_part(std::uint8_t family, const std::string& first_key);

  const storage::state_store& state_;
  const std::string prefix_;
  std::vector<std::unique_ptr<storage::row_cursor>> cursors_; ///< by family
  std::atomic<bool> is_open_{false};
  std::vector<std::uint64_t> sizes_; ///< by family; empty before `measure`
};

} // namespace troupe::actors
