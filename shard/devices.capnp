# The rows of device management, the commands that change them, and their
# replies. The headers in devices/ explain the fields.
#
# All of this exists from cluster version 8 on. Fields are only added, at the
# end, with a default that means what records without them meant.
#
# Times are milliseconds since 1970, and 0 means none. Enumerations are stored
# as the numbers of their C++ values.

@0xb6e2c94f17a3d805;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::shard::device_wire");

struct Pair {
  name @0 :Data;
  value @1 :Data;
}

struct Credential {
  id @0 :Data;
  type @1 :UInt8;
  value @2 :Data;
  createdAt @3 :Int64;
  pending @4 :Bool; # from cluster version 10 on
}

# From cluster version 10 on.
struct Certificate {
  fingerprint @0 :Data;
  issuer @1 :Data;
  serial @2 :Data;
  expiresAt @3 :Int64;
}

struct Settings {
  kind @0 :Data;
  group @1 :Data;
  tenant @2 :Data;
  enabled @3 :Bool;
  gateway @4 :Data;
  attributes @5 :List(Pair);
  credentials @6 :List(Credential);
}

struct Presence {
  status @0 :UInt8;
  missing @1 :Bool;
  connectedAt @2 :Int64;
  disconnectedAt @3 :Int64;
  disconnectReason @4 :Data;
  address @5 :Data;
  order @6 :UInt64;
  generation @7 :UInt32;
  life @8 :UInt32;
  timerAt @9 :Int64; # in the shard's time
  earlyTimer @10 :Int64; # its timer row, if earlier; since cluster version 13
}

struct ShadowEntry {
  name @0 :Data;
  deletedVersion @1 :UInt64;
}

struct Device {
  name @0 :Data;
  id @1 :UInt64;
  version @2 :UInt64;
  loginVersion @3 :UInt64;
  createdAt @4 :Int64;
  updatedAt @5 :Int64;
  settings @6 :Settings;
  presence @7 :Presence;
  shadows @8 :List(ShadowEntry);
  shadowVersionFloor @9 :UInt64;
  openJobs @10 :List(Data);
  # From cluster version 9 on, the events that each ring of the timeline has had:
  connectionEvents @11 :UInt64;
  refusalEvents @12 :UInt64;
  activityEvents @13 :UInt64;
  certificate @14 :Certificate; # null: none
}

# From cluster version 9 on.
struct TimelineEvent {
  kind @0 :UInt8;
  at @1 :Int64;
  subject @2 :Data;
  status @3 :Data;
  reason @4 :Data;
  address @5 :Data;
  details @6 :List(Pair);
  number @7 :UInt64;
}

struct TimelineNote {
  name @0 :Data;
  event @1 :TimelineEvent;
  tenant @2 :Data;
}

struct Counts {
  total @0 :UInt64;
  online @1 :UInt64;
  offline @2 :UInt64;
  missing @3 :UInt64;
  disabled @4 :UInt64;
}

struct NodeCount {
  generation @0 :UInt32;
  life @1 :UInt32;
  online @2 :UInt64;
}

struct Totals {
  counts @0 :Counts;
  nodes @1 :List(NodeCount);
  lastNumber @2 :UInt64;
  generation @3 :UInt32;
  clockLead @4 :Int64;
  waitingLists @5 :UInt32; # from cluster version 9 on
}

struct KindPolicy {
  name @0 :Data;
  revision @1 :UInt64;
  missingAfter @2 :UInt32; # seconds
  reportedSchema @3 :Data;
  desiredSchema @4 :Data;
}

struct Shadow {
  version @0 :UInt64;
  state @1 :Data;
  metadata @2 :Data;
}

struct FailedAttempt {
  status @0 :UInt8;
  endedAt @1 :Int64;
  details @2 :List(Pair);
}

struct Execution {
  job @0 :Data;
  device @1 :Data;
  deviceId @2 :UInt64;
  stage @3 :UInt16;
  status @4 :UInt8;
  number @5 :UInt32;
  version @6 :UInt64;
  queuedAt @7 :Int64;
  startedAt @8 :Int64;
  updatedAt @9 :Int64;
  timeoutAt @10 :Int64;
  timerAt @11 :Int64; # in the shard's time
  details @12 :List(Pair);
  earlier @13 :List(FailedAttempt);
}

struct FileLink {
  name @0 :Data;
  id @1 :Data;
  key @2 :Data;
}

