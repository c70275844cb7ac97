#include "cluster/members/leader_message.hpp"

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"

namespace troupe::cluster::members {

std::string encode(const leader_message& message) {
  const auto count = static_cast<unsigned>(message.settled.size());
  return wire::build<wire::LeaderMessage>(
    count * sizeof(shard::node_life), [&](wire::LeaderMessage::Builder out) {
      out.setKind(static_cast<wire::LeaderMessage::Kind>(message.is));
      out.setTerm(message.term);
      auto settled = out.initSettled(count);
      for (unsigned i = 0; i < count; ++i)
        settled.set(i, static_cast<std::uint32_t>(message.settled[i]));
      out.setLife(static_cast<std::uint32_t>(message.life));
      out.setAskedNs(message.asked_ns);
    });
}

leader_message decode_leader_message(std::span<const std::uint8_t> bytes) {
  return wire::parse<wire::LeaderMessage>(
    bytes, "leader message", [](wire::LeaderMessage::Reader in) {
      if (in.getKind() > wire::LeaderMessage::Kind::LEASE_GRANT)
        throw shard::record_error{"a leader message is of an unknown kind"};
      leader_message message;
      message.is = static_cast<leader_message::kind>(in.getKind());
      message.term = in.getTerm();
      const auto settled = in.getSettled();
      message.settled.reserve(settled.size());
      for (const auto life : settled)
        message.settled.push_back(shard::node_life{life});
      message.life = shard::node_life{in.getLife()};
      message.asked_ns = in.getAskedNs();
      return message;
    });
}

} // namespace troupe::cluster::members
