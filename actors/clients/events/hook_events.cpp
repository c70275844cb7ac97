#include "actors/clients/events/hook_events.hpp"

#include "actors/clients/client_news.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/end_reasons.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/hooks/hooked_message.hpp"
#include "auth/hooks/hook_table.hpp"
#include "protocol/topic.hpp"
#include "protocol/wire_reader.hpp"

namespace troupe::actors {

using auth::hooks::hook_request;

namespace {

/// Sends a request about a client, which `complete` may add to.
template <class F>
void notify_about(const client_link& client, hook_point point,
                  const F& complete) {
  if (!client.here().hooks_want(point) || is_inside(client.scope()))
    return;
  hook_request request{.point = point,
                       .client = auth::client_facts::of(client.identity()),
                       .is_superuser = client.account().superuser,
                       .version = client.version()};
  complete(request);
  client.here().access().hooks->notify(std::move(request));
}

void notify_plainly(const client_link& client, hook_point point,
                    std::string_view reason = {}) {
  notify_about(client, point,
               [reason](hook_request& request) { request.text = reason; });
}

/// @param offset  of the Property Length in the packet's body
void copy_packet_properties(const protocol::frame& packet, std::size_t offset,
                            hook_request& into) {
  if (into.version != protocol::protocol_version::mqtt_5_0)
    return;
  protocol::detail::wire_reader in{packet.body};
  in.take(offset);
  const auto wire = in.take(in.variable_byte_integer());
  into.properties.assign(wire.begin(), wire.end());
}

void notify_connack(const client_link& client, const login& how,
                    protocol::reason_code answer) {
  notify_about(client, hook_point::client_connack, [&](hook_request& request) {
    request.keep_alive = how.said().keep_alive;
    request.text = answer_word_of(answer);
  });
}

/// The mountpoint follows `$share/NAME/`.
std::string filter_for_hooks(const client_link& client, std::string_view text) {
  const auto parsed = protocol::parse_subscription_filter(text);
  const auto filter = parsed ? parsed.value().filter : text;
  std::string room;
  return std::string{text.substr(0, text.size() - filter.size())}.append(
    client.mount().add(filter, room));
}

bool hooks_watch(const client_reactor& on, hook_point point,
                 const protocol::message& message) {
  return on.hooks_want(point)
         && on.access().hooks->wants(point, message.topic());
}

} // namespace

// ---- clients ---------------------------------------------------------------

void notify_connect(const client_link& client, const login& how,
                    const protocol::frame& packet) {
  if (how.said().client_id.empty()) // It is malformed.
    return;
  notify_about(client, hook_point::client_connect, [&](hook_request& request) {
    request.keep_alive = how.said().keep_alive;
    copy_packet_properties(packet, 10, request);
  });
}

void notify_refused(const client_link& client, const login& how,
                    protocol::reason_code why) {
  if (!how.said().client_id.empty())
    notify_connack(client, how, why);
}

void notify_connected(const client_link& client, const login& how,
                      bool is_resumed) {
  notify_plainly(client, is_resumed ? hook_point::session_resumed
                                    : hook_point::session_created);
  notify_plainly(client, hook_point::client_connected);
  notify_connack(client, how, protocol::reason_code::success);
}

void notify_disconnected(const client_link& client, std::string_view reason,
                         bool ends_session, bool is_left_to_shard) {
  const bool is_taken_over = reason == "takenover";
  const bool is_discarded = reason == "discarded";
  if (!is_left_to_shard)
    notify_plainly(client, hook_point::client_disconnected, reason);
  if (is_taken_over || is_discarded)
    notify_plainly(client, is_discarded ? hook_point::session_discarded
                                        : hook_point::session_takenover);
  else if (ends_session)
    notify_plainly(client, hook_point::session_terminated, reason);
}

void notify_lost(client_reactor& on, std::string_view node,
                 const shard::presence_command& end) {
  // After a stalled node's late end, the shard repeats the successor's start.
  const auto point = end.what == shard::presence_command::kind::begins
                       ? hook_point::client_connected
                       : hook_point::client_disconnected;
  if (!on.hooks_want(hook_point::client_disconnected) || !on.hooks_want(point))
    return;
  hook_request request{
    .point = point, .text = end.reason, .node = std::string{node}};
  request.client.client_id = end.client_id;
  request.client.user_name.emplace(end.user_name);
  if (const auto peer = net::endpoint::parse(end.connection.peer))
    request.client.peer = *peer;
  on.access().hooks->notify(std::move(request));
}

void notify_offline_end(client_reactor& on, const auth::identity& who,
                        std::string_view reason) {
  const bool is_discarded = reason == "discarded";
  const auto point = is_discarded ? hook_point::session_discarded
                                  : hook_point::session_terminated;
  if (on.hooks_want(point))
    on.access().hooks->notify(
      {.point = point,
       .client = auth::client_facts::of(who),
       .text = std::string{is_discarded ? "" : reason}});
}

// ---- subscriptions ---------------------------------------------------------

void notify_request(const client_link& client, const protocol::frame& packet) {
  const bool subscribes = packet.type() == protocol::packet_type::subscribe;
  const auto point =
    subscribes ? hook_point::client_subscribe : hook_point::client_unsubscribe;
  if (!client.here().hooks_want(point))
    return;
  std::vector<auth::hooks::hook_filter> filters;
  if (subscribes) {
    if (const auto in = protocol::decode_subscribe(packet, client.version()))
      protocol::for_each_subscription(
        in.value(), [&](const protocol::subscription_request& one) {
          filters.push_back({std::string{one.filter}, one.options});
        });
  } else if (const auto in =
               protocol::decode_unsubscribe(packet, client.version())) {
    protocol::for_each_filter(in.value(), [&](std::string_view one) {
      filters.push_back({std::string{one}});
    });
  }
  if (!filters.empty())
    notify_about(client, point, [&](hook_request& request) {
      request.filters = std::move(filters);
      copy_packet_properties(packet, 2, request);
    });
}

void notify_subscribed(const client_link& client,
                       protocol::subscription_request what,
                       protocol::qos granted) {
  what.options.maximum_qos = granted;
  notify_about(client, hook_point::session_subscribed,
               [&](hook_request& request) {
                 request.filters.push_back(
                   {filter_for_hooks(client, what.filter), what.options});
               });
}

void notify_unsubscribed(const client_link& client, std::string_view filter) {
  notify_about(client, hook_point::session_unsubscribed,
               [&](hook_request& request) {
                 request.filters.push_back({filter_for_hooks(client, filter)});
               });
}

// ---- messages --------------------------------------------------------------

void notify_delivery(hook_point point, const client_link& receiver,
                     const protocol::message& message, protocol::qos level) {
  if (hooks_watch(receiver.here(), point, message))
    notify_about(receiver, point, [&](hook_request& request) {
      set_hook_message(receiver.here(),
                       protocol::message_ptr::share(message).kept(), request);
      request.qos = level;
    });
}

} // namespace troupe::actors