struct JobPlan {
  id @0 :Data;
  tenant @1 :Data;
  revision @2 :UInt64;
  state @3 :UInt8;
  document @4 :Data;
  hasWindow @5 :Bool;
  windowStart @6 :UInt16; # minutes
  windowEnd @7 :UInt16;
  windowOffset @8 :Int16;
  timeout @9 :UInt32; # seconds
  retries @10 :UInt32;
  files @11 :List(FileLink);
  fileUrl @12 :Data;
  urlLifetime @13 :UInt32; # seconds
  setsDesired @14 :Bool; # from cluster version 9 on
  cancelsRunning @15 :Bool; # only in `putJob`; ignored before cluster version 13
}

struct StageCounts {
  byStatus @0 :List(UInt64);
  retries @1 :UInt64;
  retrying @2 :UInt64;
}

struct JobProgress {
  revision @0 :UInt64;
  cursor @1 :Data;
  stages @2 :List(StageCounts);
  # From cluster version 13 on:
  queuedCanceledAt @3 :Int64;
  runningCanceledAt @4 :Int64;
  hasEagerRoster @5 :Bool;
}

struct FilePart {
  bytes @0 :Data;
}

struct Requester {
  device @0 :Data;
  tenant @1 :Data;
  hasRule @2 :Bool;
  throttled @3 :Bool;
}

struct DeviceWrite {
  name @0 :Data;
  expectedId @1 :UInt64;
  expectedVersion @2 :UInt64;
  settings @3 :Settings; # null in a deletion
}

struct PresenceChange {
  name @0 :Data;
  online @1 :Bool;
  order @2 :UInt64;
  loginVersion @3 :UInt64;
  connection @4 :UInt64;
  at @5 :Int64;
  detail @6 :Data;
  certificate @7 :Certificate; # null: none
}

struct HeldFilter {
  clientId @0 :Data;
  shareName @1 :Data;
  filter @2 :Data;
}

# The structs about receipts exist from cluster version 9 on.
struct Tracking {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  tenant @2 :Data;
  clientId @3 :Data;
  fingerprint @4 :UInt64;
  retention @5 :UInt32; # seconds
  maxAge @6 :UInt32;    # seconds
  rowsMax @7 :UInt64;
  clockLead @8 :Int64;
  sender @9 :Data; # from cluster version 10; null if it is not known
}

struct Receipt {
  asked @0 :Tracking;
  topic @1 :Data;
  sequence @2 :UInt64;
  state @3 :UInt8;
  reason @4 :UInt8;
  createdAt @5 :Int64;
  finishedAt @6 :Int64;
  timerAt @7 :Int64; # in the shard's time
}

struct WaitingReceipt {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  sequence @2 :UInt64;
  filter @3 :UInt32;
}

struct WaitingReceipts {
  entries @0 :List(WaitingReceipt);
}

struct ReceiptReport {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  what @2 :UInt8;
  reason @3 :UInt8;
  at @4 :Int64;
}

struct ReceiptReports {
  clientId @0 :Data;
  items @1 :List(ReceiptReport);
}

struct ReceiptId {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
}

struct ReceiptIds {
  ids @0 :List(ReceiptId);
}

# From cluster version 10 on.
struct RosterEntry {
  roster @0 :Data;
  device @1 :Data;
  stage @2 :UInt16;
}

struct RosterUpdate {
  job @0 :Data;
  entries @1 :List(RosterEntry);
  erases @2 :Bool;
}

struct Change {
  union {
    unset @0 :Void; # never written
    putDevices @1 :List(DeviceWrite);
    deleteDevices @2 :List(DeviceWrite);
    putKind @3 :KindPolicy;
    reportPresence @4 :List(PresenceChange);
    releaseLost @5 :List(Data);
    callShadow :group {
      topic @6 :Data;
      payload @7 :Data;
      tenant @8 :Data;
      throttled @9 :Bool;
    }
    putJob @10 :JobPlan;
    queueExecutions :group {
      job @11 :Data;
      stage @12 :UInt16;
      expectedCursor @13 :Data;
      nextCursor @14 :Data;
      names @15 :List(Data);
      setsDesired @29 :Bool; # from cluster version 9 on
    }
    updateExecutions :group {
      job @16 :Data;
      action @17 :UInt8;
      names @18 :List(Data);
    }
    eraseJob @19 :Data;
    putFilePart :group {
      file @20 :Data;
      index @21 :UInt32;
      erases @22 :Bool;
      bytes @23 :Data;
    }
    mirrorHolds @24 :List(HeldFilter);
    setClockLead @25 :Int64;
    noteEvents @26 :List(TimelineNote); # from cluster version 9 on
    reportReceipts @27 :ReceiptReports; # likewise
    eraseReceipts @28 :ReceiptIds;      # likewise
    updateRoster @30 :RosterUpdate;     # from cluster version 10 on
  }
}

struct Reply {
  outcomes @0 :List(UInt8);
  changed @1 :UInt32;
  code @2 :UInt16;
  document @3 :Data;
  topic @4 :Data; # from cluster version 9 on
}
