#pragma once
// Queries, answers and totals as parts of the feed's peer messages. The headers
// are heavy, so only the feed's codec includes this one.

#include "actors/queries/queries.capnp.h"
#include "actors/queries/shard_query.hpp"
#include "actors/queries/shard_totals.hpp"
#include "shard/devices/device_wire.hpp"
#include "shard/wire_records.hpp"

namespace troupe::actors {

void write_shard_query(query_wire::Query::Builder to, const shard_query& query);
void write_shard_answer(query_wire::Answer::Builder to,
                        const shard_answer& answer,
                        const shard::time_base& times);
void write_shard_totals(query_wire::Totals::Builder to,
                        const shard_totals& totals);

// These throw what `shard::read_record` expects.
shard_query read_shard_query(query_wire::Query::Reader from,
                             const shard::source& in);
shard_answer read_shard_answer(query_wire::Answer::Reader from,
                               const shard::source& in);
shard_totals read_shard_totals(query_wire::Totals::Reader from,
                               const shard::source& in);

} // namespace troupe::actors
