# The queries about a shard's state, which travel in its feed. shard_query.hpp
# and shard_totals.hpp explain the fields. Fields are only added, at the end,
# with a default that means what messages without them meant.

@0xe5c7a1940b6d32f8;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::actors::query_wire");

using Common = import "../../shard/common.capnp";
using Devices = import "../../shard/devices.capnp";

struct Query {
  limit @0 :UInt32; # of a page
  withAges @23 :Bool; # of groups
  union {
    status @1 :Void;
    session :group {
      clientId @2 :Data;
      withMessages @3 :Bool;
    }
    sessions :group {
      after @4 :Data;
      likeClientId @5 :Data;
      likeUserName @6 :Data;
      userNames @7 :List(Data);
      tenant @14 :Data;
      subscriptions @24 :Selection; # may be null
    }
    users @8 :List(Data); # client ids
    delayed :group {
      first @9 :DelayedPosition;
      withPayloads @10 :Bool;
      topic @11 :Data;
    }
    groups @12 :GroupName; # the first one
    backlogs @13 :Void;
    deviceValues @15 :List(Data); # keys
    deviceScan :group {
      prefixes @16 :List(Data);
      after @17 :Data;
    }
    deviceStatus @18 :Void;
    answerHolds @19 :Data; # after
    # Each a message of shard/streams.capnp:
    streamRead @20 :Data;  # ReadQuery
    streamUsage @21 :Data; # UsageQuery
    audit @22 :Data;       # AuditQuery
    filters @25 :Data;     # after
  }
}

struct Selection {
  topic @0 :Data;
  like @1 :Data;
  after @2 :Data;
  before @3 :Data;
  match @4 :Data;
  within @5 :Data;
  shareName @6 :Data;
  qos @7 :Int8 = -1; # -1: any
}

struct Answer {
  union {
    failure @0 :Data;
    status :group {
      lastSequence @1 :UInt64;
      offlineSessions @2 :UInt64;
      forwardsSinkHolds @3 :Bool;
      clientNodes @4 :List(UInt32);
    }
    session :group {
      offline @5 :OfflineSession;  # may be null
      owner @6 :Common.ClientRef;  # may be null
    }
    sessions :group {
      rows @7 :List(OfflineSession);
      next @8 :Data;
    }
    users @9 :List(Data);
    delayed :group {
      rows @10 :List(DelayedMessage);
      next @11 :DelayedPosition; # null at the end
      total @12 :UInt64;
    }
    groups :group {
      rows @13 :List(SharedGroup);
      next @14 :GroupName; # null at the end
    }
    backlogs @15 :List(Backlog);
    deviceValues @16 :List(DeviceValue);
    deviceRows :group {
      rows @17 :List(Devices.Pair); # keys and values
      next @18 :Data;
    }
    deviceStatus :group {
      counts @19 :Devices.Counts;
      lost @20 :List(Devices.NodeCount); # without their counts
      clockLead @21 :Int64;
      wallTime @22 :Int64;
      jobChanges @25 :UInt64;
    }
    answerHolds :group {
      rows @23 :List(Devices.HeldFilter);
      next @24 :Data;
    }
    # Each a message of shard/streams.capnp:
    streamPage @26 :Data;   # Page
    streamUsages @27 :Data; # Usages
    audit @28 :Data;        # AuditAnswer
    filters :group {
      rows @29 :List(CountedFilter);
      next @30 :Data;
    }
  }
}

struct CountedFilter {
  filter @0 :Data;
  holders @1 :UInt64;
}

struct DeviceValue {
  exists @0 :Bool;
  value @1 :Data;
}

struct OfflineSession {
  clientId @0 :Data;
  userName @1 :Data;
  expiryInterval @2 :UInt32;
  expiresIn @3 :Int64 = -1; # seconds; -1: never
  subscriptions @4 :List(Common.Subscription);
  inFlight @5 :UInt64;
  cursors @6 :List(Common.Cursor);
  kept @7 :UInt64;
  keptMessages @8 :List(OpenMessage);
  hasWill @9 :Bool;
  tenant @10 :Data;
}

struct OpenMessage {
  message @0 :Common.Message;
  qos @1 :UInt8;
  packetIdentifier @2 :UInt16; # 0: not sent yet
}

struct DelayedPosition {
  dueMs @0 :Int64;
  number @1 :UInt64;
}

struct DelayedMessage {
  at @0 :DelayedPosition;
  message @1 :Common.Message;
}

struct GroupName {
  shareName @0 :Data;
  filter @1 :Data;
}

struct SharedGroup {
  name @0 :GroupName;
  members @1 :UInt64;
  declared @2 :Bool;
  leased @3 :UInt64;
  backlog @4 :UInt64;
  oldestAgeMs @5 :UInt64;
  keptForMs @6 :UInt64;
}

struct Backlog {
  shard @0 :UInt16;
  filter @1 :UInt32;
  clientId @2 :Data;
  messages @3 :UInt64;
  bytes @4 :UInt64;
  refused @5 :Bool;
  group @6 :Data;
}

struct Totals {
  retained @0 :UInt64;
  delayed @1 :UInt64;
  offlineSessions @2 :UInt64;
  stored @3 :UInt64;
  fullFilters @4 :List(UInt32); # ascending
  hasEventGroup @5 :Bool;
  tenantSessions @6 :List(Common.TenantCount);
  tenantUsage @7 :List(Common.TenantUsage); # bytes include the backlog
  tenantRooms @8 :List(Common.TenantRoom);  # those that fill the leader's disk
}
