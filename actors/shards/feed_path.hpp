#pragma once
// The path of a shard in a cluster.

#include "actors/shards/feed_consumer.hpp"
#include "actors/shards/shard_feed.hpp"
#include "actors/shards/shard_path.hpp"

#include <functional>
#include <utility>

namespace troupe::actors {

/// Owns this node's end of the shard's feed, from which the node's clients get
/// all answers, grants and copies. It works with or without a local replica.
class feed_path final : public shard_path {
public:
  /// `shard_feed` describes `owner` and `advance`.
  feed_path(pinned_on<reactor>& owner, shard_access& access,
            proposer& proposals, std::function<void()> advance)
    : access_(access),
      proposer_(proposals),
      consumer_(access, proposals),
      feed_(owner, access, consumer_, std::move(advance)) {}

  shard_feed& feed() noexcept { return feed_; }
  feed_consumer& consumer() noexcept { return consumer_; }

  std::unique_ptr<effect_output> make_output(shard_replica& replica,
                                             applier& entries,
                                             query_runner& queries) override;
  void recovered(shard::log_index applied) override;
  void add_start() override;
  bool receive(command_batch& batch) override;
  bool prepare_proposal(bool is_paused) override;
  bool propose() override;
  bool is_busy() const noexcept override { return consumer_.is_busy(); }
  client_ref owner_of(const std::string& client_id) const override;
  bool is_drained() const noexcept override { return consumer_.is_drained(); }
  void divide(std::span<split_share> to) override;
  void adopt(split_share& share) override;

private:
  shard_access& access_;
  proposer& proposer_;
  feed_consumer consumer_;
  shard_feed feed_;
};

} // namespace troupe::actors
