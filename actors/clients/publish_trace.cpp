#include "actors/clients/publish_trace.hpp"

#include "actors/clients/client_link.hpp"

namespace troupe::actors {

void trace_accepted_publish(reactor& on, client_link& client,
                            const protocol::message& what,
                            const protocol::publish_packet& in,
                            std::uint16_t shard, bool logged,
                            const match_result& to) {
  const auto of_client = client.traces_of_this();
  if (const auto told = of_client & on.traces().told(); told != 0)
    on.shared().tracer.watch(what.publisher(), told);
  const auto all = of_client | on.traces_of(what);
  if (all == 0)
    return;
  auto line = client.trace_line("received", what);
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
  auto way = client.trace_line("matched", what);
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

void trace_refused_publish(reactor& on, client_link& client,
                           const protocol::publish_packet& in,
                           protocol::reason_code why) {
  const auto all = client.traces_of_this() | on.traces().of_topic(in.topic);
  if (all == 0)
    return;
  auto line = client.trace_line("publication refused");
  line.text("topic", in.topic).number("qos", static_cast<int>(in.qos));
  line.reason(why);
  on.write_trace(all, std::move(line));
}

} // namespace troupe::actors
