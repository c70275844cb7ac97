#include "shard/state/shard_version.hpp"

#include "base/replayed_features.hpp"
#include "shard/rules.hpp"

#include <algorithm>

namespace troupe::shard {

void shard_version::begin_entry() {
  if (!holds(rule::fields_wait_for_their_version))
    context_.applied.version = context_.options.max_version;
}

void shard_version::on(version_command& x, time_point) {
  context_.applied.version = std::max(context_.applied.version, x.version);
}

void shard_version::on(checksum_command& x, time_point) {
  if (context_.has(base::features::replica_checksums))
    checksum_round_ = x.round;
}

} // namespace troupe::shard
