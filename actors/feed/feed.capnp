# The peer messages of a shard's feed. feed_messages.hpp and feed_items.hpp
# explain the fields. Fields are only added, at the end, with a default that
# means what messages without them meant.

@0xd3f1a87c52e9b046;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::actors::feed_wire");

using Common = import "../../shard/common.capnp";
using Devices = import "../../shard/devices.capnp";
using Queries = import "../queries/queries.capnp";

struct Request {
  # From a node to the shard's leader.
  life @0 :UInt32;
  stream @1 :UInt64;
  number @2 :UInt64;
  attaches @3 :Bool;
  isFirst @4 :Bool;     # if it attaches
  routeSeed @5 :UInt64; # if it attaches
  position @6 :UInt64;
  delivered @7 :UInt64;
  routes @8 :List(RouteChange);
  routesComplete @9 :Bool;
  reads @10 :List(Read);
  wantsFrame @11 :Bool;
  round @12 :UInt64;
  term @13 :UInt64;
  timeUs @14 :Int64;
}

struct PublicationBatch {
  # From a node to the shard's leader.
  life @0 :UInt32;
  fences @1 :UInt16;
  urgent @2 :Bool;
  stream @3 :UInt64;
  sequence @4 :UInt64;
  term @5 :UInt64;
  heard @6 :UInt64;
  floor @7 :UInt64;
  repeated @8 :UInt64;
  numbers @9 :List(UInt64); # ascending, one for each message
  messages @10 :List(Common.Message);
  publishers @11 :List(UInt64); # as in LogEntry
}

struct RouteChange {
  route @0 :UInt64;
  adds @1 :Bool;
  qos0 @2 :Bool; # all its subscriptions have QoS 0
}

struct Read {
  id @0 :UInt32;
  union {
    barrier @1 :Bool; # whether it catches up
    backlog :group {
      clientId @2 :Data;
      after @3 :UInt64;
      limit @4 :UInt64;
      only @5 :List(UInt64); # ascending
      shareName @6 :Data;
      filter @7 :Data;
      onlyInspects @14 :Bool;
      separatesCopies @15 :Bool;
      mountSize @16 :UInt16; # a leader of version 12 ignores it
    }
    retained :group {
      filter @8 :Data;
      token @9 :UInt32;
      after @10 :Data;
      limit @11 :UInt64;
    }
    query @12 :Queries.Query;
    claim @13 :EarlyClaim;
  }
}

enum ClaimStep {
  grant @0;
  logNow @1;
  withdraw @2;
  verify @3;
  recall @4;
}

struct EarlyClaim {
  step @0 :ClaimStep;
  cleanStart @1 :Bool;
  since @2 :UInt64;
  clientId @3 :Text;
  who @4 :Common.ClientRef;
  user @5 :Common.SessionUser;
  eventTopic @6 :Data;
  order @7 :Common.ConnectOrder; # may be null
}

struct Frame {
  # From the shard's leader to a node.
  life @0 :UInt32;
  stream @1 :UInt64;
  closed @2 :Bool;
  number @3 :UInt64;
  previous @4 :UInt64;
  requests @5 :UInt64;
  partial @6 :Bool;
  wantsConfirmation @7 :Bool;
  position @8 :UInt64;
  confirmed @9 :UInt64;
  items @10 :List(Item);
  round @11 :UInt64;
  congested @12 :Bool;
  timeUs @13 :Int64;
  prefersLog @14 :Bool;
  claimShare @15 :UInt16; # 0: no limit
}

struct Item {
  # Each item takes the room of the largest member, so the rare ones are structs.
  union {
    unset @0 :Void; # never written
    copy :group {
      message @1 :Common.Message;
      shard @2 :UInt16;
      sequence @3 :UInt64;
    }
    answer :group {
      # The client belongs to the frame's incarnation.
      slot @4 :UInt32;
      generation @5 :UInt16;
      reactor @6 :UInt16;
      event @7 :Event;
    }
    readAnswer :group {
      id @8 :UInt32;
      event @9 :Event;
    }
    grant @10 :Grant;
    groupMessage @11 :GroupMessage;
    unclaimed @12 :GroupMessage; # without a message
    fenced @13 :Common.ClientRef;
    metadataAnswer @14 :MetadataAnswer;
    outcome @15 :Outcome;
    reset @16 :Reset;
    metadataSnapshot @17 :MetadataSnapshot;
    incarnation @18 :UInt32;
    hasRetained @19 :Bool;
    willForwarded @20 :OutboxPlace;
    outboxConfirmed @21 :OutboxPlace;
    metadataChange @22 :MetadataChange;
    forwardApplied @23 :OutboxPlace;
    lostConnection @24 :LostConnection;
    totals @25 :Queries.Totals;
    repeatedCopy @26 :RepeatedCopy;
    relayedCopies @27 :RelayedCopies;
    publicationsFinished @28 :PublicationsFinished;
    copiesMissed @29 :Void;
    doubtedLease @30 :GroupMessage; # without a message
    deliveryNote :group {
      node @31 :UInt32;
      index @32 :UInt64;
      done @33 :Bool;
    }
  }
}

