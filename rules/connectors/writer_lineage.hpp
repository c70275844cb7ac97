#pragma once
// The clusters from which this one descends through restores and recoveries.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::rules::connectors {

/// Each restore or recovery begins a new *writer*. The previous writer may
/// still run, and gives the following sequences to other messages, so the two
/// must not share a cursor in a target. The first writer has the empty ID.
class writer_lineage {
public:
  /// In the cluster metadata. A cluster that was never restored has no record.
  static constexpr std::string_view record_key = "sinks/writers";
  /// Older writers are forgotten, which can repeat a row, but never loses one.
  static constexpr std::size_t ancestors_max = 8;

  writer_lineage() = default;
  /// @throws std::exception  `record` is not a result of `to_record`.
  explicit writer_lineage(std::string_view record);
  std::string to_record() const;

  /// @param last_sequences  by shard, of the data that the writer starts with.
  void begin_writer(std::string id, std::vector<std::uint64_t> last_sequences);

  /// The IDs of the writers that have had a message, with this cluster's last.
  std::span<const std::string> writers_of(std::uint16_t shard,
                                          std::uint64_t sequence) const;

private:
  std::vector<std::string> ids_ = std::vector<std::string>(1);
  /// For each writer but the last, the sequences that its successor began with.
  std::vector<std::vector<std::uint64_t>> inherited_;
};

} // namespace troupe::rules::connectors
