#pragma once
// The part of shard 0's state machine that keeps the audit log.

#include "shard/audit/audit_records.hpp"
#include "shard/state/shared_records.hpp"
#include "shard/streams/stream_store.hpp"

namespace troupe::shard {

/// Each chain is a stream in a `stream_store` of its own, so the lists, limits
/// and figures of the users' streams never include it.
class audit_store {
public:
  audit_store(shard_context& context, const shared_records& records);

  struct appended {
    std::vector<std::string> lines{}; ///< with their seals
    /// The caller applies these as part of the same command.
    std::vector<put_record_command> marks{};
  };
  /// Appends the entries that their marks do not cover yet.
  appended append(const std::vector<audit_item>& batch, time_point now);
  /// Applies the record `audit_limits_key` to all chains.
  void apply_limits(time_point now);
  void expire(time_point now);
  time_point next_due() const noexcept { return next_due_; }

  std::vector<audit_chain> chains() const;
  const stream_store& streams() const noexcept { return streams_; }

  void load(stream_row&& row);
  void take_changes(std::uint64_t index, row_writer& to) {
    streams_.take_changes(index, to);
  }
  void evict(std::uint64_t stored) { streams_.evict(stored); }

private:
  std::string record_text(std::string_view key) const;

  shard_context& context_;
  const shared_records& records_;
  stream_store streams_;
  /// The shard asks for it after each entry, and tenants make many chains.
  time_point next_due_ = never;
};

} // namespace troupe::shard
