// What a session writes to traces: the journey of messages. Nothing here runs
// while nothing is traced.

#include "actors/clients/client_link.hpp"
#include "actors/clients/session.hpp"

namespace troupe::actors {

void session::trace_accepted(const protocol::message& what,
                             const protocol::publish_packet& in,
                             std::uint16_t shard, bool logged,
                             const match_result& to) const {
  const auto of_client = connection_->traces_of_this();
  if (const auto told = of_client & here().traces().told(); told != 0)
    here().shared().tracer.watch(hash_, told);
  const auto all = of_client | here().traces_of(what);
  if (all == 0)
    return;
  auto line = connection_->trace_line("received", what);
  line.number("qos", static_cast<int>(in.qos))
    .flag("retain", in.retain)
    .number("bytes", static_cast<std::int64_t>(in.payload.size()));
  if (in.qos != protocol::qos::at_most_once)
    line.number("packet_identifier", in.packet_identifier).flag("dup", in.dup);
  here().traces().for_each_form(
    all, [&](trace_mask some, trace_payload form, std::size_t limit) {
      auto one = line;
      if (form != trace_payload::none)
        one.payload(in.payload, form == trace_payload::hex, limit);
      here().write_trace(some, std::move(one));
    });
  auto way = connection_->trace_line("matched", what);
  way.number("filters", static_cast<std::int64_t>(to.nodes.size()))
    .number("groups", static_cast<std::int64_t>(to.groups.size()))
    .flag("durable", to.durable);
  if (shard == shard_position::none)
    way.text("way", to.reactors == 0 && to.groups.empty()
                      ? "no subscriber matches"
                      : "straight to its receivers");
  else
    way
      .text("way", logged ? "through the log of its shard"
                   : here().shared().clustered()
                     ? "through the leader of its shard"
                     : "behind others in its shard")
      .number("shard", shard);
  here().write_trace(all, std::move(way));
}

void session::trace_refused(const protocol::publish_packet& in,
                            protocol::reason_code why) const {
  const auto all =
    connection_->traces_of_this() | here().traces().of_topic(in.topic);
  if (all == 0)
    return;
  auto line = connection_->trace_line("publication refused");
  line.text("topic", in.topic).number("qos", static_cast<int>(in.qos));
  line.reason(why);
  here().write_trace(all, std::move(line));
}

void session::trace_outbound(std::string_view event,
                             const protocol::message& what,
                             std::string_view cause,
                             shard_position position) const {
  const auto all = connection_->traces_of_this() | here().traces_of(what);
  if (all == 0)
    return;
  auto line = connection_->trace_line(event, what);
  line.some("cause", cause);
  if (event == "queued")
    line.number("queue", static_cast<std::int64_t>(rules_.queued()));
  if (position)
    line.number("shard", position.shard)
      .number("sequence", static_cast<std::int64_t>(position.sequence));
  here().write_trace(all, std::move(line));
}

} // namespace troupe::actors
