#include "actors/clients/client_trace.hpp"

#include "actors/routing/routing_reactor.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::packet_type;

trace_mask traces_of_client(routing_reactor& on, const auth::identity& who) {
  return on.traces().of_client({who.client_id, who.user_name.value_or(""),
                                who.peer->size() != 0 ? who.peer : nullptr});
}

trace_event client_trace_line(routing_reactor& on, const auth::identity& who,
                              std::string_view event) {
  auto line = on.trace_line(event);
  line.text("client", who.client_id)
    .some("user", who.shown_user_name())
    .some("peer", who.peer->size() != 0 ? who.peer->to_string() : std::string{})
    .text("listener", who.listener);
  return line;
}

void trace_connect(routing_reactor& on, const auth::identity& who,
                   const login& how) {
  const auto to = traces_of_client(on, who);
  if (to == 0)
    return;
  const auto& said = how.said();
  const auto& exchange = how.account().exchange;
  auto line = client_trace_line(on, who, "connect");
  line
    .text("version",
          said.version == protocol::protocol_version::mqtt_5_0     ? "5.0"
          : said.version == protocol::protocol_version::mqtt_3_1_1 ? "3.1.1"
                                                                   : "3.1")
    .flag("clean_start", said.clean_start)
    .number("keep_alive", said.keep_alive)
    .number("session_expiry_interval", said.expiry_interval);
  if (said.will)
    line.text("will_topic", said.will->message->topic());
  line.some("authentication_method", exchange ? exchange->method() : "");
  on.write_trace(to, std::move(line));
}

void trace_cause(routing_reactor& on, const auth::identity& who,
                 std::string_view event, std::string_view cause) {
  const auto to = traces_of_client(on, who);
  if (to == 0)
    return;
  auto line = client_trace_line(on, who, event);
  line.text(event == "authenticated" ? "by" : "cause", cause);
  on.write_trace(to, std::move(line));
}

void trace_refused(routing_reactor& on, const auth::identity& who,
                   protocol::reason_code why, std::string_view cause) {
  const auto to = traces_of_client(on, who);
  if (to == 0)
    return;
  auto line = client_trace_line(on, who, "refused");
  line.reason(why).text("cause", cause);
  on.write_trace(to, std::move(line));
}

void trace_connected(routing_reactor& on, const auth::identity& who,
                     bool session_present) {
  const auto to = traces_of_client(on, who);
  if (to == 0)
    return;
  auto line = client_trace_line(on, who, "connected");
  line.flag("session_present", session_present);
  on.write_trace(to, std::move(line));
}

void trace_in(routing_reactor& on, const auth::identity& who,
              const protocol::frame& in, protocol::protocol_version version) {
  const auto to = traces_of_client(on, who);
  if (to == 0)
    return;
  auto line = client_trace_line(on, who, "in");
  line.text("packet", protocol::to_string(in.type()))
    .number("bytes", static_cast<std::int64_t>(in.size));
  const bool has_identifier =
    in.type() != packet_type::publish && in.type() != packet_type::pingreq
    && in.type() != packet_type::disconnect && in.type() != packet_type::auth;
  if (has_identifier && in.body.size() >= 2)
    line.number("packet_identifier", in.body[0] << 8U | in.body[1]);
  if (in.type() == packet_type::subscribe)
    if (const auto packet = protocol::decode_subscribe(in, version)) {
      std::string filters;
      protocol::for_each_subscription(
        packet.value(), [&](const protocol::subscription_request& one) {
          filters.append(filters.empty() ? "" : " ")
            .append(one.filter)
            .append("@")
            .append(std::to_string(static_cast<int>(one.options.maximum_qos)));
        });
      line.text("filters", filters);
    }
  on.write_trace(to, std::move(line));
}

void trace_out(routing_reactor& on, const auth::identity& who, packet_type type,
               std::uint16_t packet_identifier,
               std::span<const protocol::reason_code> reasons) {
  const auto to = traces_of_client(on, who);
  if (to == 0)
    return;
  auto line = client_trace_line(on, who, "out");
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
  on.write_trace(to, std::move(line));
}

void trace_decision(routing_reactor& on, const auth::identity& who,
                    const auth::request& what, auth::decision answer,
                    std::string_view by) {
  const auto to = traces_of_client(on, who) | on.traces().of_topic(what.topic);
  if (to == 0)
    return;
  auto line = client_trace_line(
    on, who, answer == auth::decision::allow ? "authorized" : "denied");
  line
    .text("action",
          what.what == auth::action::publish ? "publish" : "subscribe")
    .text("topic", what.topic)
    .number("qos", static_cast<int>(what.qos));
  if (by.empty())
    line.flag("decided_before", true);
  else
    line.text("by", by);
  if (const auto& chain = on.access().authorization)
    line.some("rule", chain->rule_of(by.empty() ? "file" : by, who, what));
  on.write_trace(to, std::move(line));
}

} // namespace troupe::actors
