#pragma once
// The steps of a split in the log of the only shard (ADR 69).

#include "shard/state/shard_outbox.hpp"
#include "shard/state/shared_records.hpp"

namespace troupe::shard {

class stream_store;

/// Owns the `split_record`, and `shard_context::split`.
class split_progress {
public:
  split_progress(shard_context& context, shared_records& records,
                 const shard_outbox& outbox)
    : context_(context),
      records_(records),
      outbox_(outbox) {}

  /// Begins the split, or notes that the entry's node is ready.
  void on(const put_record_command& x);
  /// A single node has started, and has to become ready again.
  void restart();
  /// Whether nothing that was addressed to the only shard can follow.
  bool is_cut_due() const;
  /// `store` must follow.
  void cut(const stream_store& streams);
  /// Writes the record, and tells the nodes.
  void store();
  /// Whether the cut is made, and this shard still has the rows of all.
  bool awaits_division() const noexcept {
    return context_.split
           && context_.applied.sequence < context_.split->sequence;
  }

  /// Call after `applied` is loaded. @throws record_error
  void load(std::string_view record);
  /// Gives the options of the former only shard the new layout.
  void take_layout();

private:
  bool begin(const put_record_command& x);

  shard_context& context_;
  shared_records& records_;
  const shard_outbox& outbox_;
};

} // namespace troupe::shard
