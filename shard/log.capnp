# Entries of the replicated log.
#
# Stored, sent to other nodes and read by newer programs: fields are only added,
# at the end, with a default that means what entries without them meant; a new
# command is a new member of the union. Each addition takes the next cluster
# version, and is not proposed before the shard has that version.
# Nothing is removed, renumbered or given another type or meaning.
#
# Who waits for a command (reference and token) is not stored unless another
# node has to know: it means something to the process that proposed it only.

@0xc7d41e5b90a8f362;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::shard::wire");

using Common = import "common.capnp";
using Devices = import "devices.capnp";

struct LogEntry {
  # The root. Lies in log.db under shard and index.
  at @0 :Int64;      # milliseconds, the shard's time at the proposal; not never
  format @1 :UInt16; # 1
  commands @2 :List(Command);
  # In a cluster, else 0:
  from @3 :UInt32;   # life of the node that proposed it, as in ClientRef
  number @4 :UInt64; # counts what that life proposes to the shard
  fences @5 :UInt16; # about clients of that life, that it had heard of
  # From cluster version 11 on: for each command, the connection number of its
  # publisher or 0. Later fences then void only these commands.
  publishers @6 :List(UInt64);
}

struct HardState {
  # What a replica must not forget of the elections it took part in. A root of
  # its own: lies in log.db under its shard. On a single node there is none.
  term @0 :UInt64;
  vote @1 :UInt64;   # the node that has its vote in this term; 0: none
  commit @2 :UInt64; # committed up to here, at least; a hint
  format @3 :UInt16; # 1
}

struct LogStart {
  # What a replica knows in place of the entries that it has no more. A root of
  # its own: lies in log.db under its shard and a byte 1.
  index @0 :UInt64;          # of the last of them
  term @1 :UInt64;           # of that one
  voters @2 :List(UInt64);   # nodes, as of then
  learners @3 :List(UInt64); # likewise
  format @4 :UInt16;         # 1
}

struct Command {
  union {
    unset @0 :Void; # never written
    publish :group {
      # A PUBLISH whose topic hashes to the shard. It lies in the command
      # itself, as most commands are of this kind.
      message @1 :Common.Message;
      inbound @2 :Common.InboundIdentity; # null: not QoS 2 of a durable session
      delay @3 :UInt32;                   # seconds, `$delayed`
      exempt @42 :Bool; # from disk quotas; since cluster version 10
      seed @49 :Bool;   # only retained, if none is; since cluster version 12
    }
    claim @4 :Claim;
    release @5 :Release;
    subscribe @6 :Subscribe;
    checkpoint @7 :Checkpoint;
    inbound @8 :Inbound;
    inboundEnd @9 :Common.InboundIdentity; # the Packet Identifier is free
    inboundForget @10 :InboundForget;
    outbound @11 :Outbound;
    hold @12 :Hold;
    advance @13 :Advance;
    groupDone @14 :GroupDone;
    groupReturn @15 :GroupReturn;
    removeRetained @16 :Text; # the topic
    time @17 :Void;           # timers up to the entry's time are due
    restart @18 :Text;        # who owned a session is gone: those behind it
    forward @19 :Forward;
    forwarded @20 :Forwarded;
    groupCursor @21 :GroupCursor;
    limits @22 :Limits;
    nodeEnded @23 :NodeEnded;
    groupMember @24 :GroupMember;
    groupHand @25 :GroupHand;
    putRecord @26 :PutRecord;
    ownerSilent @27 :OwnerSilent;
    exclusive @28 :Exclusive;
    giveUp @29 :GiveUp;
    fence @30 :Common.ClientRef; # what it has published counts no more
    settled @31 :Common.ClientRef; # what it has published is committed
    groupFailure @32 :GroupFailure;
    removeDelayed @33 :RemoveDelayed;
    nodeSlow @34 :NodeSlow;
    version @35 :Version;
    checksum @36 :Checksum; # from cluster version 6 on
    nodeBehind @37 :NodeBehind;           # likewise
    repeatedPublish @38 :RepeatedPublish; # likewise
    device @39 :Devices.Change;       # from cluster version 8 on
    deviceRequest @40 :DeviceRequest; # likewise
    trackedPublish @41 :TrackedPublish; # from cluster version 9 on
    leaderTerm @43 :LeaderTerm; # from cluster version 10 on
    groupCredit @44 :GroupCredit; # from cluster version 11 on
    groupOffer @45 :GroupOffer;   # likewise
    presence @46 :Presence;       # likewise
    # From cluster version 12 on, in place of `time`:
    punctualTime @47 :Void; # all timers but the expiries are due
    expiryTime @48 :Void;   # those, and a step of expiries
    endIdle @50 :EndIdle;   # from cluster version 13 on
  }
}

