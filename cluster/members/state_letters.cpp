#include "cluster/members/state_letters.hpp"

#include "base/compression.hpp"
#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"

#include <utility>

namespace troupe::cluster::members {

namespace {

void write_part(wire::SnapshotPart::Builder out, const state_part& part) {
  out.setTransfer(part.transfer);
  out.setNumber(part.number);
  out.setLast(part.last);
  out.setStart(wire::as_data(part.start));
  if (!part.compressed_rows.empty())
    out.setCompressedRows(wire::as_data(part.compressed_rows));
  auto rows = out.initRows(static_cast<unsigned>(part.rows.size()));
  for (unsigned i = 0; i < rows.size(); ++i) {
    auto row = rows[i];
    row.setFamily(part.rows[i].family);
    row.setKey(wire::as_data(part.rows[i].key));
    row.setValue(wire::as_data(part.rows[i].value));
  }
}

state_part read_part(wire::SnapshotPart::Reader in) {
  state_part part;
  part.transfer = in.getTransfer();
  part.number = in.getNumber();
  part.last = in.getLast();
  part.start = wire::view_of(in.getStart());
  part.compressed_rows = wire::view_of(in.getCompressedRows());
  const auto rows = in.getRows();
  part.rows.reserve(rows.size());
  for (const auto row : rows)
    part.rows.push_back({row.getFamily(),
                         std::string{wire::view_of(row.getKey())},
                         std::string{wire::view_of(row.getValue())}});
  return part;
}

state_answer read_answer(wire::SnapshotAnswer::Reader in) {
  using what = state_answer::what;
  switch (in.which()) {
  case wire::SnapshotAnswer::WANTS_PART:
    return {in.getTransfer(), what::next, in.getWantsPart()};
  case wire::SnapshotAnswer::HAS_INDEX:
    return {in.getTransfer(), what::has, in.getHasIndex()};
  case wire::SnapshotAnswer::FAILED:
    return {in.getTransfer(), what::fails, 0};
  }
  throw shard::record_error{"malformed snapshot answer: its kind is unknown"};
}

} // namespace

std::string encode(const state_part& x) {
  constexpr std::size_t row_overhead = 40; // a `Row`, and padding
  auto bytes = x.start.size() + x.compressed_rows.size();
  for (const auto& row : x.rows)
    bytes += row.key.size() + row.value.size() + row_overhead;
  return wire::build<wire::SnapshotPart>(
    bytes, [&](wire::SnapshotPart::Builder out) { write_part(out, x); });
}

state_part decode_part(protocol::bytes_view in) {
  return wire::parse<wire::SnapshotPart>(in, "snapshot part", read_part);
}

void compress_rows(state_part& x) {
  state_part inner;
  inner.rows = std::exchange(x.rows, {});
  x.compressed_rows = base::compress(encode(inner));
  if (x.compressed_rows.empty())
    x.rows = std::move(inner.rows);
}

void decompress_rows(state_part& x) {
  if (x.compressed_rows.empty())
    return;
  const auto plain = base::decompress(std::exchange(x.compressed_rows, {}));
  if (!plain)
    throw shard::record_error{"the rows of a snapshot cannot be decompressed"};
  x.rows = decode_part({reinterpret_cast<const std::uint8_t*>(plain->data()),
                        plain->size()})
             .rows;
}

std::string encode(const state_answer& x) {
  return wire::build<wire::SnapshotAnswer>(
    0, [&](wire::SnapshotAnswer::Builder out) {
      out.setTransfer(x.transfer);
      if (x.is == state_answer::what::next)
        out.setWantsPart(x.number);
      else if (x.is == state_answer::what::has)
        out.setHasIndex(x.number);
      else
        out.setFailed();
    });
}

state_answer decode_answer(protocol::bytes_view in) {
  return wire::parse<wire::SnapshotAnswer>(in, "snapshot answer", read_answer);
}

} // namespace troupe::cluster::members
