// What a peer sends, in the handshake and behind it: the first byte says which
// end listens and how the rest is cut. A link ends once at most, says nothing
// after its reason, and holds no more than it may.

#include "cluster/links/link_end.hpp"

#include <cstdlib>

namespace {

using namespace troupe::cluster::links;

void check(bool holds) {
  if (!holds)
    std::abort();
}

struct events final : link_events {
  std::optional<ending> judge(const hello& theirs, hello&) override {
    check(!up && !ended);
    check(theirs.node != node_id::none && theirs.node_name.size() <= name_max);
    return std::nullopt;
  }
  void on_up(const hello&) override {
    check(!up && !ended);
    up = true;
  }
  bool on_message(std::uint16_t,
                  const troupe::base::shared_bytes& bytes) override {
    check(up && !ended && bytes.size() <= message_max);
    return bytes.size() % 2 == 0;
  }
  void on_full(bool) override { check(up); }
  void on_end(const ending& why) override {
    check(!ended);
    ended = true;
    check(!why.text.empty() || why.by_peer);
  }
  static constexpr std::size_t message_max = 1'000;
  bool up = false;
  bool ended = false;
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  if (size == 0)
    return 0;
  hello own;
  own.cluster.fill(7);
  own.node = node_id{1};
  own.node_name = "a";
  own.lane = lane::bulk;
  link_limits limits;
  limits.message_max = events::message_max;
  limits.window = 2'000;
  events told;
  const auto role =
    data[0] % 2 == 0 ? link_end::role::is_dialed : link_end::role::dials;
  link_end its{told, limits, own, role, node_id::none, {}};
  const std::size_t at_once = 1 + data[0] / 2U;
  bytes_view in{data + 1, size - 1};
  std::vector<std::uint8_t> out;
  while (!in.empty()) {
    const auto part = in.first(std::min(at_once, in.size()));
    its.receive(part, {});
    in = in.subspan(part.size());
    its.send(1, "answer");
    its.output(out, out.size() + 10'000, {});
  }
  check(told.ended == its.has_ended());
  // What it has said is good for another end to read.
  for (bytes_view said{out}; !said.empty();) {
    const auto length = frame_size(said);
    check(length && *length <= said.size());
    read_frame(said.first(*length));
    said = said.subspan(*length);
  }
  return 0;
}