struct Claim {
  # A CONNECT asks to own a session.
  clientId @0 :Text;
  will @1 :Common.Will;      # null: none
  expiryInterval @2 :UInt32; # seconds; 2^32 - 1: never
  cleanStart @3 :Bool;
  user @4 :Common.SessionUser; # null: it may have every session
  anyUser @5 :Bool; # sessions of other User Names are the client's, too
  # In a cluster:
  who @6 :Common.ClientRef;
  patience @7 :UInt32; # milliseconds, until the owner has handed over
  onlyResumes @8 :Bool; # no session is made that outlives the connection
  freshUntil @9 :Int64 = 0x7fffffffffffffff; # later its client is asked again
  # Since cluster version 7:
  tenantIsFull @10 :Bool; # the claim may only resume or replace a session
  # Since cluster version 9:
  arrivedAt @11 :Int64 = 0x7fffffffffffffff; # when the CONNECT reached its node
  arrivalError @12 :UInt32; # milliseconds; it may have been that much earlier
  isRepeated @13 :Bool;     # the shard has asked for the claim again
  # Since cluster version 11:
  order @14 :Common.ConnectOrder; # null: not known
  announces @15 :Bool; # the connection will send a Presence for its start
}

struct Presence {
  # The events of a connection's start or end. Since cluster version 11.
  kind @0 :UInt8; # 0: begins, 1: ends, 2: lost, 3: passed on by another shard
  clientId @1 :Text;
  epoch @2 :UInt64; # 0: the claim was not committed, or the connection is lost
  connection @3 :Common.Announcement; # null: not known
  events @4 :List(Command); # only of the kind `publish`
  goesByTopic @5 :Bool; # the shards of their topics publish those below $SYS
  callsHooks @6 :Bool;  # the leader tells the hooks of the end
  userName @7 :Text;
  reason @8 :Text;
}

struct Release {
  # The owner gives a session up.
  clientId @0 :Text;
  record @1 :Common.SessionRecord; # null: the session ends
  epoch @2 :UInt64;                # as granted
  expiryInterval @3 :UInt32;       # seconds; 2^32 - 1: never
  publishesWill @4 :Bool;          # false: the Will is discarded
  leftPublications @5 :Bool; # in a cluster: on their way to topic shards
  willHoldSeconds @6 :UInt16; # a drain holds the Will back
  unread @7 :List(Common.Cursor); # as in Hold, but null: unknown; empty: none
}

struct Subscribe {
  # The owner of a durable session subscribes, or unsubscribes.
  clientId @0 :Text;
  subscription @1 :Common.Subscription;
  epoch @2 :UInt64;
  subscribes @3 :Bool;
  # In a cluster, where the shards of the filter tell who waits for them:
  who @4 :Common.ClientRef;
  token @5 :UInt32; # of `who`, its own number
  unread @6 :List(Common.Cursor); # as in Hold, but empty: none
  retained @7 :List(Common.RetainedCursor); # added; since cluster version 11
}

struct Checkpoint {
  # How far the owner of a durable session has come.
  clientId @0 :Text;
  kept @1 :List(Common.KeptMessage); # in place of what was known of that
  cursors @2 :List(Common.Cursor);   # those that have moved
  epoch @3 :UInt64;
  # Since cluster version 11:
  open @4 :List(UInt16); # all kept messages in flight; `kept` has the new ones
  stillUnsent @5 :UInt32; # the record's last so many unsent messages stay
  retained @6 :List(Common.RetainedCursor); # in place of those of the record
}

struct Inbound {
  # A QoS 2 publication of a session goes to a shard, or has ended there.
  clientId @0 :Text;
  epoch @1 :UInt64;
  packetIdentifier @2 :UInt16; # not 0 before version 10
  shard @3 :UInt16;
  begins @4 :Bool;
  who @5 :Common.ClientRef; # in a cluster, as in Subscribe
  digest @6 :UInt64;        # as in Common.InboundIdentity
}

struct InboundForget {
  # The session has ended, and its unfinished QoS 2 publications with it.
  clientId @0 :Text;
  incarnation @1 :UInt64;
}

