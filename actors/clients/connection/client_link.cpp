#include "actors/clients/connection/client_link.hpp"

#include "actors/clients/access/response_topics.hpp"
#include "actors/clients/client_events.hpp"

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
void close_without_answer(client_reactor& on, client_ref who) {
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
  client_events::message_sent(*this, message, how);
  ++publishes_sent_;
  count(here().numbers().packets_sent);
  count(here().numbers().publish_sent);
  wants_flush();
}

void client_link::encode(const protocol::message& message,
                         const protocol::delivery& how) {
  auto& to = out();
  const auto now =
    here().shared().downtime.for_expiry(message, here().message_now());
  if (message.source() == nullptr ? message.payload().size() < borrow_from
                                  : blocked()) {
    protocol::encode_message(to.bytes(), message, how, version_, now);
    return;
  }
  auto body = protocol::packet_as_read(message, how, version_);
  if (body.empty()) {
    protocol::encode_message_head(to.bytes(), message, how, version_, now);
    body = message.payload();
  }
  to.borrow(message, body);
}

void client_link::encode_for_this_client(const protocol::message& published,
                                         protocol::delivery how) {
  const auto translated = mount_size_ != 0
                            ? unmount_response_topic(tenant_name(), published)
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
  client_events::packet_sent(*this, type, packet_identifier, {&reason, 1});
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
  client_events::packet_sent(*this, packet_type::suback, packet_identifier,
                             reasons);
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
  client_events::packet_sent(*this, packet_type::unsuback, packet_identifier,
                             reasons);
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

void client_link::send_connack(const protocol::connack_packet& packet) {
  if (protocol::encode_connack(out().bytes(), packet, version_,
                               packet_limit_)) {
    count(here().numbers().connack_sent);
    count(here().numbers().packets_sent);
  }
  if (packet.reason == reason_code::success)
    wants_flush();
}

void client_link::send_pingresp() {
  protocol::encode_pingresp(out().bytes());
  count(here().numbers().pingresp_sent);
  count(here().numbers().packets_sent);
  wants_flush();
}

std::chrono::milliseconds client_link::blocked_for() const noexcept {
  return blocked() ? std::chrono::duration_cast<std::chrono::milliseconds>(
                       here().now() - writer_.blocked_since())
                   : std::chrono::milliseconds{0};
}

void client_link::take_terms(const login::terms& said) noexcept {
  version_ = said.version;
  packet_limit_ = said.packet_limit;
  problem_information_ = said.problem_information;
}

topic_aliases& client_link::ensure_aliases() {
  if (!aliases_)
    aliases_ = std::make_unique<topic_aliases>(0);
  return *aliases_;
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

void client_link::close_after_lost_subscription() {
  count(here().numbers().ended_subscription);
  close(reason_code::not_authorized,
        "the ACL no longer allows one of its subscriptions");
}

std::string client_link::peer() const {
  return peer_.size() != 0 ? peer_.to_string() : std::string{};
}

void client_link::hold_buffers() {
  if (holds_buffers_ || here().tuning().idle_buffer_release.count() == 0)
    return;
  holds_buffers_ = true;
  here().housekeeping().release_later(self_);
}

void client_link::wants_flush() {
  hold_buffers();
  // Both of these end by writing all that is left.
  if (writer_.is_writing() || writer_.is_held())
    return;
  if (writer_.is_blocked() || !writer_.has_buffer()
      || (writer_.size() < write_early
          && !here().tuning().flush_each_message)) {
    here().at_end_of_turn(*this);
    return;
  }
  // What is acknowledged must be in its receivers' mailboxes.
  here().outboxes().send();
  write(false);
}

} // namespace troupe::actors
