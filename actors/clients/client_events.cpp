#include "actors/clients/client_events.hpp"

#include "actors/clients/access/client_certificates.hpp"
#include "actors/clients/client_trace.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/events/event_reports.hpp"
#include "actors/clients/events/hook_events.hpp"
#include "actors/clients/events/presence_reports.hpp"
#include "actors/clients/message_trace.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/devices/device_hub.hpp"
#include "auth/lockout_name.hpp"
#include "devices/login_proof.hpp"
#include "devices/topics.hpp"

namespace troupe::actors::client_events {

using protocol::packet_type;
using protocol::reason_code;

namespace {

/// Logs the presence of a registered device. Other clients have none.
void report_presence(const client_view& client, std::uint64_t epoch,
                     bool online, std::int64_t at_ms, std::string_view reason) {
  if (client.account.device_login == 0)
    return;
  auto& node = client.on.shared();
  const bool is_first_report = online || (epoch == 0 && node.clustered());
  node.devices->presence.report(
    node, {.name = std::string{client.client_id},
           .online = online,
           .order = node.clustered() ? epoch : 0,
           .login_version = client.account.device_login,
           .connection = shard::connection_number(client.self),
           .at_ms = at_ms,
           .detail = online ? client.peer.address() : std::string{reason},
           .certificate =
             is_first_report ? reportable_certificate(client) : std::nullopt});
}

shard::presence_command presence_of(const connection& client, bool is_online) {
  using kind = shard::presence_command::kind;
  using stage = shard::announcement::stage;
  const auto& its = *client.its_session();
  auto& on = client.here();
  shard::presence_command made{
    .what = is_online ? kind::begins : kind::ends,
    .client_id = its.client_id(),
    .epoch = its.epoch(),
    .connection = {is_online ? stage::open : stage::ended,
                   shard::node_of(on.shared().options.life),
                   client.connected_at_ms()}};
  if (on.rules_want(rule_event::client_disconnected)
      || on.hooks_want(hook_point::client_disconnected))
    made.connection.peer = client.remote().to_string();
  return made;
}

/// Whether the shard has to decide if the connection's events are outdated.
bool asks_shard(const connection& client) {
  return client.announces() || client.here().shared().clustered();
}

void publish_presence(const connection& client,
                      shard::presence_command&& report) {
  if (!asks_shard(client))
    publish_unordered(client.here(), std::move(report));
  else if (client.announces() || report.calls_hooks || !report.events.empty())
    publish_ordered(client.here(), std::move(report));
}

void add_start(const connection& client, bool session_present,
               shard::presence_command& start) {
  const auto view = client.view();
  view.on.shared().news.connected(view.on, client, session_present, start);
  report_presence(view, start.epoch, true, client.connected_at_ms(), {});
}

/// The shard drops the event unless the name is a registered device's.
void note_refusal(client_shared& node, const auth::identity& who,
                  std::string_view reason, std::string_view explanation) {
  if (!node.has_devices.load(std::memory_order_relaxed))
    return;
  auto name = who.client_id;
  if (name.ends_with('|')) {
    // After a wrong signature, the user name is already that of the device.
    const auto user = who.user_name.value_or("");
    const auto signature = devices::parse_signed_login(name, user);
    name = signature ? signature->device : user;
  }
  if (devices::is_device_name(name))
    node.devices->refusals.add(
      {std::string{name},
       {.kind = devices::timeline_kind::login_refused,
        .at_ms = node.options.world.wall_ms(),
        .reason = std::string{reason},
        .address = who.peer != nullptr ? who.peer->address() : std::string{},
        .details = {{"explanation", std::string{explanation}}}}});
}

} // namespace

// ---- the connection --------------------------------------------------------

void connect_received(const client_link& client, const login& how,
                      const protocol::frame& packet) {
  if (client.here().tracing())
    trace_connect(client.here(), client.identity(), how);
  notify_connect(client, how, packet);
}

void authenticated(const connection& client, const login& how,
                   std::string_view by) {
  auto& on = client.here();
  if (on.tracing())
    trace_cause(on, client.identity(), "authenticated", by);
  if (on.rules_want(rule_event::authentication))
    report_authentication(on, client, how, reason_code::success);
}

void connect_refused(const connection& client, const login* how,
                     reason_code why, std::string_view cause,
                     std::string_view told, std::string_view authenticator) {
  auto& on = client.here();
  if (on.tracing())
    trace_refused(on, client.identity(), why, cause);
  if (how != nullptr) {
    if (is_authentication_failure(why)
        && on.rules_want(rule_event::authentication))
      report_authentication(on, client, *how, why);
    if (on.rules_want(rule_event::client_connack))
      report_connack(on, client, *how, why);
    notify_refused(client, *how, why);
  }
  // Other causes may name back ends or users, which a tenant must not learn.
  const bool is_about_device = authenticator == auth::device_registry_link
                               && why != reason_code::server_unavailable;
  note_refusal(on.shared(), client.identity(),
               cause == revocation_cause ? "certificate_revoked" : word_of(why),
               is_about_device ? cause : told);
}

void session_granted(const client_link& client, bool session_present) {
  if (client.here().tracing())
    trace_connected(client.here(), client.identity(), session_present);
}

void connected(const connection& client, const login& how, bool session_present,
               bool is_online) {
  auto& on = client.here();
  auto start = presence_of(client, true);
  if (is_online)
    add_start(client, session_present, start);
  if (on.rules_want(rule_event::client_connack))
    report_connack(on, client, how, reason_code::success);
  if (on.rules_want(rule_event::client_connected))
    report_connected(on, client, how, start);
  if (is_online)
    publish_presence(client, std::move(start));
  else
    publish_unordered(on, std::move(start));
  notify_connected(client, how, session_present);
}

void came_online(const connection& client) {
  auto start = presence_of(client, true);
  add_start(client, false, start);
  publish_presence(client, std::move(start));
}

void taken_over(const client_link& client, bool by_clean_start) {
  if (client.here().tracing())
    trace_cause(client.here(), client.identity(), "session taken over",
                by_clean_start ? "by a connection with Clean Start"
                               : "by a connection that resumes it");
}

void closed(const client_view& view, const ending& why) {
  if (view.on.tracing())
    trace_cause(view.on, view.identity(), "disconnected", why.text);
  view.log(log_level::debug, "connection.closed", why.text);
}

void disconnected(const connection& client, const client_view& view,
                  const ending& why, claim_result claim, bool ends_session) {
  auto& on = view.on;
  auto& news = on.shared().news;
  // Only the shard knows whether a stalled node's client is online elsewhere.
  const bool is_doubted =
    claim == claim_result::lost
    || (on.shared().clustered()
        && (why.is_fenced || news.may_be_outdated(on.now())));
  if (claim == claim_result::lost) {
    // The client is connected elsewhere, and must not appear to be offline.
    view.log(log_level::info, "client.dropped.takenover", why.text);
  } else {
    auto end = presence_of(client, false);
    // Without a committed claim, the epoch is 0 and no start has been logged.
    if (claim == claim_result::uncommitted)
      news.connected(on, client, false, end);
    report_presence(view, end.epoch, false, on.shared().options.world.wall_ms(),
                    why.word);
    news.disconnected(on, client, why, end);
    if (on.rules_want(rule_event::client_disconnected))
      report_disconnected(on, client, why.word, why.user_properties, end);
    if (is_doubted && on.hooks_want(hook_point::client_disconnected)
        && !is_inside(client.scope())) {
      end.calls_hooks = true;
      end.user_name = view.account.user_name.value_or("");
      end.reason = why.word;
    }
    publish_presence(client, std::move(end));
  }
  if (ends_session && on.rules_want(rule_event::session_terminated))
    report_terminated(on, view.identity(), why.word);
  notify_disconnected(client, why.word, ends_session, is_doubted);
}

void pinged(const connection& client) {
  packet_sent(client, packet_type::pingresp, 0, {});
  if (client.here().rules_want(rule_event::client_ping))
    report_ping(client.here(), client);
}

// ---- subscriptions ---------------------------------------------------------

void request_received(const client_link& client,
                      const protocol::frame& packet) {
  notify_request(client, packet);
}

void subscribe_answered(const client_link& client,
                        const protocol::subscription_request& asked,
                        reason_code answer, bool is_new,
                        protocol::user_properties_view properties) {
  auto& on = client.here();
  if (on.rules_want(rule_event::client_subscribe))
    report_subscribe_request(on, client, asked, answer, is_new);
  if (static_cast<unsigned>(answer) >= 0x80)
    return;
  const auto granted = static_cast<protocol::qos>(answer);
  notify_subscribed(client, asked, granted);
  if (on.rules_want(rule_event::session_subscribed))
    report_subscribed(on, client, asked.filter, granted, properties);
}

void unsubscribe_requested(const client_link& client, std::string_view filter) {
  if (client.here().rules_want(rule_event::client_unsubscribe))
    report_unsubscribe_request(client.here(), client, filter);
}

void unsubscribed(const client_link& client, std::string_view filter,
                  protocol::qos had,
                  protocol::user_properties_view properties) {
  notify_unsubscribed(client, filter);
  if (client.here().rules_want(rule_event::session_unsubscribed))
    report_unsubscribed(client.here(), client, filter, had, properties);
}

// ---- packets and messages --------------------------------------------------

void authorized(const client_view& view, const auth::request& what,
                auth::decision answer, std::string_view by,
                std::string_view earlier_by) {
  if (view.on.tracing())
    trace_decision(view.on, view.identity(), what, answer,
                   by.empty() ? earlier_by : by);
  if (view.on.rules_want(rule_event::authorization))
    report_authorization(view.on, view.identity(), what, answer, by);
}

void publish_refused(const client_link& client,
                     const protocol::publish_packet& in, reason_code why) {
  auto& on = client.here();
  if (on.tracing())
    trace_refused_publish(client, in, why);
  // A client that may not publish must not reach a rule with its payload.
  if (why != reason_code::not_authorized
      && on.rules_want(rule_event::message_dropped))
    report_refused(on, client, in, why);
}

void delivery_dropped(const client_link& client, const protocol::message& what,
                      protocol::drop_reason why, shard_position position,
                      std::string_view client_id) {
  auto& on = client.here();
  if (on.tracing())
    trace_outbound(client, "dropped", what, name_of(why), position);
  if (on.rules_want(rule_event::delivery_dropped))
    report_undelivered(on, client, client_id, what, why);
}

void observed::packet_received(const client_link& client,
                               const protocol::frame& in) {
  trace_in(client.here(), client.identity(), in, client.version());
}

void observed::packet_sent(const client_link& client, packet_type type,
                           std::uint16_t packet_identifier,
                           std::span<const reason_code> reasons) {
  trace_out(client.here(), client.identity(), type, packet_identifier, reasons);
}

void observed::publish_accepted(const client_link& client,
                                const protocol::message& what,
                                const protocol::publish_packet& in,
                                std::uint16_t shard, bool logged,
                                const match_result& to) {
  trace_accepted_publish(client, what, in, shard, logged, to);
}

void observed::message_sent(const client_link& client,
                            const protocol::message& what,
                            const protocol::delivery& how) {
  auto& on = client.here();
  if (on.tracing())
    trace_sent(client, what, how);
  if (on.rules_want(rule_event::message_delivered))
    report_delivered(on, client, what, how.qos);
  notify_delivery(hook_point::message_delivered, client, what, how.qos);
}

void observed::delivery_step(const client_link& client, std::string_view step,
                             const protocol::message& what,
                             std::string_view cause, shard_position position,
                             std::optional<std::size_t> queued) {
  trace_outbound(client, step, what, cause, position, queued);
}

void observed::ack_received(const client_link& client,
                            protocol::client_session& state,
                            const protocol::ack_packet& in) {
  const auto* open = state.in_flight_with(in.packet_identifier);
  if (open == nullptr || !open->what.message
      || open->now == protocol::client_session::in_flight::state::released
      || static_cast<unsigned>(in.reason) >= 0x80)
    return;
  const auto first_ack = open->what.qos == protocol::qos::exactly_once
                           ? packet_type::pubrec
                           : packet_type::puback;
  if (in.type != first_ack)
    return;
  if (client.here().rules_want(rule_event::message_acked))
    report_acked(client.here(), client, open->what, in);
  notify_delivery(hook_point::message_acked, client, *open->what.message,
                  open->what.qos);
}

} // namespace troupe::actors::client_events
