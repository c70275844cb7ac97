# The messages in which one node has another node run an operation. They are the
# bodies of Question and Reply in cluster/members/peer.capnp. Fields and
# enumerants are only added, at the end.

@0xc715dde8a90540ad;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::admin::peer_wire");

struct Request {
  operation @0 :Text;     # its name in the operation table
  arguments @1 :Data;     # a JSON object with the operation's fields
  caller @2 :Text;
  logLine @3 :Text;
  connectedOnly @4 :Bool;
}

struct Response {
  union {
    answer @0 :Data; # JSON, as ctl and the API show it
    error :group {
      kind @1 :ErrorKind;
      message @2 :Text;
    }
  }
}

enum ErrorKind {
  internal @0;
  invalid @1;
  notFound @2;
  exists @3;
  conflict @4;
  forbidden @5;
  exhausted @6;
  unavailable @7;
}
