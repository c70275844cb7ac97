#pragma once
// The path of a shard on a single node.

#include "actors/shards/proposer.hpp"
#include "actors/shards/session_claims.hpp"
#include "actors/shards/shard_path.hpp"

#include <optional>

namespace troupe::actors {

/// Orders claims in memory, and gives all other commands to the proposer. The
/// shard has one replica for its whole life, so `make_output` is called once,
/// before any other method.
class direct_path final : public shard_path {
public:
  direct_path(shard_access& access, proposer& proposals)
    : access_(access),
      proposer_(proposals) {}

  std::unique_ptr<effect_output> make_output(shard_replica& replica,
                                             applier& entries,
                                             query_runner& queries) override;
  void recovered(shard::log_index applied) override;
  void add_start() override;
  bool receive(command_batch& batch) override;
  bool prepare_proposal(bool /*is_paused*/) override {
    return proposer_.pending() == nullptr;
  }
  bool propose() override { return proposer_.propose(claims_->awaits_wills()); }
  bool is_busy() const noexcept override { return claims_->has_waiting(); }
  client_ref owner_of(const std::string& client_id) const override {
    return claims_->owner_of(client_id);
  }
  bool is_drained() const noexcept override {
    return claims_->is_drained() && !access_.state().is_searching_retained();
  }
  void divide(std::span<split_share> to) override;
  void adopt(split_share& share) override;

private:
  shard_access& access_;
  proposer& proposer_;
  std::optional<session_claims> claims_;
};

} // namespace troupe::actors
