#include "actors/clients/connection/packet_handler.hpp"

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/access/shared_refusals.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/events/client_hooks.hpp"
#include "actors/clients/login/login_runner.hpp"
#include "actors/clients/session/session.hpp"
#include "protocol/publish_digest.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::packet_type;
using protocol::reason_code;

namespace {

using packet_dismissal = packet_handler::dismissal;

/// Keeps the making of strings out of the functions that every packet passes.
[[gnu::noinline]] packet_handler::result violation_of(reason_code why,
                                                      const char* cause) {
  return packet_dismissal::violation(why, cause);
}

/// @param cause  for an answer other than success
packet_handler::result result_of(reason_code answer, const char* cause) {
  if (answer == reason_code::success)
    return packet_handler::handled{};
  return violation_of(answer, cause);
}

packet_handler::result handle_ack(const packet_handler::parts& of,
                                  const protocol::frame& in) {
  const auto ack = protocol::decode_ack(in, of.client.version());
  if (!ack)
    return violation_of(ack.error(), "malformed acknowledgement");
  return result_of(of.its_session.on_ack(ack.value()),
                   "acknowledgement out of order");
}

[[gnu::noinline]] packet_handler::result
handle_ping(connection& client, const protocol::frame& in) {
  count(client.here().numbers().pingreq_received);
  if (const auto ok = protocol::decode_ping(in, client.version()); !ok)
    return packet_dismissal::violation(ok.error(), "malformed PINGREQ");
  client.send_pingresp();
  client_events::pinged(client);
  return packet_handler::handled{};
}

/// The client proves again who it is.
[[gnu::noinline]] packet_handler::result
handle_auth(connection& client, const protocol::frame& in) {
  using outcome = auth_exchange::answer::outcome;
  auto& on = client.here();
  count(on.numbers().auth_received);
  if (client.version() != protocol::protocol_version::mqtt_5_0
      || !client.account().exchange) // [MQTT-4.12.0-7]
    return packet_dismissal::violation(reason_code::protocol_error,
                                       "AUTH without an Authentication Method");
  auto& exchange = *client.account().exchange;
  const auto answer =
    exchange.receive(in, true, client.identity(),
                     {on.shared().admission, on.numbers(), on.now()});
  switch (answer.what) {
  case outcome::challenge:
    client.send_auth(reason_code::continue_authentication, exchange.method(),
                     answer.data);
    return packet_handler::handled{};
  case outcome::success:
    client.send_auth(reason_code::success, exchange.method(), answer.data);
    return packet_handler::handled{};
  case outcome::violation:
    return packet_dismissal::violation(answer.reason,
                                       std::string{answer.cause});
  case outcome::failure:
    break;
  }
  if (answer.locked) {
    auto who = client.identity();
    if (!answer.who.user_name.empty())
      who.user_name = answer.who.user_name;
    shared_refusals{on.shared()}.share(*answer.locked, who);
    log_lock(on, *answer.locked, who);
  }
  client.view().log(log_level::info, "reauthentication.refused", answer.cause);
  return packet_dismissal{packet_dismissal::kind::refusal, answer.reason,
                          "re-authentication failed"}; // [MQTT-4.12.1-2]
}

/// What the ACL and the hooks have decided about a PUBLISH.
struct publish_verdict {
  bool is_allowed = true;
  device_publication device{};
  hooked_packet* hooked = nullptr; ///< null: no hook has seen it
};

/// Gives an allowed PUBLISH the topic of a rewrite rule, or refuses it.
/// @returns whether the packet's topic lies in `room` now.
[[gnu::noinline]] bool rewrite_packet(const connection& client,
                                      protocol::publish_packet& packet,
                                      publish_verdict& verdict,
                                      std::string& room) {
  const auto* const rules = rewrites_of(client.scope());
  if (rules == nullptr || !verdict.is_allowed || verdict.hooked != nullptr)
    return false;
  auto made = rules->of_publication(packet.topic, rewritten_client(client));
  if (!made) {
    client.view().log(log_level::warning, "rewrite.refused",
                      made.error().message, packet.topic);
    verdict.is_allowed = false;
    verdict.device.has_failed_rewrite = true;
  }
  if (!made || made->topic.empty())
    return false;
  packet.topic = room = std::move(made->topic);
  verdict.device.is_unmounted = made->is_unmounted;
  return true;
}

/// With this in place of its frame, a packet is not forwarded as it was read.
const protocol::frame rewritten_frame{};

packet_handler::result publish_decided(const packet_handler::parts& of,
                                       const protocol::frame& in,
                                       const protocol::publish_packet& packet,
                                       const publish_verdict& verdict) {
  auto& client = of.client;
  auto& on = client.here();
  auto* const hooked = verdict.hooked;
  if (client.mount_size() != 0)
    client_access::count_publish(on, client.account(), packet.payload.size());
  if (client.scope().options().messages_rate.count != 0)
    client.charge({.messages = 1});
  if (auto* looked_at = on.watched())
    looked_at->topics.add(packet.topic, packet.payload.size());
  if (hooked != nullptr && hooked->has_failed()) [[unlikely]] {
    note_hook_failure(client, packet);
    if (packet.qos == protocol::qos::at_most_once)
      return packet_handler::handled{};
    // Many clients take any PUBACK for a success, but repeat a message that has
    // none.
    return packet_dismissal{packet_dismissal::kind::failure,
                            reason_code::server_busy,
                            std::string{hook_failure_text}};
  }
  const auto answer = hooked != nullptr
                        ? hooked->publish(of.its_session, packet)
                        : of.its_session.publisher().on_publish(
                            of.its_session, packet, in, verdict.is_allowed,
                            verdict.device, nullptr);
  if (answer == reason_code::success) {
    if (on.slows_publishers())
      client.slow_down(packet.payload.size());
    return packet_handler::handled{};
  }
  if (answer != reason_code::payload_format_invalid)
    return packet_dismissal::violation(answer,
                                       wrong_publish(answer, client.scope()));
  return packet_dismissal{packet_dismissal::kind::refusal, answer,
                          "a message has failed a schema validation"};
}

} // namespace

