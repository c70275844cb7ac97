// QoS 2 of durable sessions: its states are committed before they are relied
// on, so that a crash brings nothing twice.

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/session/session.hpp"
#include "protocol/publish_rules.hpp"

namespace troupe::actors {

using protocol::qos;
using shard::outbound_state;
using sent_message = protocol::client_session::in_flight;
using protocol::packet_type;
using protocol::reason_code;

// ---- to the client ---------------------------------------------------------

void session::note(std::uint16_t packet_identifier, shard_position position,
                   outbound_state::state now) {
  auto& journal = more().journal;
  journal.record(packet_identifier, position, now);
  if (!journal.committing())
    send_notes(); // else with what comes meanwhile
}

void session::note_sent(sent_message& x) {
  auto& journal = more().journal;
  const auto* progress = extras_->backlog.find(x.what.position.shard);
  const bool stored = progress != nullptr
                      && progress->is_certain(x.what.position.sequence)
                      && x.what.message->qos() != qos::at_most_once;
  if (!stored)
    note_receipt(x.what.message, receipt_news::kept);
  if (!stored && (x.what.group == nullptr || !x.what.position))
    extras_->writer.note_change(); // The record may have it as unsent.
  journal.record_sent(x, stored);
  if (!journal.committing())
    send_notes();
}

void session::handle(const group_taken& in) {
  if (const auto* open = rules_.in_flight_with(in.packet_identifier);
      open != nullptr && open->now == sent_message::state::sent)
    send_in_flight(*open, false);
}

bool session::may_start() const noexcept {
  return connection_->writable() && (!extras_ || extras_->journal.has_room());
}

void session::handle(const outbound_noted&) {
  const auto send = [this](qos2_journal::held_packet& x) {
    if (x.qos0.message) {
      sent_message once;
      once.what = std::move(x.qos0);
      send_in_flight(once, false);
      return;
    }
    const auto* open = rules_.in_flight_with(x.packet_identifier);
    if (open == nullptr)
      return;
    if (x.what == qos2_journal::held_packet::kind::pubrel)
      send_release(x.packet_identifier);
    else if (open->now == sent_message::state::sent)
      send_in_flight(*open, false);
  };
  auto& journal = extras_->journal;
  if (!journal.end_commit(send))
    return;
  send_notes();
  if (!journal.committing())
    journal.release_rest(send);
  if (rules_.has_unsent())
    pump();
}

void session::send_in_flight(const sent_message& x, bool again) {
  protocol::delivery how;
  how.qos = x.what.qos;
  how.retain = x.what.retain;
  how.dup = again; // [MQTT-3.3.1-1]
  how.packet_identifier = x.packet_identifier;
  std::vector<std::uint32_t> ids;
  if (x.what.subscription_identifier != 0)
    ids.push_back(x.what.subscription_identifier);
  if (x.what.more_identifiers)
    ids.insert(ids.end(), x.what.more_identifiers->begin(),
               x.what.more_identifiers->end());
  how.subscription_identifiers = ids;
  await_ack(x.packet_identifier);
  connection_->send(*x.what.message, how);
}

void session::send_release(std::uint16_t packet_identifier) {
  await_ack(packet_identifier);
  connection_->send_ack(packet_type::pubrel, packet_identifier,
                        reason_code::success);
}

} // namespace troupe::actors
