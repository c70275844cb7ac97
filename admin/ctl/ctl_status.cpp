#include "admin/ctl/ctl_status.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

// ---- status ----------------------------------------------------------------

std::string print_status(const json::value& answer) {
  const auto& x = answer.as_object();
  std::string text =
    fmt::format("node {} is {} since {}: version {}, process {}, {} of "
                "memory\ndata in {}\n",
                server::text_in(x, "node"), server::text_in(x, "node_status"),
                server::print_duration(server::number_in(x, "uptime")),
                server::text_in(x, "version"), server::text_in(x, "pid"),
                server::print_bytes(server::number_in(x, "memory_resident")),
                server::text_in(x, "data_dir"));
  for (const auto& one : x.at("listeners").as_array())
    text += fmt::format("listening on {} {}\n",
                        server::text_in(one.as_object(), "id"),
                        server::text_in(one.as_object(), "address"));
  server::table figures({"figure", "count"});
  for (const auto* key :
       {"reactors", "connections", "sessions", "sessions_offline",
        "subscriptions", "topics", "retained", "delayed", "messages_stored",
        "messages_inflight", "messages_queued"})
    figures.add({key, server::text_in(x, key)});
  return text + '\n' + figures.text();
}

// ---- metrics ---------------------------------------------------------------

std::string print_metrics(const json::value& answer) {
  server::table rows({"metric", "value"});
  for (const auto& one : answer.as_array())
    rows.add({server::text_in(one.as_object(), "name"),
              server::text_in(one.as_object(), "value")});
  return rows.text();
}

} // namespace troupe::admin
