#include "admin/ctl/ctl_timeline.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

std::string print_device_events(const boost::json::value& answer) {
  const auto& events = answer.at("data").as_array();
  if (events.empty())
    return "no events\n";
  server::table rows({"time", "event", "address", "reason", "details"});
  for (const auto& row : events) {
    const auto& event = row.as_object();
    std::string details;
    const auto add = [&details](const std::string& text) {
      if (!text.empty())
        details.append(details.empty() ? "" : "; ").append(text);
    };
    add(server::text_in(event, "subject"));
    add(server::text_in(event, "status"));
    const auto& named = event.at("details").as_object();
    for (const auto& detail : named)
      add(std::string{detail.key()} + ": "
          + server::text_in(named, detail.key()));
    rows.add({server::text_in(event, "time"), server::text_in(event, "event"),
              server::text_in(event, "address"),
              server::text_in(event, "reason"), details});
  }
  return rows.text();
}

} // namespace troupe::admin
