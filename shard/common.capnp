# What entries of the log and rows of the state database have in common.
#
# Stored for years and read by newer programs: fields are only added, at the
# end, with a default that means what records without them meant. Nothing is
# removed, renumbered or given another type or meaning.
#
# Times are milliseconds since 1970 of the shard's time; 2^63 - 1 is never.

@0xa3b9d0f64c21e785;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::shard::wire");

struct Message {
  # An Application Message.
  topic @0 :Text;            # 1 to 65,535 bytes
  payload @1 :Data;
  properties @2 :Data;
  # Application properties as they are in a PUBLISH of MQTT 5.0 (3.3.2.3),
  # one behind the other.
  qos @3 :UInt8;             # as published, 0 to 2
  retain @4 :Bool;
  hasExpiry @5 :Bool;
  expiryInterval @6 :UInt32; # seconds, if hasExpiry
  receivedAt @7 :Int64;      # milliseconds; not never
  publisher @8 :UInt64;      # hash of the Client Identifier, 0: nobody
  origin @9 :Data;           # for rules, see docs/formats/log.md; mostly null
  receivedFraction @10 :UInt16; # 16 ns after receivedAt; since cluster version 10
}

struct Subscription {
  # Of a durable session.
  filter @0 :Text;       # 1 to 65,535 bytes, without $share/name/
  union {
    shareName @1 :Text;    # empty: not shared
    streamCursor @5 :Text; # of `$stream/NAME`; since cluster version 9
    rewritten @7 :Rewritten; # since cluster version 12
  }
  options @2 :UInt8;     # Subscription Options, MQTT 5.0 3.8.3.1;
                         # 0x40: keeps QoS 0, since cluster version 10
  exclusive @3 :Bool;
  identifier @4 :UInt32; # Subscription Identifier, 0: none
  knowsSent @6 :Bool;
  # Since cluster version 12: without `rewritten`, no rewrite rule has made `filter`.

  struct Rewritten {
    shareName @0 :Text;  # empty: not shared
    sent @1 :List(Text); # 1 to 16 filters of the client, without its mountpoint
  }
}

struct Cursor {
  # A place in the messages or forwarded commands of a shard.
  shard @0 :UInt16;
  sequence @1 :UInt64;
  endsFormerBacklog @2 :Bool;
  # Only in a SessionRecord: this is no cursor, but the session's last message
  # in a shard that a filter has left when the topic keys changed.
}

struct ClientRef {
  # A client of a cluster, while it is connected.
  slot @0 :UInt32;
  generation @1 :UInt16; # not 0
  reactor @2 :UInt16;
  life @3 :UInt32;       # of its node: number * 2^20 + starts
}

struct ConnectOrder {
  # The place of a CONNECT among those that one process has received.
  process @0 :UInt64; # a random number; not 0
  tick @1 :Int64;     # milliseconds, by the kernel's tick counter
  rank @2 :Int64;     # decides if two ticks are at most 10 ms apart
}

struct KeptMessage {
  # A message that a session still has to deliver.
  message @0 :Message;
  moreIdentifiers @1 :List(UInt32); # behind subscriptionIdentifier, or a bundle
  subscriptionIdentifier @2 :UInt32; # 0: none
  packetIdentifier @3 :UInt16;      # 0: not sent yet
  shard @4 :UInt16 = 0xFFFF;        # that keeps it too; 0xFFFF: none
  sequence @5 :UInt64;              # there
  qos @6 :UInt8;                    # as granted
  retain @7 :Bool;                  # as it goes out
  released @8 :Bool;                # QoS 2: PUBREC has come
}

struct GroupPlace {
  # A message that a shard keeps for a shared group.
  shareName @0 :Text;
  filter @1 :Text;
  shard @2 :UInt16;
  sequence @3 :UInt64;
}

enum OutboundPhase {
  sent @0;
  released @1; # PUBREC has come
  finished @2; # PUBCOMP has come
}

struct OutboundState {
  # A QoS 2 message of a topic shard on its way to a durable session.
  shard @0 :UInt16;
  packetIdentifier @1 :UInt16; # not 0
  phase @2 :OutboundPhase;
  sequence @3 :UInt64;         # in the shard
}

