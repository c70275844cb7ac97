// The client's acknowledgements of the messages that it has received.

#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/connection/publish_gate.hpp"
#include "actors/clients/groups/group_exits.hpp"
#include "actors/clients/session/session.hpp"

namespace troupe::actors {

using protocol::packet_type;
using protocol::protocol_version;
using protocol::qos;
using protocol::reason_code;

namespace {

bool is_failure(reason_code x) noexcept {
  return static_cast<unsigned>(x) >= 0x80;
}

/// The message with this identifier if it was sent with `level`, and has had no
/// acknowledgement yet; otherwise null.
const protocol::client_session::in_flight*
unacknowledged_at(qos level, protocol::client_session& state,
                  std::uint16_t id) noexcept {
  const auto* open = state.in_flight_with(id);
  return open != nullptr && open->what.qos == level
             && open->now == protocol::client_session::in_flight::state::sent
           ? open
           : nullptr;
}

} // namespace

void session::end_exchange(std::uint16_t packet_identifier,
                           protocol::outbound& x, bool refused) {
  if (durable_)
    extras_->journal.record(packet_identifier, x.position,
                            shard::outbound_state::state::finished);
  settle(x, refused); // Its receipt's report precedes the next checkpoint.
  if (durable_ && !extras_->journal.committing())
    send_notes();
}

bool session::on_pubrec(std::uint16_t packet_identifier, reason_code reason) {
  using ack = protocol::client_session::ack;
  const auto id = packet_identifier;
  auto answer = rules_.on_pubrec(id, is_failure(reason));
  if (answer.what == ack::release) {
    note_receipt(rules_.in_flight_with(id)->what.message,
                 receipt_news::acknowledged);
    if (extras_) // No crash repeats the message after PUBREL.
      extras_->receipts.send(view());
  }
  if (answer.what == ack::settled) {
    end_exchange(id, answer.settled, true);
  } else if (answer.what == ack::unknown
             && unacknowledged_at(qos::at_least_once, rules_, id) != nullptr
             && connection_->tolerates(protocol::deviation::ack_type)) {
    if (!is_failure(reason))
      connection_->send_ack(packet_type::pubrel, id, reason_code::success);
    return false;
  } else if (answer.what == ack::unknown) {
    count(here().numbers().pubrec_missed);
    // After a PUBREL, the client would take the repeated PUBLISH for a new one.
    if (!is_failure(reason) && !recovering() && !rules_.awaits_resend(id))
      connection_->send_ack(packet_type::pubrel, id,
                            version_ == protocol_version::mqtt_5_0
                              ? reason_code::packet_identifier_not_found
                              : reason_code::success);
  } else {
    release(id, answer.settled.position);
  }
  return true;
}

reason_code session::on_ack(const protocol::ack_packet& in) {
  using ack = protocol::client_session::ack;
  auto& numbers = here().numbers();
  const auto id = in.packet_identifier;
  client_events::ack_received(*connection_, rules_, in);
  switch (in.type) {
  case packet_type::puback: {
    count(numbers.puback_received);
    auto answer = rules_.on_puback(id);
    if (answer.what == ack::settled && is_failure(in.reason)
        && answer.settled.group != nullptr && is_inside(connection_->scope())) {
      report_group_failure(here(), answer.settled);
      lose(answer.settled, protocol::drop_reason::refused);
    } else if (answer.what == ack::settled) {
      settle(answer.settled, is_failure(in.reason));
    } else if (const auto* open =
                 unacknowledged_at(qos::exactly_once, rules_, id);
               open != nullptr
               && connection_->tolerates(protocol::deviation::ack_type)) {
      // The client knows no PUBREL, so the exchange ends as after a refusal.
      if (!is_failure(in.reason)) {
        note_receipt(open->what.message, receipt_news::acknowledged);
        client_events::ack_received(*connection_, rules_,
                                    {packet_type::pubrec, id});
      }
      answer = rules_.on_pubrec(id, true);
      end_exchange(id, answer.settled, is_failure(in.reason));
    } else
      count(numbers.puback_missed);
    break;
  }
  case packet_type::pubrec:
    count(numbers.pubrec_received);
    if (!on_pubrec(id, in.reason))
      return on_ack({packet_type::puback, id, in.reason});
    break;
  case packet_type::pubcomp:
    count(numbers.pubcomp_received);
    if (auto answer = rules_.on_pubcomp(id); answer.what == ack::settled)
      end_exchange(id, answer.settled, false);
    else
      count(numbers.pubcomp_missed);
    break;
  default:
    publisher_.on_pubrel(*this, id);
    return reason_code::success;
  }
  if (rules_.has_unsent())
    here().gate().window().note_backlog_ack();
  if (subscriptions_.has_groups() && in.type != packet_type::pubrec)
    subscriptions_.note_ack(here().now());
  if (extras_ || rules_.has_unsent())
    pump();
  return reason_code::success;
}

} // namespace troupe::actors
