#pragma once
// What rules and schemas mean for the alignment of shards.

#include "shard/alignment/mismatch_scan.hpp"

namespace troupe::server {

shard::metadata_readers make_metadata_readers();

} // namespace troupe::server
