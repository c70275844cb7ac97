#include "actors/clients/delivery_reports.hpp"

#include "actors/clients/client_link.hpp"
#include "actors/hooks/hook_events.hpp"
#include "actors/rules/event_reports.hpp"

namespace troupe::actors {

void trace_outbound(const client_link& client, std::string_view event,
                    const protocol::message& what, std::string_view cause,
                    shard_position position,
                    std::optional<std::size_t> queued) {
  const auto all = client.traces_of_this() | client.here().traces_of(what);
  if (all == 0)
    return;
  auto line = client.trace_line(event, what);
  line.some("cause", cause);
  if (queued)
    line.number("queue", static_cast<std::int64_t>(*queued));
  if (position)
    line.number("shard", position.shard)
      .number("sequence", static_cast<std::int64_t>(position.sequence));
  client.here().write_trace(all, std::move(line));
}

void note_ack(client_link& client, const protocol::client_session::in_flight* x,
              const protocol::ack_packet& in) {
  using state = protocol::client_session::in_flight::state;
  using protocol::packet_type;
  using protocol::qos;
  if (x == nullptr || !x->what.message || x->now == state::released
      || static_cast<unsigned>(in.reason) >= 0x80)
    return;
  if (in.type
      != (x->what.qos == qos::exactly_once ? packet_type::pubrec
                                           : packet_type::puback))
    return;
  if (client.here().rules_want(rule_event::message_acked))
    report_acked(client.here(), client, x->what, in);
  notify_delivery(hook_point::message_acked, client, *x->what.message,
                  x->what.qos);
}

void note_if_slow(reactor& on, const std::string& client_id,
                  const protocol::message& what) {
  const auto took = on.message_now() - what.received_at();
  if (!what.is_live() || !on.slow_subs().is_slow(took))
    return;
  count(on.numbers().slow_deliveries);
  on.slow_subs().note(client_id, what.topic(), took, on.now());
}

} // namespace troupe::actors
