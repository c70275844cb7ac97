# The messages that the members of a cluster exchange over their links.
#
# Each message is in Cap'n Proto's standard stream form: a segment table, then
# the segments. The link's channel number says which struct is the root (see
# letters.hpp). Fields are only added, at the end, with a default that means
# what messages without them meant.

@0xfd9b9d7628e91108;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::cluster::members::wire");

struct NodeReport {
  # The status that each node broadcasts once a second.
  version @0 :Text;
  startedMs @1 :Int64; # since 1970, by the sender's clock
  wallMs @2 :Int64;
  replicas @3 :List(ReplicaStatus);
  hears @4 :List(UInt64); # the nodes that the sender heard recently
  settings @5 :Text;      # lines of "name = value"
  disk @6 :DiskStatus;
  draining @7 :Bool; # the node refuses clients and should lead no shard
  cpuPercent @8 :UInt32; # of its process; 100 is one core
  latePeers @9 :List(UInt64); # they answer its probes late
  unlinkedPeers @10 :List(UInt64);
  # An edge node lacks a channel with these storing nodes.
  recoveryLagMs @11 :Int64 = -1;
  # The age of a standby node's recovery point, or -1.
  copyEntries @12 :UInt64; # as in the Hello of link.capnp
  isPromoting @13 :Bool;   # the sender is about to restart for its promotion
}

struct DiskStatus {
  enum State { # in the order of disk_state
    ok @0;
    slow @1;
    stalled @2;
    full @3;
    failed @4;
  }
  state @0 :State;
  suspended @1 :Bool; # the sender's replicas exchange no messages
  writeLatencyUs @2 :Int64;
  freeBytes @3 :UInt64;
  directory @4 :Text;
  withdrawn @5 :Bool; # the sender serves no clients
}

struct ReplicaStatus {
  shard @0 :UInt16;
  leads @1 :Bool;
  votes @2 :Bool;
  voters @3 :UInt16;
  leader @4 :UInt64; # 0: unknown
  term @5 :UInt64;
  applied @6 :UInt64;
  snapshotBytes @7 :UInt64; # received of its current or last snapshot
}

struct ClusterTime {
  known @0 :Bool;       # nowMs is the time that the cluster agreed on
  lowest @1 :UInt32;    # unused
  nowMs @2 :Int64;
  greatestMs @3 :Int64; # the latest time that the sender has stored
}

struct Question {
  id @0 :UInt64; # counts the sender's questions
  body @1 :Data; # see admin/operations/peer_protocol.capnp
}

struct Reply {
  id @0 :UInt64; # of the question
  union {
    answer @1 :Data;
    tooLong @2 :Void;
    busy @3 :Void;
  }
}

struct SnapshotPart {
  transfer @0 :UInt64; # the sender's number for the whole snapshot
  number @1 :UInt32;   # from 0
  last @2 :Bool;
  start @3 :Data;      # a LogStart record of shard/log.capnp, as it is stored
  rows @4 :List(Row);  # by family, then by key
  compressedRows @5 :Data;
  # From cluster version 13 on, in place of `rows`: a Zstandard frame of at most
  # 4 MiB of content, which is a SnapshotPart that has only rows.

  struct Row {
    family @0 :UInt8;
    key @1 :Data;
    value @2 :Data;
  }
}

struct SnapshotAnswer {
  transfer @0 :UInt64;
  union {
    wantsPart @1 :UInt64;
    hasIndex @2 :UInt64; # the receiver's state includes this entry
    failed @3 :Void;
  }
}

struct Notice {
  # Sent when a link comes up, if the receiver must stop serving.
  endedBefore @0 :UInt32; # its incarnations before this one are dead; 0: none
  supersededBy @1 :Text;  # the node that reported a recovery; empty: none
}

struct Heartbeat {
  # Sent to all nodes several times within cluster.node_timeout.
  hears @0 :List(UInt64);   # the nodes whose heartbeats the sender receives
  reaches @1 :List(UInt64); # those of them that receive the sender's
}

struct Probe {
  # Sent with each heartbeat, and sent back by a reactor.
  number @0 :UInt32;
  sentNs @1 :Int64;
  # By the monotonic clock of the node that asks. The answer adds the CPU time
  # that its reactor has used while the probe waited.
  isAnswer @2 :Bool;
}

struct LeaderMessage {
  # Of one shard. leader_message.hpp explains the fields.
  enum Kind { # in the order of leader_message::kind
    query @0;
    notice @1;
    leaseRequest @2;
    leaseGrant @3;
  }
  kind @0 :Kind;
  term @1 :UInt64;
  settled @2 :List(UInt32);
  life @3 :UInt32;
  askedNs @4 :Int64;
}

struct MemberList {
  # Sent when a link comes up, so that the receiver finds all storing nodes.
  revision @0 :UInt64; # of the metadata record
  text @1 :Text;
}

struct TicketKeys {
  # All keys of TLS session tickets that the sender knows. They are never stored.
  listRevision @0 :UInt64; # of the sender's member list
  droppedAt @1 :UInt64;    # see ticket_exchange.hpp
  keys @2 :List(Key);

  struct Key {
    secret @0 :Data; # scope (32 bytes), name (16), cipher key (32), HMAC key (32)
    secondsLeft @1 :UInt32;
  }
}

struct Relayed {
  # A message between two edge nodes, which a storing node passes on.
  from @0 :UInt64;
  to @1 :UInt64;
  channel @2 :UInt16;
  bytes @3 :Data;
}
