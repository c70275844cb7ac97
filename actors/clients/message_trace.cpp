#include "actors/clients/message_trace.hpp"

#include "actors/clients/client_trace.hpp"
#include "actors/clients/connection/client_link.hpp"

namespace troupe::actors {

namespace {

trace_event message_line(const client_reactor& on, const auth::identity& who,
                         std::string_view event,
                         const protocol::message& what) {
  auto line = on.trace_line(event, what);
  line.text("client", who.client_id).some("user", who.shown_user_name());
  return line;
}

} // namespace

void trace_accepted_publish(const client_link& client,
                            const protocol::message& what,
                            const protocol::publish_packet& in,
                            std::uint16_t shard, bool logged,
                            const match_result& to) {
  auto& on = client.here();
  const auto who = client.identity();
  const auto of_client = traces_of_client(on, who);
  if (const auto told = of_client & on.traces().told(); told != 0)
    on.shared().tracer.watch(what.publisher(), told);
  const auto all = of_client | on.traces_of(what);
  if (all == 0)
    return;
  auto line = message_line(on, who, "received", what);
  line.number("qos", static_cast<int>(in.qos))
    .flag("retain", in.retain)
    .number("bytes", static_cast<std::int64_t>(in.payload.size()));
  if (in.qos != protocol::qos::at_most_once)
    line.number("packet_identifier", in.packet_identifier).flag("dup", in.dup);
  on.traces().for_each_form(
    all, [&](trace_mask some, trace_payload form, std::size_t limit) {
      auto one = line;
      if (form != trace_payload::none)
        one.payload(in.payload, form == trace_payload::hex, limit);
      on.write_trace(some, std::move(one));
    });
  auto way = message_line(on, who, "matched", what);
  way.number("filters", static_cast<std::int64_t>(to.nodes.size()))
    .number("groups", static_cast<std::int64_t>(to.groups.size()))
    .flag("durable", to.durable);
  if (shard == shard_position::none)
    way.text("way", to.reactors == 0 && to.groups.empty()
                      ? "no subscriber matches"
                      : "straight to its receivers");
  else
    way
      .text("way", logged                    ? "through the log of its shard"
                   : on.shared().clustered() ? "through the leader of its shard"
                                             : "behind others in its shard")
      .number("shard", shard);
  on.write_trace(all, std::move(way));
}

void trace_refused_publish(const client_link& client,
                           const protocol::publish_packet& in,
                           protocol::reason_code why) {
  auto& on = client.here();
  const auto who = client.identity();
  const auto all = traces_of_client(on, who) | on.traces().of_topic(in.topic);
  if (all == 0)
    return;
  auto line = client_trace_line(on, who, "publication refused");
  line.text("topic", in.topic).number("qos", static_cast<int>(in.qos));
  line.reason(why);
  on.write_trace(all, std::move(line));
}

void trace_outbound(const client_link& client, std::string_view event,
                    const protocol::message& what, std::string_view cause,
                    shard_position position,
                    std::optional<std::size_t> queued) {
  auto& on = client.here();
  const auto who = client.identity();
  const auto all = traces_of_client(on, who) | on.traces_of(what);
  if (all == 0)
    return;
  auto line = message_line(on, who, event, what);
  line.some("cause", cause);
  if (queued)
    line.number("queue", static_cast<std::int64_t>(*queued));
  if (position)
    line.number("shard", position.shard)
      .number("sequence", static_cast<std::int64_t>(position.sequence));
  on.write_trace(all, std::move(line));
}

void trace_sent(const client_link& client, const protocol::message& what,
                const protocol::delivery& how) {
  auto& on = client.here();
  const auto who = client.identity();
  const auto all = traces_of_client(on, who) | on.traces_of(what);
  if (all == 0)
    return;
  auto line = message_line(on, who, "sent", what);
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
                  on.exact_now() - on.arrival_of(what))
                  .count());
  if (client.blocked())
    line.flag("socket_full", true);
  on.write_trace(all, std::move(line));
}

} // namespace troupe::actors