packet_handler::dismissal packet_handler::dismissal::acl_failure(bool is_busy) {
  // DISCONNECT has no Reason Code 0x88.
  return {kind::failure,
          is_busy ? reason_code::server_busy : reason_code::unspecified_error,
          login::authorization_failed(is_busy ? auth::decision::busy
                                              : auth::decision::failure)
            .cause};
}

inline bool packet_handler::looks_again(const parts& of) const noexcept {
  return done_in_part_ || of.access.looks_again();
}

packet_handler::result packet_handler::handle(const parts& of,
                                              const protocol::frame& in) {
  if (!looks_again(of))
    client_events::packet_received(of.client, in);
  switch (in.type()) {
  case packet_type::publish:
    return on_publish(of, in);
  case packet_type::puback:
  case packet_type::pubrec:
  case packet_type::pubrel:
  case packet_type::pubcomp:
    return handle_ack(of, in);
  case packet_type::subscribe:
  case packet_type::unsubscribe:
    return on_request(of, in);
  case packet_type::pingreq:
    return handle_ping(of.client, in);
  case packet_type::disconnect:
    return on_disconnect(of, in);
  case packet_type::auth:
    return handle_auth(of.client, in);
  case packet_type::connect: // a second one [MQTT-3.1.0-2]
    return violation_of(reason_code::protocol_error, "a second CONNECT");
  default:
    return violation_of(reason_code::protocol_error,
                        "a packet that only servers send");
  }
}

packet_handler::result packet_handler::on_request(const parts& of,
                                                  const protocol::frame& in) {
  const bool subscribes = in.type() == packet_type::subscribe;
  if (!looks_again(of)) {
    auto& numbers = of.client.here().numbers();
    count(subscribes ? numbers.subscribe_received
                     : numbers.unsubscribe_received);
    client_events::request_received(of.client, in);
  }
  auto& its = of.its_session;
  auto answer = reason_code::success;
  if (done_in_part_) {
    answer = its.ask(&subscription_handler::resume_request, in);
  } else if (subscribes) {
    const auto packet = protocol::decode_subscribe(in, of.client.version());
    if (!packet)
      return dismissal::violation(packet.error(), "malformed SUBSCRIBE");
    answer = its.ask(&subscription_handler::on_subscribe, packet.value());
  } else {
    const auto packet = protocol::decode_unsubscribe(in, of.client.version());
    if (!packet)
      return dismissal::violation(packet.error(), "malformed UNSUBSCRIBE");
    answer = its.ask(&subscription_handler::on_unsubscribe, packet.value());
  }
  done_in_part_ = its.requests().has_open();
  if (answer == reason_code::server_unavailable
      || answer == reason_code::server_busy) {
    // A takeover can skip a PUBLISH, but not a request that is done in part.
    if (!of.is_taken_over && of.access.pause_packet(of.client.here()))
      return held{wait_reason::subscribe_acl};
    return dismissal::acl_failure(answer == reason_code::server_busy);
  }
  return result_of(answer, subscribes ? "bad SUBSCRIBE" : "bad UNSUBSCRIBE");
}

