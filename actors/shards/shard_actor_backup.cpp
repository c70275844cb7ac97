// A shard's part in the backup of a cluster; see `backup_cut`.

#include "actors/shards/shard_actor.hpp"

#include <caf/all.hpp>

namespace troupe::actors {

void shard_actor::pause_proposals(std::chrono::milliseconds limit) {
  if (!ended())
    here().wheel().arm(pause_, here().now() + limit);
}

void shard_actor::resume_proposals() {
  net::timing_wheel::disarm(pause_);
  if (!ended())
    propose();
}

std::optional<shard::log_index> shard_actor::flush_applied() {
  if (ended() || replaced_)
    return std::nullopt;
  if (applied_ != flushed_)
    flush();
  return flushed_;
}

void shard_actor::read_index(const shard::replicated_log::read_done& reply) {
  if (ended())
    reply(std::nullopt);
  else
    log_->read_index(reply);
}

} // namespace troupe::actors
