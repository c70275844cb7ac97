#include "actors/clients/session/session_sender.hpp"

#include <cassert>
#include <utility>

namespace troupe::actors {

void session_sender::handle(send_event event,
                            const protocol::client_session& delivery) noexcept {
  if (event == send_event::acl_answered)
    lasting_ = lasting_ - send_reasons{send_reason::acl};
  else if (event == send_event::bundle_sent)
    lasting_ = lasting_ - send_reasons{send_reason::bundle};
  else if (delivery.queued() != 0) {
    checks_queue_ = true;
    is_idle_ = false;
  }
}

std::optional<send_turn>
session_sender::next(protocol::client_session& delivery) {
  if (const auto* open = delivery.next_resend())
    return send_turn{copy_kind::repeated, &open->what, open->packet_identifier};
  if (const auto* first = delivery.next_queued())
    return send_turn{copy_kind::queued, first};
  return std::nullopt;
}

std::optional<send_step>
session_sender::follow_acl(copy_kind kind,
                           std::optional<auth::decision> answer) {
  if (!answer)
    return send_step{send_action::ask_acl};
  if (answer == auth::decision::allow)
    return std::nullopt;
  if (answer != auth::decision::later)
    return send_step{send_action::drop, {}, protocol::drop_reason::not_allowed};
  begin(send_reason::acl);
  checks_queue_ = checks_queue_ || kind == copy_kind::fresh;
  return send_step{send_action::wait, {send_reason::acl}};
}

void session_sender::take(protocol::client_session& delivery, send_turn turn,
                          protocol::outbound& taken) {
  assert(turn.kind != copy_kind::fresh);
  if (turn.kind == copy_kind::overdue)
    return;
  if (turn.packet_identifier != 0) {
    delivery.take_resend(turn.packet_identifier);
    return;
  }
  if (turn.kind == copy_kind::witness) {
    taken = delivery.take_queued_at(turn.queue_index);
  } else {
    [[maybe_unused]] const bool has_taken = delivery.take_queued(taken);
    assert(has_taken);
  }
  checks_queue_ = checks_queue_ && delivery.queued() != 0;
}

std::vector<session_sender::dropped_copy>
session_sender::enqueue(protocol::client_session& delivery,
                        protocol::outbound&& copy, bool is_durable,
                        bool had_room) {
  using protocol::drop_reason;
  using protocol::qos;
  std::vector<dropped_copy> dropped;
  const bool is_owed = is_durable && copy.qos != qos::at_most_once;
  // `mqtt.upgrade_qos` must not let a QoS 0 message displace a stored one.
  if (is_owed && !had_room && copy.message->qos() == qos::at_most_once
      && delivery.queue_full())
    dropped.push_back({std::move(copy), drop_reason::qos0_slow});
  // The sender of a group's message has decided that there is room.
  else if ((is_owed && had_room)
           || (copy.group != nullptr && delivery.queue_full()))
    delivery.enqueue_accepted(std::move(copy));
  else
    delivery.enqueue(std::move(copy),
                     [&](protocol::outbound&& lost, drop_reason why) {
                       dropped.push_back({std::move(lost), why});
                     });
  return dropped;
}

} // namespace troupe::actors
