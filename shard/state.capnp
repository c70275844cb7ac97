# Rows of the state database: the applied state of a shard.
#
# Stored for years and read by newer programs: fields are only added, at the
# end, with a default that means what rows without them meant. Nothing is
# removed, renumbered or given another type or meaning.
#
# Times are milliseconds since 1970 of the shard's time; 2^63 - 1 is never.

@0xe81f07a2b6d3c945;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::shard::wire");

using Common = import "common.capnp";
using Log = import "log.capnp";

struct AppliedRow {
  # Family `applied`, one for each shard: where it stands.
  index @0 :UInt64;           # of the log entry applied last
  now @1 :Int64;              # milliseconds, of that entry; not never
  sequence @2 :UInt64;        # of the last message
  lastEpoch @3 :UInt64;
  nextDelayed @4 :UInt64;     # number of the next delayed message
  nextFilter @5 :UInt32;      # number of the next filter
  format @6 :UInt16;          # of all rows: 1, or 2 if owners are indexed by node
  forwarded @7 :List(Common.Cursor);   # last sequence sent, by shard
  appliedFrom @8 :List(Common.Cursor); # last sequence applied, by shard
  # How many there are:
  sessions @9 :UInt64;
  offline @10 :UInt64;        # sessions without an owner
  retained @11 :UInt64;
  delayed @12 :UInt64;
  backlog @13 :UInt64;        # messages in pages
  backlogBytes @14 :UInt64;   # their topics, payloads and properties
  shared @15 :UInt64;         # rows of `message`
  proposers @16 :List(Proposer); # in a cluster, one of each node
  former @17 :List(FormerOwner); # in a cluster, the oldest first
  clusterVersion @18 :UInt16;    # 0: the first one, which is 5
  tenantSessions @19 :List(Common.TenantCount); # by name; since cluster version 7
  tenantUsage @20 :List(Common.TenantUsage);    # by name; since cluster version 9
  leaderTerms @21 :List(Common.Cursor); # by shard; since cluster version 10
}

struct Proposer {
  # A node whose entries are applied.
  life @0 :UInt32;   # as in Common.ClientRef; earlier ones are over
  number @1 :UInt64; # of its entry applied last
  ending @2 :Text;   # owners behind this key of `owned` are to go; null: none
  fences @3 :UInt16; # about its clients; it has to know all of them
  slow @4 :Bool;     # shared groups prefer members on other nodes
  behindTerm @5 :UInt64; # of its last NodeBehind mark; 0: it is not behind
  unheardFences @6 :List(UInt64); # connections; since cluster version 9
}

struct SessionRow {
  # Family `session`, by Client Identifier.
  record @0 :Common.SessionRecord; # not null
  will @1 :Common.Will;            # null: none
  incarnation @2 :UInt64;
  epoch @3 :UInt64;                # of the owner, or of the last one
  expires @4 :Int64 = 0x7fffffffffffffff; # milliseconds, if nobody owns it
  willDue @5 :Int64 = 0x7fffffffffffffff; # milliseconds, if nobody owns it
  expiryInterval @6 :UInt32;       # seconds; 2^32 - 1: never
  owned @7 :Bool;
  user @8 :Common.SessionUser; # null: of whoever resumes it first
  # In a cluster:
  owner @9 :Common.ClientRef; # null: gone at the next start
  claim @10 :Log.Claim;       # waits for the owner to leave; null: none
  claimDue @11 :Int64 = 0x7fffffffffffffff; # milliseconds, no longer than that
  unused @12 :List(FormerOwner); # not read: of lives that a start has ended
  willHeld @13 :Bool; # by a drain; with expiryInterval 0 the session has ended
  indexNode @14 :UInt16; # the node in its key of family `owned`; 0: none
  # Since cluster version 9:
  grantedAt @15 :Int64 = 0x7fffffffffffffff; # milliseconds, of the last grant
  # Since cluster version 11:
  grantedTo @16 :Common.ConnectOrder; # the CONNECT of that grant; may be null
  grantedElsewhereAt @17 :Int64 = 0x7fffffffffffffff; # to another process
  announced @18 :Common.Announcement; # null: unknown
  # Since cluster version 13:
  earlyTimer @19 :Int64 = 0x7fffffffffffffff; # the timer row, if before `expires`
}

struct FormerOwner {
  # What it has published may still be on its way to shards.
  who @0 :Common.ClientRef;
  until @1 :Int64;   # milliseconds; never since cluster version 9
  client @2 :UInt64; # hash of its Client Identifier, as for shards
  epoch @3 :UInt64;  # since cluster version 9; before that 0
}

struct FilterRow {
  # Family `filter`, by filter and Share Name.
  id @0 :UInt32;      # its number
  holders @1 :UInt64; # how many hold it
  floor @2 :UInt64;   # sequence; nothing up to it is kept any more
  qos0Holders @3 :UInt32; # how many of them keep QoS 0; since cluster version 10
  listedHolders @4 :Data; # some, each followed by U+0000; since cluster version 13
}

struct HolderRow {
  # Family `holder`, by Client Identifier and filter number.
  start @0 :UInt64;      # sequence; messages behind it
  identifier @1 :UInt32; # Subscription Identifier, 0: none
  options @2 :UInt8;     # as in Subscription
}

struct HolderCursorRow {
  # Family `holder`, by Client Identifier and filter number 0.
  sequence @0 :UInt64; # done up to here, whatever the filter
}

