#include "cluster/members/notice.hpp"

#include "cluster/links/hello.hpp"
#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"
#include "protocol/safe_text.hpp"

namespace troupe::cluster::members {

std::string encode(const notice& message) {
  return wire::build<wire::Notice>(
    message.superseded_by.size(), [&](wire::Notice::Builder root) {
      root.setEndedBefore(static_cast<std::uint32_t>(message.ended_before));
      root.setSupersededBy(wire::as_text(message.superseded_by));
    });
}

notice decode_notice(std::span<const std::uint8_t> bytes) {
  return wire::parse<wire::Notice>(
    bytes, "notice", [](wire::Notice::Reader root) {
      const auto name = wire::view_of(root.getSupersededBy());
      return notice{shard::node_life{root.getEndedBefore()},
                    protocol::printable(name.substr(0, links::name_max))};
    });
}

} // namespace troupe::cluster::members