struct GroupLease {
  # A message of a shared group that members on a node have.
  sequence @0 :UInt64; # in the shard
  life @1 :UInt32;     # of the node, as in ClientRef; not 0
}

enum ShareChoice {
  # How a cluster chooses the node for a message of a shared group.
  turn @0;      # one member after the other
  local @1;     # the publisher's node if it has a member, else likewise
  publisher @2; # the same for all of one publisher
  topic @3;     # the same for all of one topic
}

struct InboundIdentity {
  # A QoS 2 publication of a session, until its PUBREL.
  clientId @0 :Text;
  incarnation @1 :UInt64;      # of the session
  packetIdentifier @2 :UInt16; # not 0 before version 10
  digest @3 :UInt64;           # of the PUBLISH; 0 before version 12
}

struct InboundPlace {
  # To which shard an inbound QoS 2 publication went.
  packetIdentifier @0 :UInt16; # not 0 before version 10
  shard @1 :UInt16;
  digest @2 :UInt64; # as in InboundIdentity
}

struct RetainedCursor {
  # A read of retained messages that a subscription is still owed.
  struct Part {
    shard @0 :UInt16;
    after @1 :Data; # the last key that was read; empty: none
  }
  filter @0 :Text;
  parts @1 :List(Part);  # the shards that are being read, ascending
  identifier @2 :UInt32; # Subscription Identifier, 0: none
  later @3 :UInt16;      # the shards from this one on follow; 0xFFFF: none
  options @4 :UInt8;     # as in Subscription
}

struct SessionRecord {
  # The state of a session between two connections.
  subscriptions @0 :List(Subscription);
  kept @1 :List(KeptMessage); # what was sent, oldest first, then the rest
  awaitingRelease @2 :List(InboundPlace);
  outbound @3 :List(OutboundState); # by order of their sending
  cursors @4 :List(Cursor);
  nextPacketIdentifier @5 :UInt16 = 1; # not 0
  publishedQos2 @6 :Bool; # ever: topic shards may remember something
  ownerLostAt @7 :UInt32; # seconds since 1970, 0: none; since cluster version 10
  retained @8 :List(RetainedCursor); # since cluster version 11
  knowsAllInbound @9 :Bool; # awaitingRelease is complete; since cluster version 11
}

struct Will {
  message @0 :Message;
  delay @1 :UInt32; # Will Delay Interval, seconds
  author @2 :WillAuthor; # null: no rule is asked again before it is published
}

struct WillAuthor {
  address @0 :Text;  # of the client, without a port
  listener @1 :Text; # ssl:default
  certificateName @2 :Text;    # common name; empty: none
  certificateSubject @3 :Text; # as in RFC 2253; likewise
}

struct SessionUser {
  # Whose a session is.
  name @0 :Text;       # User Name; empty: an anonymous client
  mountpoint @1 :Text; # that the client is behind; empty: none
  tenant @2 :Text;     # empty: none; since cluster version 7
  account @3 :UInt64;  # a hash of the authenticator's name and the name that the
                       # client gave; 0: not known; since cluster version 9
}

struct TenantCount {
  # The sessions that one tenant has in a shard.
  tenant @0 :Text;
  sessions @1 :UInt64; # not 0
}

struct TenantUsage {
  # The retained and delayed messages below one tenant's prefix in a shard.
  tenant @0 :Text;
  retained @1 :UInt64;      # with the delayed messages that will be retained
  delayed @2 :UInt64;
  bytes @3 :UInt64;         # their topics, payloads and properties
  firstSequence @4 :UInt64; # earlier retained messages are not counted
  firstDelayed @5 :UInt64;  # delayed messages with lower numbers are not counted
}

struct TenantRoom {
  # What one log entry may add below a tenant's prefix; 2^64 - 1: no limit.
  tenant @0 :Text;
  retained @1 :UInt64; # messages on further topics
  delayed @2 :UInt64;
  fillsDisk @3 :Bool;  # nothing is stored for the tenant
}

struct Announcement {
  # A connection as rules, hooks and $SYS know it. Since cluster version 11.
  stage @0 :UInt8;       # 0: unknown, 1: awaited, 2: open, 3: ended
  node @1 :UInt32;       # 0 on a single node
  connectedAt @2 :Int64; # milliseconds of its node's wall clock; 0: not known
  peer @3 :Text;         # address and port; may be empty
}
