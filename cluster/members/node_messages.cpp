#include "cluster/members/node_messages.hpp"

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"

namespace troupe::cluster::members {

std::string encode(const member_list_copy& message) {
  return wire::build<wire::MemberList>(
    message.text.size(), [&](wire::MemberList::Builder out) {
      out.setRevision(message.revision);
      out.setText(wire::as_text(message.text));
    });
}

member_list_copy decode_member_list(std::span<const std::uint8_t> bytes) {
  return wire::parse<wire::MemberList>(
    bytes, "member list", [](wire::MemberList::Reader in) {
      return member_list_copy{in.getRevision(),
                              std::string{wire::view_of(in.getText())}};
    });
}

std::string encode(const relayed_message& message) {
  return wire::build<wire::Relayed>(
    message.bytes.size(), [&](wire::Relayed::Builder out) {
      out.setFrom(static_cast<std::uint64_t>(message.from));
      out.setTo(static_cast<std::uint64_t>(message.to));
      out.setChannel(message.channel);
      out.setBytes(wire::as_data(message.bytes));
    });
}

relayed_message decode_relayed(std::span<const std::uint8_t> bytes) {
  return wire::parse<wire::Relayed>(
    bytes, "relayed message", [](wire::Relayed::Reader in) {
      return relayed_message{links::node_id{in.getFrom()},
                             links::node_id{in.getTo()}, in.getChannel(),
                             std::string{wire::view_of(in.getBytes())}};
    });
}

std::string encode(const delay_probe& probe) {
  return wire::build<wire::Probe>(0, [&](wire::Probe::Builder root) {
    root.setNumber(probe.number);
    root.setSentNs(probe.sent_ns);
    root.setIsAnswer(probe.is_answer);
  });
}

delay_probe decode_probe(std::span<const std::uint8_t> bytes) {
  return wire::parse<wire::Probe>(bytes, "probe", [](wire::Probe::Reader root) {
    return delay_probe{root.getNumber(), root.getSentNs(), root.getIsAnswer()};
  });
}

} // namespace troupe::cluster::members
