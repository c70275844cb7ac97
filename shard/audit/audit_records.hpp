#pragma once
// The audit log as values (ADR 59). audit_format.hpp explains ranks, summaries
// and marks.

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::shard {

/// An entry on its way to shard 0.
struct audit_item {
  std::string writer{};        ///< names its `audit_mark`
  std::uint64_t number = 0;    ///< ascends within the writer, and is not 0
  bool is_from_record = false; ///< else it is new, or from a node's file
  std::string sort{};          ///< chooses the chain, together with the tenant
  std::string tenant{};
  std::int64_t at_ms = 0;
  std::string summary{};
  std::string devices{}; ///< each name ends with `audit_separator`
  std::string line{};    ///< a JSON object with at least one member

  /// No less than its part of an encoded batch.
  std::size_t bytes() const noexcept {
    return 128 + writer.size() + sort.size() + tenant.size() + summary.size()
           + devices.size() + line.size();
  }
};

/// An empty member matches every entry.
struct audit_filter {
  std::string kinds{}; ///< each name ends with `audit_separator`
  std::string who{};   ///< a substring
  std::string path{};  ///< a substring
  std::string from{};
  std::string method{};
  std::string node{};
  std::string status{};
  std::string device{};
  std::string tenant{};
  std::string after{};  ///< a rank, which is excluded
  std::string before{}; ///< a rank, which is excluded
};

struct audit_match {
  std::string rank{};
  std::string line{};
};

struct audit_chain {
  std::uint64_t stream = 0; ///< for a `stream_read_query`
  std::string sort{};
  std::string tenant{};
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  std::uint64_t max_bytes = 0;
  std::int64_t oldest_ms = 0;
  std::uint64_t floor = 0;    ///< as in `stream_row`
  std::uint64_t last = 0;     ///< as in `stream_row`
  std::uint64_t sequence = 0; ///< of the last entry
  std::string hash{};         ///< of the last entry
};

struct audit_answer {
  /// The newest first. There are fewer than asked for if they are large.
  std::vector<audit_match> matches{};
  /// It is exact up to `count_max` and up to `skip` + `limit`. A number above
  /// both says only that there are more matches than that.
  std::uint64_t count = 0;
  std::vector<audit_chain> chains{};
};
struct audit_query {
  using answer = audit_answer;
  audit_filter filter{};
  std::uint64_t skip = 0;
  std::uint64_t limit = 0; ///< 0: the answer has the chains instead
  std::uint64_t count_max = 0;
};

} // namespace troupe::shard