std::optional<packet_handler::dismissal>
packet_handler::resolve_alias(const parts& of,
                              protocol::publish_packet& packet) {
  auto& client = of.client;
  auto& aliases = client.ensure_aliases();
  auto alias_max = told_topic_alias_max_;
  if (client.is_lenient() && packet.topic_alias > alias_max
      && packet.topic_alias <= client.limits().max_topic_alias
      && aliases.fits(packet, client.limits().max_topic_alias_bytes)
      && (looks_again(of)
          || client.tolerates(protocol::deviation::topic_alias)))
    alias_max = packet.topic_alias;
  if (auto wrong = aliases.resolve(packet, alias_max))
    return dismissal::violation(wrong->reason, std::move(wrong->cause));
  return std::nullopt;
}

packet_handler::result packet_handler::on_publish(const parts& of,
                                                  const protocol::frame& in) {
  auto& client = of.client;
  auto& on = client.here();
  publish_verdict verdict;
  if (!looks_again(of)) {
    count(on.numbers().publish_received);
    ++publishes_;
  } else {
    verdict.hooked = of.access.hook_answer();
  }
  auto decoded = protocol::decode_publish(in, client.version());
  if (!decoded)
    return dismissal::violation(decoded.error(), "malformed PUBLISH");
  auto& packet = decoded.value();
  if (packet.topic_alias != 0)
    if (auto wrong = resolve_alias(of, packet))
      return std::move(*wrong);
  if (packet.qos == protocol::qos::exactly_once)
    packet.digest = digest_of(
      packet, client.version() == protocol::protocol_version::mqtt_5_0);
  const bool needs_decision =
    packet.topic.starts_with('$')
    || (client.asks_rules() && !of.access.repeats_allowed(on, packet));
  const auto allowed =
    needs_decision && verdict.hooked == nullptr
      ? of.access.may_publish(client.view(), packet, verdict.device)
      : auth::decision::allow;
  if (allowed == auth::decision::later
      || (auth::is_failure(allowed) && of.access.pause_packet(on)))
    return held{wait_reason::publish_acl};
  if (auth::is_failure(allowed))
    return dismissal::acl_failure(allowed == auth::decision::busy);
  if (allowed == auth::decision::deny && on.access().disconnects_denied)
    return dismissal{dismissal::kind::refusal, reason_code::not_authorized,
                     "a PUBLISH is not authorized"};
  verdict.is_allowed = allowed == auth::decision::allow;
  std::string room;
  const bool is_rewritten =
    client.limits().rewrites && rewrite_packet(client, packet, verdict, room);
  if (on.hooks_want(hook_point::message_publish)) [[unlikely]] {
    if (verdict.hooked == nullptr && verdict.is_allowed
        && of.access.hold_for(on, hook_publish(client, packet, verdict.device,
                                               of.buffered > in.size)))
      return held{wait_reason::hook};
  }
  return publish_decided(of, is_rewritten ? rewritten_frame : in, packet,
                         verdict);
}

packet_handler::result
packet_handler::on_disconnect(const parts& of,
                              const protocol::frame& in) const {
  count(of.client.here().numbers().disconnect_received);
  const auto packet =
    protocol::decode_disconnect(in, of.client.version(), true);
  if (!packet)
    return dismissal::violation(packet.error(), "malformed DISCONNECT");
  if (const auto& wanted = packet.value().session_expiry_interval) {
    if (!outlives_connection_ && *wanted != 0) // 3.14.2.2.2
      return dismissal::violation(
        reason_code::protocol_error,
        "DISCONNECT makes a transient session durable");
    if (of.its_session.expiry_interval() != 0)
      of.its_session.set_expiry_interval(
        std::min(shard::asked_interval(*wanted),
                 of.client.limits().max_session_expiry_interval));
  }
  return farewell{packet.value().reason, packet.value().user_properties};
}

} // namespace troupe::actors
