// What a connection writes to traces. Nothing here runs while nothing is
// traced.

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::packet_type;

void connection::trace_connect() const {
  const auto to = traces_of_this();
  if (to == 0)
    return;
  const auto& said = login_->said();
  const auto& exchange = login_->account().exchange;
  auto line = trace_line("connect");
  line
    .text("version", version_ == protocol::protocol_version::mqtt_5_0 ? "5.0"
                     : version_ == protocol::protocol_version::mqtt_3_1_1
                       ? "3.1.1"
                       : "3.1")
    .flag("clean_start", said.clean_start)
    .number("keep_alive", said.keep_alive)
    .number("session_expiry_interval", said.expiry_interval);
  if (said.will)
    line.text("will_topic", said.will->message->topic());
  line.some("authentication_method", exchange ? exchange->method() : "");
  write_trace(to, std::move(line));
}

void connection::trace_cause(std::string_view event,
                             std::string_view cause) const {
  const auto to = traces_of_this();
  if (to == 0)
    return;
  auto line = trace_line(event);
  line.text(event == "authenticated" ? "by" : "cause", cause);
  write_trace(to, std::move(line));
}

void connection::trace_refused(protocol::reason_code why,
                               std::string_view cause) const {
  const auto to = traces_of_this();
  if (to == 0)
    return;
  auto line = trace_line("refused");
  line.reason(why).text("cause", cause);
  write_trace(to, std::move(line));
}

void connection::trace_connected(bool session_present) const {
  const auto to = traces_of_this();
  if (to == 0)
    return;
  auto line = trace_line("connected");
  line.flag("session_present", session_present);
  write_trace(to, std::move(line));
}

void connection::trace_in(const protocol::frame& in) const {
  const auto to = traces_of_this();
  if (to == 0)
    return;
  auto line = trace_line("in");
  line.text("packet", protocol::to_string(in.type()))
    .number("bytes", static_cast<std::int64_t>(in.size));
  const bool has_identifier =
    in.type() != packet_type::publish && in.type() != packet_type::pingreq
    && in.type() != packet_type::disconnect && in.type() != packet_type::auth;
  if (has_identifier && in.body.size() >= 2)
    line.number("packet_identifier", in.body[0] << 8U | in.body[1]);
  if (in.type() == packet_type::subscribe)
    if (const auto packet = protocol::decode_subscribe(in, version_)) {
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
  write_trace(to, std::move(line));
}

void connection::trace_decision(const auth::request& what,
                                auth::decision answer,
                                std::string_view by) const {
  const auto to = traces_of_this() | here().traces().of_topic(what.topic);
  if (to == 0)
    return;
  auto line =
    trace_line(answer == auth::decision::allow ? "authorized" : "denied");
  line
    .text("action",
          what.what == auth::action::publish ? "publish" : "subscribe")
    .text("topic", what.topic)
    .number("qos", static_cast<int>(what.qos));
  if (by.empty())
    line.flag("decided_before", true);
  else
    line.text("by", by);
  if (const auto& chain = here().access().authorization)
    line.some("rule",
              chain->rule_of(by.empty() ? "file" : by, identity(), what));
  write_trace(to, std::move(line));
}

} // namespace troupe::actors
