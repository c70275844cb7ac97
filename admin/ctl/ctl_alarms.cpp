#include "admin/ctl/ctl_alarms.hpp"

#include "actors/observation/trace_event.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

namespace json = boost::json;

namespace {

json::array alarm_rows(const std::vector<actors::alarm>& all) {
  json::array rows;
  for (const auto& x : all) {
    json::object details;
    for (const auto& [name, value] : x.details)
      details[name] = value;
    rows.push_back(json::object{
      {"name", x.name},
      {"message", x.message},
      {"details", std::move(details)},
      {"activate_at", actors::utc_of(x.activated_ms)},
      {"deactivate_at", x.deactivated_ms == 0
                          ? json::value(nullptr)
                          : json::value(actors::utc_of(x.deactivated_ms))}});
  }
  return rows;
}

} // namespace

ctl_answer alarms(server::broker& of, const json::object& with) {
  auto& board = of.node().alarms();
  if (with.contains("forget")) {
    board.set_history(0);
    board.set_history(of.settings().alarms.history);
  }
  if (const auto name = server::text_in(with, "end"); !name.empty())
    return json::array{
      json::object{{"ended", board.clear(name, base::wall_ms())}}};
  return alarm_rows(server::text_in(with, "history").empty() ? board.active()
                                                             : board.history());
}

std::string print_alarms(const json::value& answer) {
  const auto& all = answer.as_array();
  if (all.empty())
    return "no alarms\n";
  server::table rows({"alarm", "since", "until", ""});
  for (const auto& one : all) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "name"), server::text_in(x, "activate_at"),
              server::text_in(x, "deactivate_at"),
              server::text_in(x, "message")});
  }
  return rows.text();
}

} // namespace troupe::admin
