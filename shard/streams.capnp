# Streams: their record in the cluster metadata, their rows, and the queries
# that read them. streams/stream_records.hpp explains the fields.
#
# Stored for years and read by newer programs: fields are only added, at the
# end, with a default that means what records without them meant. All of this
# needs cluster version 9.

@0xf9bf07840744d150;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::shard::stream_wire");

struct Definition {
  id @0 :UInt64;       # not 0
  name @1 :Data;
  tenant @2 :Data;     # empty: the head office
  filter @3 :Data;     # with the tenant's prefix
  retention @4 :Int64; # milliseconds
  maxBytes @5 :UInt64; # in each shard
}

struct Definitions {
  # The value of the metadata record `streams`.
  all @0 :List(Definition);
}

struct Segment {
  first @0 :UInt64; # positions
  last @1 :UInt64;
  messages @2 :UInt64;
  bytes @3 :UInt64;
  # Only in the audit log, the range of the entries' own times:
  oldest @4 :Int64;
  newest @5 :Int64;
}

struct Stream {
  # The row of a stream in one shard.
  definition @0 :Definition;
  floor @1 :UInt64;           # the last position that retention has removed
  last @2 :UInt64;            # the last position that was given out
  segments @3 :List(Segment); # ascending
  # Only in the audit log, of the last entry:
  sequence @4 :UInt64;
  hash @5 :Data;
}

struct Message {
  position @0 :UInt64; # microseconds since 1970 of the shard's time
  topic @1 :Data;
  payload @2 :Data;
  properties @3 :Data; # as in `Message` of common.capnp
  publisher @4 :Data;  # Client Identifier; empty: not known
  qos @5 :UInt8;
}

struct ReadQuery {
  stream @0 :UInt64;
  filter @1 :Data;
  publisher @2 :Data;
  upTo @3 :UInt64;
  after @4 :UInt64;
  limit @5 :UInt32;
  maxBytes @6 :UInt32; # from cluster version 10; 0: the shard's own limit
  onlyTopics @7 :Bool; # from cluster version 10
}

struct Page {
  exists @0 :Bool;
  atEnd @1 :Bool;
  floor @2 :UInt64;
  last @3 :UInt64;
  examined @4 :UInt64;
  examinedBytes @5 :UInt64;
  messages @6 :List(Message);
}

struct UsageQuery {
  streams @0 :List(UInt64); # ascending; empty: all
  withSegments @1 :Bool;    # from cluster version 12
}

struct Usage {
  stream @0 :UInt64;
  total @1 :Segment;
  segments @2 :List(Segment); # only `withSegments`
}

struct Usages {
  rows @0 :List(Usage);
  freeBytes @1 :UInt64;
}

# The audit log, from cluster version 10. audit/audit_records.hpp explains the
# fields.

struct AuditItem {
  writer @0 :Data;
  number @1 :UInt64;
  fromRecord @2 :Bool;
  sort @3 :Data;
  tenant @4 :Data;
  at @5 :Int64;
  summary @6 :Data;
  devices @7 :Data;
  line @8 :Data;
}

struct AuditBatch {
  # The value of a `putRecord` with the key `audit/append`.
  items @0 :List(AuditItem);
}

struct AuditQuery {
  kinds @0 :Data;
  who @1 :Data;
  path @2 :Data;
  address @3 :Data;
  method @4 :Data;
  node @5 :Data;
  status @6 :Data;
  device @7 :Data;
  tenant @8 :Data;
  after @9 :Data;
  before @10 :Data;
  skip @11 :UInt64;
  limit @12 :UInt64;
  countMax @13 :UInt64;
}

struct AuditMatch {
  rank @0 :Data;
  line @1 :Data;
}

struct AuditChain {
  stream @0 :UInt64;
  sort @1 :Data;
  tenant @2 :Data;
  entries @3 :UInt64;
  bytes @4 :UInt64;
  maxBytes @5 :UInt64;
  oldest @6 :Int64;
  floor @7 :UInt64;
  last @8 :UInt64;
  sequence @9 :UInt64;
  hash @10 :Data;
}

struct AuditAnswer {
  matches @0 :List(AuditMatch);
  count @1 :UInt64;
  chains @2 :List(AuditChain);
}
