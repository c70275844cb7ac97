#include "cluster/members/ticket_exchange.hpp"

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace troupe::cluster::members {

namespace {

using ticket_key = net::ticket_keys::key;
using ticket_secret = net::ticket_keys::secret;
static_assert(sizeof(ticket_secret) == 112, "see peer.capnp");

void write_ticket_key(wire::TicketKeys::Key::Builder out, const ticket_key& key,
                      ticket_exchange::time_point now) {
  const ticket_secret& secret = key;
  out.setSecret({reinterpret_cast<const capnp::byte*>(&secret), sizeof secret});
  // It is rounded down, so that passing a key on does not prolong it.
  out.setSecondsLeft(static_cast<std::uint32_t>((key.expires_at - now)
                                                / std::chrono::seconds{1}));
}

ticket_key read_ticket_key(wire::TicketKeys::Key::Reader in,
                           ticket_exchange::time_point now) {
  ticket_secret secret;
  const auto bytes = in.getSecret();
  if (bytes.size() != sizeof secret)
    throw shard::record_error{"a key of session tickets has the wrong size"};
  std::memcpy(&secret, bytes.begin(), sizeof secret);
  return {secret, now + std::chrono::seconds{in.getSecondsLeft()}};
}

} // namespace

void ticket_exchange::follow(std::uint64_t revision,
                             std::vector<known_node> members) {
  const std::lock_guard lock(mutex_);
  if (revision <= revision_)
    return;
  const auto has_left = [&members](const known_node& node) {
    const auto at =
      std::ranges::find(members, node.number, &known_node::number);
    return at == members.end() || at->name != node.name;
  };
  if (std::ranges::any_of(members_, has_left)) {
    keys_.clear();
    dropped_at_ = std::max(dropped_at_, revision_ + 1);
  }
  revision_ = revision;
  members_ = std::move(members);
  is_due_ = true;
}

void ticket_exchange::link_came_up() {
  const std::lock_guard lock(mutex_);
  is_due_ = true;
}

void ticket_exchange::send_if_due(time_point now) {
  std::unique_lock lock(mutex_);
  auto keys = keys_.all(now);
  if (!std::exchange(is_due_, false)
      && std::ranges::equal(keys, sent_, {}, &ticket_key::name,
                            &ticket_key::name))
    return;
  sent_ = std::move(keys);
  const auto bytes = wire::build<wire::TicketKeys>(
    sent_.size() * 2 * sizeof(ticket_key), [&](wire::TicketKeys::Builder out) {
      out.setListRevision(revision_);
      out.setDroppedAt(dropped_at_);
      auto list = out.initKeys(static_cast<unsigned>(sent_.size()));
      for (unsigned i = 0; i < list.size(); ++i)
        write_ticket_key(list[i], sent_[i], now);
    });
  std::vector<links::letter> letters;
  for (const auto& node : members_)
    if (node.number != self_)
      letters.push_back({node.number, links::lane::bulk,
                         channel_of(letter_kind::ticket_keys, 0), bytes});
  lock.unlock();
  transport_.send(letters);
}

void ticket_exchange::receive(links::node_id from, links::bytes_view bytes,
                              time_point now) {
  const std::lock_guard lock(mutex_);
  wire::parse<wire::TicketKeys>(
    bytes, "list of ticket keys", [&](wire::TicketKeys::Reader in) {
      // The node with the older list sends again when it has the newer one.
      if (in.getListRevision() != revision_
          || !std::ranges::contains(members_, from, &known_node::number))
        return;
      std::vector<ticket_key> keys;
      keys.reserve(in.getKeys().size());
      for (const auto key : in.getKeys())
        keys.push_back(read_ticket_key(key, now));
      if (in.getDroppedAt() > dropped_at_) {
        keys_.clear();
        dropped_at_ = in.getDroppedAt();
      }
      if (in.getDroppedAt() == dropped_at_)
        keys_.add(keys);
      is_due_ = is_due_ || in.getDroppedAt() < dropped_at_
                || keys_.all(now).size() > keys.size();
    });
}

} // namespace troupe::cluster::members