struct RepeatedCopy {
  message @0 :Common.Message;
  shard @1 :UInt16;
  sequence @2 :UInt64;
  origin @3 :UInt32;
  number @4 :UInt64;
}

struct RelayedCopies {
  origin @0 :UInt32;
  floor @1 :UInt64;
  numbers @2 :List(UInt64); # ascending, one for each message
  messages @3 :List(Common.Message);
  repeated @4 :UInt64; # an earlier leader may have relayed those up to here
}

struct PublicationsFinished {
  stream @0 :UInt64;
  upTo @1 :UInt64;
  unmatched @2 :List(UInt64); # ascending
  returned @3 :List(UInt64);  # ascending
}

struct Event {
  union {
    unset @0 :Void; # never written
    claimSuperseded @1 :Void;
    claimLate @2 :Void;
    claimRefused @3 :Bool; # the session is another user's
    eviction @4 :Bool;     # the session is discarded
    published :group {
      token @5 :UInt32;
      reason @6 :UInt8;
      stored @21 :Bool;
    }
    subscribed @7 :UInt32; # the token
    held :group {
      token @8 :UInt32;
      shard @9 :UInt16;
      start @10 :UInt64;
    }
    inboundNoted :group {
      packetIdentifier @11 :UInt16;
      begun @12 :Bool;
    }
    outboundNoted @13 :Void;
    groupTaken @14 :UInt16; # the Packet Identifier
    exclusive :group {
      token @15 :UInt32;
      filter @16 :Data;
      granted @17 :Bool;
    }
    backlogPage @18 :BacklogPage;
    retainedPage @19 :RetainedPage;
    queryAnswer @20 :Queries.Answer; # only in a readAnswer
    earlyGrant @22 :UInt64; # the epoch; only in the readAnswer of a claim
    deviceReply @23 :Devices.Reply;
    deviceRevoked @24 :Void;
    recalledGrant @25 :Grant; # without `who` and `client`
    inboundSurveyed :group {
      shard @26 :UInt16;
      packetIdentifiers @27 :List(UInt16);
      digests @28 :List(UInt64); # one for each
    }
  }
}

struct BacklogPage {
  shard @0 :UInt16;
  messages @1 :List(Common.KeptMessage);
  upTo @2 :UInt64;
  complete @3 :Bool;
  only @4 :Bool;
}

struct RetainedPage {
  shard @0 :UInt16;
  token @1 :UInt32;
  rows @2 :List(Row);
  next @3 :Data;

  struct Row {
    message @0 :Common.Message;
    sequence @1 :UInt64;
  }
}

struct Grant {
  who @0 :Common.ClientRef;
  client @1 :UInt64;
  epoch @2 :UInt64;
  incarnation @3 :UInt64;
  sessionPresent @4 :Bool;
  record @5 :Common.SessionRecord; # null: a fresh session
  former @6 :List(Common.ClientRef);
  holdsApplied @7 :Bool;
}

struct GroupMessage {
  shareName @0 :Data;
  filter @1 :Data;
  message @2 :Common.Message; # null: the node has to read it
  shard @3 :UInt16;
  sequence @4 :UInt64;
  failures @5 :UInt32;
  # See `lease_terms`:
  member @6 :UInt64;
  limit @7 :UInt32;
  pressed @8 :Bool;
  recall @9 :UInt32; # not 0: there is neither a message nor a sequence
}

struct Outcome {
  index @0 :UInt64;
  number @1 :UInt64;
  fences @2 :UInt16;
  counted @3 :Bool;
  ended @4 :Bool;
  at @5 :Int64; # milliseconds since 1970 of the shard's time
}

struct Reset {
  number @0 :UInt64;
  fences @1 :UInt16;
  gap @2 :Bool;
  ended @3 :Bool;
  fenced @4 :List(UInt64);
  forwarded @5 :List(Common.Cursor);
}

struct OutboxPlace {
  shard @0 :UInt16;
  sequence @1 :UInt64;
  client @2 :UInt64; # of a Will
}

struct LostConnection {
  node @0 :UInt32;
  clientId @1 :Data;
  userName @2 :Data;
  takenOver @3 :Bool; # unused
  ageMs @4 :Int64;    # unused
}

struct MetadataRecord {
  key @0 :Data;
  revision @1 :UInt64; # 0: the record is erased
  value @2 :Data;
}

struct MetadataChange {
  index @0 :UInt64;
  number @1 :UInt32;
  record @2 :MetadataRecord;
}

struct MetadataSnapshot {
  index @0 :UInt64;
  records @1 :List(MetadataRecord);
}

struct MetadataAnswer {
  command @0 :UInt32;
  done @1 :Bool;
  revision @2 :UInt64;
}
