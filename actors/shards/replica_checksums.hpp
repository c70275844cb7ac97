#pragma once
// Calculates and keeps the checksums of this node's replicas.

#include "shard/state/checksum_scan.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace troupe::actors {

class node_storage;

/// The rows are read in short steps on the thread that also reads snapshots.
/// Results are kept in memory only. Thread-safe.
class replica_checksums {
public:
  /// A shard forgets older rounds, and abandons them if they are unfinished.
  static constexpr std::size_t rounds_max = 4;

  struct result {
    std::uint64_t round = 0; ///< of the `checksum_command`
    std::uint64_t index = 0; ///< of the entry with that command
    bool is_complete = false;
    shard::family_checksums families{};
    std::string error{}; ///< why the rows could not be read
  };

  explicit replica_checksums(node_storage& disk) : disk_(disk) {}

  /// To be called right after the shard has flushed its rows up to `index`.
  void begin(std::uint16_t shard, std::uint64_t round, std::uint64_t index);
  /// Returns nullopt if this node has not applied that command: it has no
  /// replica, lags behind, or has skipped the entry with a snapshot.
  std::optional<result> find(std::uint16_t shard, std::uint64_t round);

private:
  void continue_later(std::uint16_t shard, std::uint64_t round,
                      std::shared_ptr<shard::checksum_scan> scan);
  void finish(std::uint16_t shard, std::uint64_t round,
              const shard::family_checksums& families, std::string error);
  /// `mutex_` is held.
  result* locate(std::uint16_t shard, std::uint64_t round);

  node_storage& disk_;
  std::mutex mutex_;
  std::map<std::uint16_t, std::deque<result>> results_; ///< oldest first
};

} // namespace troupe::actors
