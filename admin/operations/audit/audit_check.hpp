#pragma once
// Decides whether one chain of the audit log is unchanged.

#include "shard/audit/audit_records.hpp"
#include "shard/streams/stream_records.hpp"

#include <optional>
#include <set>

namespace troupe::admin {

class audit_check {
public:
  /// @param anchors  hashes, from which it removes those that the chain has.
  audit_check(const shard::audit_chain& chain, std::set<std::string>& anchors);

  /// The next page to read; nullopt at the end, and after a problem.
  std::optional<shard::stream_read_query> next_query() const;
  void add(const shard::stream_page& page);

  /// Empty if the chain is intact so far.
  const std::string& problem() const noexcept { return problem_; }
  std::uint64_t entries() const noexcept { return entries_; }

private:
  void add_line(std::string_view line);

  const shard::audit_chain& chain_;
  std::set<std::string>& anchors_;
  std::uint64_t position_;
  // Of the entry before the next one. Both are unknown if retention has removed
  // it during the check.
  std::optional<std::uint64_t> sequence_;
  std::string hash_;
  std::uint64_t entries_ = 0;
  std::string problem_;
};

} // namespace troupe::admin
