// The commands of a client's publications, and the answers of the shards.

#include "actors/clients/client_trace.hpp"
#include "actors/clients/client_view.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/publish_gate.hpp"
#include "actors/clients/session/client_publisher.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/publish_token.hpp"
#include "protocol/codec.hpp"
#include "protocol/publish_digest.hpp"
#include "shard/inbound_probe.hpp"

#include <cassert>
#include <utility>

namespace troupe::actors {

using protocol::packet_type;
using protocol::protocol_version;
using protocol::qos;
using protocol::reason_code;

namespace {

/// The digest that `packet_handler` will give the PUBLISH; 0 if it is invalid.
protocol::publish_digest digest_of_frame(client_link& client,
                                         const protocol::frame& in) {
  auto decoded = protocol::decode_publish(in, client.version());
  if (!decoded)
    return 0;
  auto& packet = decoded.value();
  if (packet.topic.empty())
    packet.topic = client.ensure_aliases().topic_of(packet.topic_alias);
  return packet.topic.empty()
           ? 0
           : digest_of(packet, client.version() == protocol_version::mqtt_5_0);
}

/// Sends PUBACK or PUBREC. Before MQTT 5, a shard's refusal ends the connection
/// instead, unless the client lacks the right: see `client_publisher::refuse`.
void answer_publish(client_link& client, packet_type type, std::uint16_t id,
                    reason_code reason) {
  if (static_cast<unsigned>(reason) >= 0x80
      && client.version() != protocol_version::mqtt_5_0
      && reason != reason_code::not_authorized)
    client.close(reason, "there is no disk space for one of its messages");
  else
    client.send_ack(type, id, reason);
}

} // namespace

// ---- the beginning and the end ---------------------------------------------

inbound_messages& client_publisher::inbound(session& owner) {
  if (!inbound_)
    inbound_ = std::make_unique<inbound_messages>(inbound_messages::options{
      limits_, static_cast<std::uint16_t>(owner.here().dials().shards),
      owner.is_durable(), is_resumed_, is_in_doubt_});
  return *inbound_;
}

void client_publisher::restore(session& owner,
                               const shard::session_record& from) {
  assert(!inbound_);
  is_in_doubt_ = !from.knows_all_inbound;
  if (!from.awaiting_release.empty())
    inbound(owner).restore(from.awaiting_release);
}

void client_publisher::follow(session& owner, std::vector<client_ref> former) {
  if (!former.empty())
    inbound(owner).pending().set_former(std::move(former));
}

void client_publisher::close(session& owner, shard::session_record* to) {
  if (to == nullptr)
    return;
  to->knows_all_inbound = inbound_ ? inbound_->knows_all() : !is_in_doubt_;
  // No fence stops a message of the successor's own node. So it must be in its
  // shard's mailbox before the release lets the successor send a survey.
  if (inbound_ && inbound_->has_proposals())
    owner.here().outboxes().send();
}

void client_publisher::shrink() noexcept {
  if (!inbound_ || !inbound_->is_idle())
    return;
  is_in_doubt_ = !inbound_->knows_all();
  inbound_.reset();
}

// ---- to shards -------------------------------------------------------------

bool client_publisher::waits_for_identifier(session& owner,
                                            const protocol::frame& in) {
  // The Packet Identifier follows the topic, which begins with its length.
  const auto number_at = [&](std::size_t at) {
    return static_cast<std::uint16_t>(in.body[at] << 8 | in.body[at + 1]);
  };
  if (in.body.size() < 4 || in.body.size() - 4 < number_at(0))
    return false; // The decoder rejects it.
  const auto id = number_at(std::size_t{2} + number_at(0));
  auto& messages = inbound(owner);
  auto& client = owner.link();
  const auto digest = messages.is_in_use(id) ? digest_of_frame(client, in) : 0;
  if (messages.is_reused(id, digest)) {
    log_client(owner.here(), client.identity(), log_level::info,
               "publish.identifier_reused",
               "the client has used the Packet Identifier of an unfinished QoS "
               "2 message for another message, which counts as a new one");
    carry_out(owner, messages.abandon(id));
  }
  if (messages.classify(id, digest) != inbound_messages::arrival::too_early)
    return false;
  carry_out(owner, messages.wait());
  return true;
}

void client_publisher::on_pubrel(session& owner, std::uint16_t id) {
  count(owner.here().numbers().pubrel_received);
  carry_out(owner, inbound(owner).on_pubrel(id));
}

void client_publisher::await(session& owner, const protocol::publish_packet& in,
                             shard::publish_command& command, bool once,
                             std::uint16_t shard) {
  auto& on = owner.here();
  auto& client = owner.link();
  auto& pending = inbound(owner).pending();
  const auto bytes = command.message->memory();
  on.gate().window().spend(bytes);
  on.numbers().of(hop::gate).record(client.gate_wait());
  pending.add(shard, bytes,
              in.qos == qos::at_least_once
                ? std::optional{on.now() - client.gate_wait()}
                : std::nullopt);
  if (in.qos == qos::exactly_once)
    inbound_->propose(in.packet_identifier, in.digest);
  if (commit_bound::exceeded(pending.bytes(), on.overload_limits(), false))
    client.slow_down(bytes);
  command.publisher = owner.self();
  command.token =
    publish_token{in.packet_identifier, in.qos, shard, command.logged}.pack();
  if (once)
    command.inbound = {owner.client_id(), owner.incarnation(),
                       in.packet_identifier, in.digest};
  send_fences(owner, command, shard);
}

void client_publisher::send_fences(session& owner,
                                   shard::publish_command& before,
                                   std::uint16_t shard) {
  const auto fences = inbound_->pending().fence(shard);
  for (const auto& former : fences.to_send)
    owner.here().outboxes().to_shard(shard, shard::fence_command{former});
  before.logged = before.logged || fences.needs_log;
}

void client_publisher::send_survey(session& owner, std::uint16_t shard) {
  shard::publish_command command;
  command.message =
    protocol::message::make({.topic = shard::inbound_survey_topic,
                             .qos = qos::exactly_once,
                             .received_at = owner.here().message_now()});
  command.publisher = owner.self();
  command.token = publish_token{0, qos::exactly_once, shard, true}.pack();
  command.inbound = {owner.client_id(), owner.incarnation(), 0};
  send_fences(owner, command, shard);
  owner.here().outboxes().to_shard(shard, std::move(command));
}

void client_publisher::carry_out(session& owner, const inbound_steps& steps) {
  using kind = inbound_step::kind;
  auto& on = owner.here();
  auto& client = owner.link();
  for (const auto& step : steps) {
    const auto id = step.packet_identifier;
    switch (step.what) {
    case kind::pubrec:
      answer_publish(client, packet_type::pubrec, id, step.reason);
      break;
    case kind::pubcomp:
      if (step.reason != reason_code::success)
        count(on.numbers().pubrel_missed);
      client.send_ack(packet_type::pubcomp, id,
                      client.version() == protocol_version::mqtt_5_0
                        ? step.reason
                        : reason_code::success);
      break;
    case kind::note:
    case kind::release:
      on.outboxes().to_shard(
        on.shard_of(owner.client_id()),
        shard::inbound_command{owner.client_id(), owner.epoch(), id, step.shard,
                               step.what == kind::note, owner.self(),
                               step.digest});
      break;
    case kind::survey:
      send_survey(owner, step.shard);
      break;
    case kind::resume:
      client.publications_committed();
      break;
    }
    // A refusal or a failed write may have ended the connection.
    if (&step != &steps.back()
        && on.clients().session_of(owner.self()) == nullptr)
      return;
  }
}

void client_publisher::ask_again(session& owner) {
  if (inbound_)
    carry_out(owner, inbound_->ask_again());
}

void client_publisher::hurry(session& owner) {
  auto& on = owner.here();
  if (has_deferred_) { // This event follows the messages through the inbox.
    const auto marker =
      on.questions().add([&on, self = owner.self()](client_event&) {
        if (auto* waiting = on.clients().session_of(self)) {
          waiting->publisher().has_deferred_ = false;
          waiting->link().publications_committed();
        }
        return false;
      });
    on.router().to_client(marker, subscription_committed{});
  }
  if (on.shared().clustered())
    for (const auto& open : shards())
      on.outboxes().for_shard(open.shard).hurries = true;
}

// ---- from shards -----------------------------------------------------------

void client_publisher::handle(session& owner, const publish_acked& in) {
  auto& on = owner.here();
  auto& messages = inbound(owner);
  const auto token = publish_token::unpack(in.token);
  const auto id = token.packet_identifier;
  if (token.level != qos::at_most_once) {
    ++answers_;
    count(token.logged || in.is_stored ? on.numbers().acked_committed
                                       : on.numbers().acked_direct);
  }
  if (in.reason == reason_code::no_matching_subscribers && token.logged
      && on.tracing())
    trace_cause(on, owner.link().identity(), "unmatched",
                "no subscriber matches");
  const bool is_qos1 = token.level == qos::at_least_once;
  if (const auto arrival = messages.pending().remove(token.shard, is_qos1))
    on.clock().acknowledged(*arrival);
  if (messages.pending().empty())
    owner.link().publications_committed();
  if (is_qos1)
    answer_publish(owner.link(), packet_type::puback, id, in.reason);
  else if (token.level == qos::exactly_once)
    carry_out(owner, messages.on_published(id, token.shard, in.reason));
}

void client_publisher::handle(session& owner, const inbound_surveyed& in) {
  ++answers_;
  carry_out(owner, inbound(owner).on_surveyed(in.shard, in.found));
}

bool client_publisher::handle(session& owner, const inbound_noted& in) {
  const auto steps = inbound(owner).on_noted(in.packet_identifier, in.begun);
  const bool has_postponed = inbound_->has_postponed();
  answers_ += steps.empty() ? 0U : 1U;
  carry_out(owner, steps);
  return has_postponed;
}

} // namespace troupe::actors
