# The peer messages of a backup. backup_messages.hpp explains the fields. Fields
# and enumerants are only added, at the end.

@0xb6e4c1d97a35f208;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::actors::backup_wire");

enum Step {
  capture @0;
  confirm @1;
  measure @2;
  read @3;
  release @4;
}

struct Request {
  step @0 :Step;
  life @1 :UInt32;
  id @2 :UInt64;
  capture @3 :UInt64;
  family @4 :UInt8;
  firstKey @5 :Data;
}

struct Reply {
  life @0 :UInt32;
  id @1 :UInt64;
  error @2 :Data;
  bytes @3 :UInt64;
  rows @4 :List(Row);
  nextKey @5 :Data;
  checksum @6 :UInt64;
  compressedRows @7 :Data;
  # From cluster version 13 on, in place of `rows`: a Zstandard frame of at most
  # 4 MiB of content, which is a Reply that has only rows.

  struct Row {
    key @0 :Data;
    value @1 :Data;
  }
}
