// What a session writes to traces: the journey of messages. Nothing here runs
// while nothing is traced.

#include "actors/clients/client_link.hpp"
#include "actors/clients/session.hpp"

namespace troupe::actors {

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