struct GroupRow {
  # Family `group`, by filter number.
  upTo @0 :UInt64;       # sequence; done up to here, but
  open @1 :List(UInt64); # these; ascending
  done @2 :List(UInt64); # and behind it these, ascending
  declared @3 :Bool;     # held in the name of nobody, too
  nodes @4 :GroupNodes;  # null: never had a member in a cluster
  struct Failures {
    sequence @0 :UInt64;
    count @1 :UInt32; # failed deliveries to HTTP consumers
  }
  failures @5 :List(Failures); # ascending; of messages that are not done
  # From cluster version 11 on:
  graceSeconds @6 :UInt32 = 300; # how long it outlives a member's node
  keptUntil @7 :Int64;           # stored time; 0: it is not kept
  unfinished @8 :Int64 = -1;     # messages; -1: not counted
  gated @9 :Bool;                # the new shards of a split wait for shard 0
  # From cluster version 13 on:
  gatesKeys @10 :Bool;           # each hashed slot has a gate of its own
  openGates @11 :List(UInt64);   # ascending
}

struct GroupNodes {
  # Where in a cluster the members of a group are, and what they have.
  struct Members {
    life @0 :UInt32;  # of their node, as in ClientRef
    count @1 :UInt32; # not 0
    connections @2 :List(UInt64); # ascending; from cluster version 10 on
  }
  members @0 :List(Members);
  leases @1 :List(Common.GroupLease); # ascending
  handed @2 :UInt64;   # sequence; nothing waits up to here
  last @3 :UInt64;     # of the last message that was kept
  revision @4 :UInt64; # changes with what a GroupHand relies on
  turn @5 :UInt64;     # counts messages, to choose members by
  choice @6 :Common.ShareChoice;
  refused @7 :List(UInt64); # ascending; from cluster version 9 on
  queue @8 :GroupQueue;     # from cluster version 11 on
}

struct GroupQueue {
  # Who may get which message of a shared group.
  struct Taker {
    life @0 :UInt32;    # of its node, as in ClientRef
    member @1 :UInt64;  # its connection; 0: all members on the node
    members @2 :UInt32; # not 0
    limit @3 :UInt32;   # of its leases; 0: it is closed
  }
  struct Range {
    # The messages of a slot wait from behind `after` to `last`.
    slot @0 :UInt16; # 1 + hash % 2520; 0 without a hash
    after @1 :UInt64;
    last @2 :UInt64;
  }
  struct Lease {
    sequence @0 :UInt64;
    slot @1 :UInt16;
    life @2 :UInt32;   # as in Taker
    member @3 :UInt64; # likewise; 0 in `returned`
  }
  choice @0 :Common.ShareChoice;
  revision @1 :UInt64;     # changes whenever cursors move
  turn @2 :UInt64;         # counts messages, to choose takers by
  unlistedUpTo @3 :UInt64; # up to here, GroupRow.done may lack messages
  keys @4 :UInt64;         # a digest of the topic keys that gave the slots
  takers @5 :List(Taker);
  waiting @6 :List(Range);  # by ascending slot
  leases @7 :List(Lease);   # ascending; those with a slot or a member
  returned @8 :List(Lease); # ascending; they go before the rest of their slot
}

struct PageRow {
  # Family `backlog`, by filter number and its last sequence.
  struct Entry {
    sequence @0 :UInt64;
    # What follows is of the message, as in `Common.Message`.
    receivedAt @1 :Int64;
    publisher @2 :UInt64;
    expiryInterval @3 :UInt32;
    payloadSize @4 :UInt32;
    propertiesSize @5 :UInt32;
    topicSize @6 :UInt16;    # 0: the topic of the last message that has one
    qos @7 :UInt8;
    retain @8 :Bool;
    hasExpiry @9 :Bool;
    elsewhere @10 :Bool;     # the message is in family `message`
    receivedFraction @11 :UInt16;
  }
  entries @0 :List(Entry); # at least one, ascending
  # Topic, properties and payload of each message, one behind the other.
  bytes @1 :Data;
  origins @2 :List(Data); # of each entry; null: no message has one
  filter @3 :Data; # filter, U+0000, Share Name; since cluster version 13
}

struct MessageRow {
  # Family `message`, by sequence: one that is in pages of several filters.
  message @0 :Common.Message;
  filters @1 :List(UInt32); # their numbers
}

struct TimerRow {
  # Family `timer`, by due time, kind and what it is for.
  message @0 :Common.Message; # of a delayed one; else null
}

struct RetainedRow {
  # Family `retained`, by topic.
  message @0 :Common.Message;
  sequence @1 :UInt64; # of the message in the shard
}

struct RecordRow {
  # Family `applied`, behind the row of shard 0: a record that all nodes share.
  value @0 :Data;
  revision @1 :UInt64; # greater with each change
}

# The values of families `owned` and `exclusive` are empty. In a cluster the
# shard of a filter has an `exclusive` row without a Client Identifier, whose
# filter is followed by U+0000 and the client that has it.

struct InboundRow {
  # Family `inbound`, by Client Identifier and Packet Identifier.
  incarnation @0 :UInt64; # of the session
  digest @1 :UInt64;      # as in Common.InboundIdentity
}

# The values of family `outbox` are Log.Forward.
using OutboxRow = Log.Forward;
