#pragma once
// Compares the checksums of replicas, and describes the result. No I/O.

#include <boost/json/object.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

struct replica_checksum {
  std::string node;
  bool is_readable = true; ///< false: the node could not read its rows
  std::map<std::string, std::uint64_t> families{};
};

/// Shards with the same problem.
struct verification_finding {
  enum class kind : std::uint8_t {
    differs,    ///< `nodes` differ from a majority of the replicas.
    undecided,  ///< `nodes` differ, and no majority agrees.
    incomplete, ///< `nodes` gave no checksum; empty: none was requested.
  };
  kind is = kind::incomplete;
  std::vector<std::string> nodes{};
  std::vector<std::string> families{}; ///< of the rows that differ
  std::vector<std::uint16_t> shards{};

  /// Says what is wrong and what to do.
  std::string text() const;
};

/// Returns nullopt if all replicas took part and are equal. A difference counts
/// even if some are missing. The result names no shard.
/// @param missing  the nodes whose replicas gave no checksum.
std::optional<verification_finding>
compare_replicas(std::span<const replica_checksum> replicas,
                 std::vector<std::string> missing);

/// The result of the last verification, which the cluster metadata stores.
struct verification_report {
  static constexpr std::string_view key = "cluster/verification";
  static constexpr const char* alarm_name = "replicas_differ";

  std::string node{};           ///< the one that compared the checksums
  std::int64_t finished_ms = 0; ///< Unix time
  std::uint32_t shards = 0;
  std::vector<verification_finding> findings{};

  /// An incomplete comparison does not end a difference that `previous` has.
  void add(std::uint16_t shard, verification_finding finding,
           const verification_report& previous);
  std::size_t differing_shards() const;
  /// `equal`, `differs` or `incomplete`.
  std::string_view result() const;
  std::string text() const;

  boost::json::object to_json() const;
  /// Returns nullopt for a text that `to_json` cannot have produced.
  static std::optional<verification_report> parse(std::string_view record);
};

} // namespace troupe::server