struct Outbound {
  # What the owner of a durable session is about to send at QoS 2.
  clientId @0 :Text;
  states @1 :List(Common.OutboundState); # those that have changed
  epoch @2 :UInt64;
  kept @3 :List(Common.KeptMessage); # sent now, the session's own
  taken @4 :List(Common.GroupPlace); # where groups need not keep these
  checkpoint @5 :Checkpoint; # applied last; since cluster version 11
}

struct Hold {
  # A durable session holds, or no longer holds, a filter in the shard.
  clientId @0 :Text;
  subscription @1 :Common.Subscription;
  holds @2 :Bool;
  # From cluster version 9 on, why it no longer does:
  cause @3 :UInt8; # 0: unsubscribed; 1: the session has ended; 2: it has expired
  # From cluster version 9 on, for counting the messages that are discarded:
  countsLoss @4 :Bool;
  # The shards whose messages a connected owner has not all read, and how far it
  # has come in each. Empty: all messages behind the session's cursors.
  unread @5 :List(Common.Cursor);
}

struct Advance {
  # The session is done with all its messages of the shard up to sequence.
  clientId @0 :Text;
  sequence @1 :UInt64;
}

struct GroupDone {
  # A member has acknowledged a message of a durable group.
  shareName @0 :Text;
  filter @1 :Text;
  sequence @2 :UInt64;
}

struct GroupFailure {
  # An HTTP consumer has returned a message of a durable group, or let its lease
  # expire.
  shareName @0 :Text;
  filter @1 :Text;
  sequence @2 :UInt64;
}

struct RemoveDelayed {
  # Removes a `$delayed` message. The fields are the key of its timer.
  due @0 :Int64; # milliseconds since 1970
  number @1 :UInt64;
}

struct GroupReturn {
  # A message of a durable group that no live member could take.
  shareName @0 :Text;
  filter @1 :Text;
  message @2 :Common.Message;
  sequence @3 :UInt64; # where the shard keeps it; 0: it does not
  # From cluster version 9 on:
  refused @4 :Bool;  # no member on the node may or can take it; with a
                     # sequence, `message` is only a placeholder
  passedOn @5 :Bool; # a QoS 0 message that another node had refused
}

struct GroupCursor {
  # Every message of a durable group up to upTo is done with, but `open`.
  shareName @0 :Text;
  filter @1 :Text;
  upTo @2 :UInt64;
  open @3 :List(UInt64); # ascending
}

struct Limits {
  # Decides from here on whether the shard keeps a message; 2^64 - 1: no limit.
  retainedPayloadMax @0 :UInt64 = 0xffffffffffffffff; # bytes
  retainedMax @1 :UInt64 = 0xffffffffffffffff;        # messages of the shard
  delayedMax @2 :UInt64 = 0xffffffffffffffff;         # likewise
  retains @3 :Bool = true; # false: messages with RETAIN are only delivered
  fullFilters @4 :List(UInt32); # numbers of filters that are over their quota
  tenants @5 :List(Common.TenantRoom); # by name; since cluster version 9
  neverSkips @6 :Bool; # one full filter refuses a message; since version 10
  retainedExpiry @7 :UInt32; # seconds, for messages without one; since 12
}

struct Forward {
  # A command that another shard's state led to; applied once. Also a row of
  # `outbox` in the state database of the shard that sends it.
  what @0 :Command;    # not a Forward
  sequence @1 :UInt64; # counts what `from` forwards to this shard
  from @2 :UInt16;     # shard
  who @3 :Common.ClientRef; # waits for it; null: nobody in a cluster
  token @4 :UInt32;         # likewise, its own number
}

struct NodeEnded {
  # The lives of a node before `before` are over, with all who were connected.
  before @0 :UInt32; # as in ClientRef
  after @1 :Text;    # for the keys of family `owned` behind it
  givesBack @2 :Bool; # only what members of groups had
  startsOwnerIndex @3 :Bool; # later owners are indexed by their node
}

struct GroupMember {
  # A connected client has become a member of a shared group, or is none any
  # more. A single node writes it from cluster version 11 on, with life 0.
  shareName @0 :Text;
  filter @1 :Text;
  life @2 :UInt32; # of the client's node, as in ClientRef
  joins @3 :Bool;
  choice @4 :Common.ShareChoice; # of the group from here on
  connection @5 :UInt64; # of the member; ignored before cluster version 10
  graceSeconds @6 :UInt32; # ignored before cluster version 11
}

struct GroupHand {
  # Who gets what waited for a shared group. Only in a cluster.
  shareName @0 :Text;
  filter @1 :Text;
  revision @2 :UInt64; # without effect if the group has another one
  upTo @3 :UInt64;     # nothing waits up to here any more; 0: the leases are of
                       # refused messages, and hold whatever the revision is
  leases @4 :List(Common.GroupLease); # ascending
}

