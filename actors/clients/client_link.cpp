#include "actors/clients/client_link.hpp"

#include "actors/clients/client_trace.hpp"
#include "actors/hooks/hook_events.hpp"
#include "actors/rules/event_reports.hpp"
#include "actors/tenants/response_topics.hpp"

namespace troupe::actors {

using protocol::packet_type;
using protocol::reason_code;

namespace {

/// Payloads of this size are not copied into the output; those that are still
/// where they were read never are.
constexpr std::size_t borrow_from = 8'192;
/// So much output is written at once, while it is in the processor's cache:
/// waiting for more would save no call worth saving.
constexpr std::size_t write_early = 128 * 1'024;

/// The session is in the middle of the request, so this closes a moment later.
void close_without_answer(reactor& on, client_ref who) {
  on.clients().send(
    who,
    kick{protocol::reason_code::packet_too_large, false,
         "the answer to its request exceeds the client's Maximum Packet Size"});
}

} // namespace

void client_link::send(const protocol::message& message,
                       const protocol::delivery& how) {
  if (writer_.is_closed())
    return;
  if (mount_size_ != 0 || (aliases_ && aliases_->gives()))
    encode_for_this_client(message, how);
  else
    encode(message, how);
  out().times().note(how.retain ? hop_times::never : due_since(message),
                     here().now(), publishes_sent_);
  if (here().tracing())
    trace_sent(message, how);
  if (here().rules_want(rule_event::message_delivered))
    report_delivered(here(), *this, message, how.qos);
  if (here().hooks_want(hook_point::message_delivered)) [[unlikely]]
    notify_delivery(hook_point::message_delivered, *this, message, how.qos);
  ++publishes_sent_;
  count(here().numbers().packets_sent);
  count(here().numbers().publish_sent);
  wants_flush();
}

void client_link::encode(const protocol::message& message,
                         const protocol::delivery& how) {
  auto& to = out();
  const bool small =
    message.source() == nullptr && message.payload().size() < borrow_from;
  if (small || blocked()) {
    protocol::encode_message(to.bytes(), message, how, version_,
                             here().message_now());
    return;
  }
  auto body = protocol::packet_as_read(message, how, version_);
  if (body.empty()) {
    protocol::encode_message_head(to.bytes(), message, how, version_,
                                  here().message_now());
    body = message.payload();
  }
  to.borrow(message, body);
}

void client_link::encode_for_this_client(const protocol::message& published,
                                         protocol::delivery how) {
  const auto translated =
    mount_size_ != 0
      ? unmount_response_topic(here().shared(), tenant_name(), published)
      : message_ptr{};
  const auto& message = translated ? *translated : published;
  how.topic_prefix = prefix_of(message.topic());
  if (account_ && account_->membership) {
    auto& tenant = account_->membership->tenant();
    tenant.count(here().index(), tenant_counter::messages_sent);
    tenant.count(here().index(), tenant_counter::bytes_sent,
                 message.payload().size());
  }
  encode(message, aliases_ && aliases_->gives()
                    ? aliases_->name(message, how, version_, packet_limit_)
                    : how);
}

void client_link::send_ack(packet_type type, std::uint16_t packet_identifier,
                           reason_code reason) {
  if (writer_.is_closed() || here().shared().superseded.load())
    return;
  auto& numbers = here().numbers();
  switch (type) {
  case packet_type::puback:
    count(numbers.puback_sent);
    break;
  case packet_type::pubrec:
    count(numbers.pubrec_sent);
    break;
  case packet_type::pubrel:
    count(numbers.pubrel_sent);
    break;
  default:
    count(numbers.pubcomp_sent);
  }
  count(numbers.packets_sent);
  protocol::ack_packet packet;
  packet.type = type;
  packet.packet_identifier = packet_identifier;
  packet.reason = reason;
  protocol::encode_ack(out().bytes(), packet, version_, packet_limit_);
  if (here().tracing())
    trace_out(type, packet_identifier, {&reason, 1});
  wants_flush();
}

void client_link::send_suback(std::uint16_t packet_identifier,
                              std::span<const reason_code> reasons) {
  if (here().shared().superseded.load())
    return;
  protocol::suback_packet packet;
  packet.packet_identifier = packet_identifier;
  packet.reasons = reasons;
  if (!protocol::encode_suback(out().bytes(), packet, version_, packet_limit_))
    return close_without_answer(here(), self_);
  count(here().numbers().suback_sent);
  if (here().tracing())
    trace_out(packet_type::suback, packet_identifier, reasons);
  count(here().numbers().packets_sent);
  wants_flush();
}

void client_link::send_unsuback(std::uint16_t packet_identifier,
                                std::span<const reason_code> reasons) {
  if (here().shared().superseded.load())
    return;
  protocol::unsuback_packet packet;
  packet.packet_identifier = packet_identifier;
  packet.reasons = reasons;
  if (!protocol::encode_unsuback(out().bytes(), packet, version_,
                                 packet_limit_))
    return close_without_answer(here(), self_);
  if (here().tracing())
    trace_out(packet_type::unsuback, packet_identifier, reasons);
  count(here().numbers().unsuback_sent);
  count(here().numbers().packets_sent);
  wants_flush();
}

void client_link::send_auth(reason_code reason, std::string_view method,
                            protocol::bytes_view data) {
  protocol::auth_packet packet;
  packet.reason = reason;
  packet.method = method; // [MQTT-4.12.0-5]
  if (!data.empty())
    packet.data = data;
  protocol::encode_auth(out().bytes(), packet, packet_limit_);
  count(here().numbers().auth_sent);
  count(here().numbers().packets_sent);
  wants_flush();
}

const client_account& client_link::account() const noexcept {
  static const client_account anonymous{};
  return account_ ? *account_ : anonymous;
}

bool client_link::tolerates(protocol::deviation kind) {
  if (is_lenient_)
    deviations_.add(kind, here().numbers());
  return is_lenient_;
}

std::string client_link::peer() const {
  return peer_.size() != 0 ? peer_.to_string() : std::string{};
}

void client_link::hold_buffers() {
  if (holds_buffers_ || here().dials().idle_buffer_release.count() == 0)
    return;
  holds_buffers_ = true;
  here().release_later(self_);
}

void client_link::wants_flush() {
  hold_buffers();
  // Both of these end by writing all that is left.
  if (writer_.is_writing() || writer_.is_held())
    return;
  if (writer_.is_blocked() || !writer_.has_buffer()
      || (writer_.size() < write_early && !here().dials().flush_each_message)) {
    here().at_end_of_turn(*this);
    return;
  }
  // What is acknowledged must be in its receivers' mailboxes.
  here().outboxes().send();
  write(false);
}

// ---- traces ----------------------------------------------------------------

trace_mask client_link::traces_of_this() const {
  return traces_of_client(here(), identity());
}

trace_event client_link::trace_line(std::string_view event) const {
  return client_trace_line(here(), identity(), event);
}

trace_event client_link::trace_line(std::string_view event,
                                    const protocol::message& what) const {
  const auto who = identity();
  auto line = here().trace_line(event, what);
  line.text("client", who.client_id).some("user", who.shown_user_name());
  return line;
}

void client_link::trace_out(
  packet_type type, std::uint16_t packet_identifier,
  std::span<const protocol::reason_code> reasons) const {
  const auto to = traces_of_this();
  if (to == 0)
    return;
  auto line = trace_line("out");
  line.text("packet", protocol::to_string(type));
  if (packet_identifier != 0)
    line.number("packet_identifier", packet_identifier);
  if (reasons.size() == 1) {
    line.reason(reasons[0]);
  } else if (!reasons.empty()) {
    std::string all;
    for (const auto x : reasons)
      all.append(all.empty() ? "" : " ")
        .append(std::to_string(static_cast<int>(x)));
    line.text("reasons", all);
  }
  write_trace(to, std::move(line));
}

void client_link::trace_sent(const protocol::message& what,
                             const protocol::delivery& how) const {
  const auto to = traces_of_this() | here().traces_of(what);
  if (to == 0)
    return;
  auto line = trace_line("sent", what);
  line.number("qos", static_cast<int>(how.qos));
  if (how.packet_identifier != 0)
    line.number("packet_identifier", how.packet_identifier);
  if (how.dup)
    line.flag("dup", true);
  if (how.retain)
    line.flag("retain", true);
  if (what.is_live())
    line.number("after_us",
                std::chrono::duration_cast<std::chrono::microseconds>(
                  here().exact_now() - here().arrival_of(what))
                  .count());
  if (blocked())
    line.flag("socket_full", true);
  write_trace(to, std::move(line));
}

} // namespace troupe::actors
