# What nodes of a cluster say to each other over one connection.
#
# Each frame is a Cap'n Proto message of one segment in its standard form for
# streams: four zero bytes, the number of 8-byte words that follow (UInt32,
# little-endian), and these words. So the segment table is the length prefix.
#
# Nodes of several versions talk to each other: fields are only added, at the
# end, with a default that means what frames without them meant. `Hello` and
# `Ending` have to stay readable for every version there will be, as they tell
# that two versions have nothing in common.

@0x845b3a697d84dc01;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::cluster::links::wire");

struct Frame {
  union {
    hello @0 :Hello;
    # The first frame of each side. Who dialed speaks first; the answer of the
    # other side says that it accepts.
    welcome @1 :Void;
    # Who dialed accepts as well.
    part :group {
      # Of a message of the owner, or a whole one.
      channel @2 :UInt16;
      left @3 :UInt64; # bytes of the message in the parts behind this one
      bytes @4 :Data;
    }
    credit @5 :UInt64;
    # How many bytes of frames with parts the other side may have sent, from the
    # beginning of the connection on.
    ping @6 :UInt64; # any number, which the other side sends back
    pong @7 :UInt64;
    ending @8 :Ending; # the last frame
    # These two only in the bulk lane, if both sides have said `keepsHistory`:
    reference @9 :Reference;
    retired @10 :Retired;
  }
}

struct Reference {
  # A part whose bytes the other side has. It takes credit for them too. Both
  # sides keep each message of which at least 32,768 bytes came in `part`s, and
  # number those of each direction from 0.
  channel @0 :UInt16;
  left @1 :UInt64;
  isSent @2 :Bool; # the sender of this frame has sent the earlier message
  number @3 :UInt64;
  offset @4 :UInt64;
  size @5 :UInt64;
}

struct Retired {
  # The sender no longer refers to the messages below these numbers.
  sent @0 :UInt64;
  received @1 :UInt64;
}

struct Hello {
  magic @0 :UInt64;          # 0x6b6e696c65707274, "trpelink"
  lowestVersion @1 :UInt16;  # the cluster versions that the sender can run
  highestVersion @2 :UInt16;
  lane @3 :UInt8;            # 0: consensus, 1: bulk
  clusterId @4 :Data;        # 16 bytes
  clusterName @5 :Text;      # up to 255 bytes, as nodeName
  node @6 :UInt64;           # number, not 0
  nodeName @7 :Text;
  incarnation @8 :UInt64;    # counts the starts of the node
  instance @9 :UInt64;       # random, of the running process
  attempt @10 :UInt64;
  # Counts the connections with this peer in this lane that the sender had.
  oldestAttempt @11 :UInt64; # the first of them that is still open there
  window @12 :UInt64;        # bytes; the first `credit`
  messageMax @13 :UInt64;    # bytes of the longest message that is accepted
  settings @14 :Text;
  # Lines of "name = value" that must be equal on all nodes; up to 2,048 bytes.
  isEdge @15 :Bool;          # the sender stores no shard, and nobody dials it
  copyEntries @16 :UInt64;   # that a promotion of the sender would keep, or 0
  site @17 :Text;            # the sender's cluster.site; up to 255 bytes
  keepsHistory @18 :Bool;    # the sender understands `Reference` and `Retired`
}

struct Ending {
  cause @0 :UInt16; # see `links::cause`
  text @1 :Text;    # for people: what is wrong and what to do; up to 1,000 bytes
  nextStart @2 :UInt64; # the start number that a node without data must take
}