struct GroupCredit {
  # The proposing node says how much a taker of a shared group can use.
  shareName @0 :Text;
  filter @1 :Text;
  member @2 :UInt64; # its connection; 0: all members on the node
  room @3 :UInt32;   # for further leases; 0: it is closed; 2^32 - 1: unchanged
  recall @4 :UInt32; # not 0: it offers to return the messages that wait for it
  prompt @5 :Bool;   # a member acknowledges whole windows at once
}

struct GroupOffer {
  # Waiting messages of a shared group, which are leased as far as there is room.
  shareName @0 :Text;
  filter @1 :Text;
  revision @2 :UInt64; # without effect if the group's queue has another one
  after @3 :UInt64;    # the list is complete from behind here to upTo, for each
  upTo @4 :UInt64;     # slot whose cursor has reached `after`
  sequences @5 :List(UInt64); # ascending
  slots @6 :List(UInt16);     # of each sequence
}

struct PutRecord {
  # Puts, or erases, a record that all nodes share. Only in the log of shard 0.
  key @0 :Text;
  value @1 :Data;      # null: erased
  expected @2 :UInt64; # its revision, else there is no effect; 0: there is none;
                       # 2^64 - 1: any
  holds @3 :List(Hold); # forwarded to the shards of their filters if the
                        # record changes
}

struct GiveUp {
  # Nothing that a filter has up to a sequence is kept any more. Only in a
  # cluster.
  shareName @0 :Text;
  filter @1 :Text;
  upTo @2 :UInt64;
  tooOld @3 :UInt64;  # deliveries that are not made, by the reason
  tooMany @4 :UInt64; # likewise
}

struct Exclusive {
  # A client has an `$exclusive/` filter, or gives it back. Only in a cluster.
  clientId @0 :Text;
  filter @1 :Text;
  epoch @2 :UInt64; # of the session's owner; 0: for the shard of the filter
  takes @3 :Bool;
  who @4 :Common.ClientRef; # as in Subscribe
  token @5 :UInt32;         # likewise
}

struct NodeSlow {
  # Shared groups prefer members on other nodes, or no longer do. Only in a
  # cluster.
  life @0 :UInt32; # as in ClientRef
  slow @1 :Bool;
}

struct NodeBehind {
  # The leader of a term finishes unlogged messages without a node, or the node
  # has had all of them. Only in a cluster.
  life @0 :UInt32; # as in ClientRef
  behind @1 :Bool;
  term @2 :UInt64; # no effect on the mark of a later term
}

struct RepeatedPublish {
  # A PUBLISH that a leader may have relayed without the log. Only in a cluster.
  message @0 :Common.Message;
  number @1 :UInt64; # under which the entry's node has sent it; not 0
}

struct DeviceRequest {
  # A shadow or job request for a device whose name hashes to the shard.
  message @0 :Common.Message;
  inbound @1 :Common.InboundIdentity; # null: not QoS 2 of a durable session
  requester @2 :Devices.Requester;
}

struct TrackedPublish {
  # A message with a receipt or an idempotency key, whose topic hashes to the
  # shard. It is not published if the shard has a receipt with its ID.
  message @0 :Common.Message;
  delay @1 :UInt32; # seconds, `$delayed`
  tracking @2 :Devices.Tracking;
}

struct LeaderTerm {
  # A source or rule works for the leader that `shard` has in this Raft term.
  # From here on, commands with an earlier term of that shard are refused.
  shard @0 :UInt16;
  term @1 :UInt64;     # not 0
  command @2 :Command; # a publication or `advance` of that leader; may be null
}

struct Version {
  # The shard has this cluster version from here on, unless it has a higher one.
  version @0 :UInt16;
}

struct Checksum {
  # Each replica calculates checksums of its rows as of the end of this entry.
  round @0 :UInt64; # chosen by the node that compares the results
}

struct EndIdle {
  # The session expires now, if it is open-ended and two hours offline.
  clientId @0 :Text;
}

struct OwnerSilent {
  # A claim waits for an owner whose node says nothing: what is committed
  # serves. Only in a cluster.
  clientId @0 :Text;
  epoch @1 :UInt64; # of the owner: without effect for another one
}

struct Forwarded {
  # Shard `to` has applied what was forwarded to it up to sequence.
  to @0 :UInt16;
  sequence @1 :UInt64;
}
