// QoS 2 of durable sessions: its states are committed before they are relied
// on, so that a crash brings nothing twice.

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/groups/group_exits.hpp"
#include "actors/clients/session/delivery_packets.hpp"
#include "actors/clients/session/session.hpp"
#include "protocol/publish_rules.hpp"

namespace troupe::actors {

using protocol::qos;
using shard::outbound_state;
using sent_message = protocol::client_session::in_flight;

// ---- to the client ---------------------------------------------------------

void session::release(std::uint16_t packet_identifier,
                      shard_position position) {
  if (!durable_)
    return send_release(*connection_, rules_, packet_identifier);
  auto& journal = extras_->journal;
  journal.record(packet_identifier, position, outbound_state::state::released);
  if (!journal.committing())
    send_notes(); // else with what comes meanwhile
}

void session::send_first(sent_message& x) {
  auto& numbers = here().numbers();
  const bool is_qos2 = x.what.qos == qos::exactly_once;
  count(numbers.messages_delivered);
  count(is_qos2 ? numbers.qos2_sent : numbers.qos1_sent);
  if (!is_qos2 || !durable_) {
    if (is_qos2 && x.what.group != nullptr && x.what.position)
      bind_to_member(view(), x);
    else if (extras_ && extras_->journal.holds_publishes())
      extras_->journal.hold_back(x.packet_identifier, {});
    else
      send_in_flight(*connection_, rules_, x, false);
    return;
  }
  // A crash must not give it another Packet Identifier.
  auto& journal = extras_->journal;
  const auto* progress = extras_->backlog.find(x.what.position.shard);
  const bool stored = progress != nullptr
                      && progress->is_certain(x.what.position.sequence)
                      && x.what.message->qos() != qos::at_most_once;
  if (!stored)
    note_receipt(x.what.message, receipt_news::kept);
  if (!stored && (x.what.group == nullptr || !x.what.position))
    extras_->writer.note_change(); // The record may have it as unsent.
  journal.record_sent(x, stored);
  sender_.expect_waits();
  if (!journal.committing())
    send_notes();
}

void session::handle(const group_taken& in) {
  if (const auto* open = rules_.in_flight_with(in.packet_identifier);
      open != nullptr && open->now == sent_message::state::sent)
    send_in_flight(*connection_, rules_, *open, false);
}

void session::handle(const outbound_noted&) {
  const auto send = [this](qos2_journal::held_packet& x) {
    if (x.qos0.message) {
      sent_message once;
      once.what = std::move(x.qos0);
      send_in_flight(*connection_, rules_, once, false);
      return;
    }
    const auto* open = rules_.in_flight_with(x.packet_identifier);
    if (open == nullptr)
      return;
    if (x.what == qos2_journal::held_packet::kind::pubrel)
      send_release(*connection_, rules_, x.packet_identifier);
    else if (open->now == sent_message::state::sent)
      send_in_flight(*connection_, rules_, *open, false);
  };
  auto& journal = extras_->journal;
  if (!journal.end_commit(send))
    return;
  send_notes();
  // A write may let further packets join those that are being released.
  while (!journal.committing() && journal.holds_publishes())
    journal.release_rest(send);
  if (rules_.has_unsent())
    pump();
}

} // namespace troupe::actors
