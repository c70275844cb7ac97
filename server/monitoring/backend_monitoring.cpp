#include "server/monitoring/backend_monitoring.hpp"

#include "server/text/text.hpp"

#include <set>

namespace troupe::server {

void add_backend_metrics(std::vector<metric>& to) {
  using auth::backends::link_stats;
  const auto add = [&](const char* name, metric_type type, const char* help,
                       auto value_of) {
    to.push_back({std::string{"troupe_backend_"} + name, type, help, "kind, id",
                  [value_of](const observation& of, std::vector<sample>& out) {
                    if (!of.backends)
                      return;
                    for (const auto& backend : *of.backends)
                      if (backend.enabled)
                        out.push_back(
                          {"kind=" + label_value(chain_name(backend.kind))
                             + ",id=" + label_value(backend.id),
                           static_cast<double>(value_of(backend))});
                  }});
  };
  const auto read_stat = [](auto member) {
    return
      [member](const backend_report& backend) { return backend.stats.*member; };
  };
  constexpr auto counter = metric_type::counter;
  constexpr auto gauge = metric_type::gauge;
  add("up", gauge,
      "1 if the back end is connected and its last answer was valid",
      [](const backend_report& backend) {
        return backend.status_name() == "connected" && !backend.is_failing();
      });
  add("allowed", counter, "Logins or requests that the back end allowed",
      read_stat(&link_stats::allowed));
  add("denied", counter, "Logins or requests that the back end denied",
      read_stat(&link_stats::denied));
  add("ignored", counter,
      "Logins or requests that the back end passed on to the next link",
      read_stat(&link_stats::ignored));
  add("failed", counter, "Logins or requests that got no valid answer",
      read_stat(&link_stats::failed));
  add("queue_full", counter,
      "Logins or requests that failed because the queue was full",
      read_stat(&link_stats::queue_full));
  add("cache_hits", counter, "Answers from the cache",
      read_stat(&link_stats::cache_hits));
  add("stale_hits", counter,
      "Expired answers that connected clients went on using",
      read_stat(&link_stats::stale_hits));
  add("requests", counter, "Requests that were sent to the back end",
      read_stat(&link_stats::requests));
  add("request_errors", counter, "Requests to the back end that failed",
      read_stat(&link_stats::request_errors));
  add("queued", gauge, "Requests that wait for a connection to the back end",
      read_stat(&link_stats::queued));
  add("cached", gauge, "Answers in the cache", read_stat(&link_stats::cached));
}

void update_backend_alarms(actors::alarm_board& alarms,
                           const std::vector<backend_report>& backends,
                           std::int64_t wall_ms) {
  const std::string prefix = "backend_failing:";
  std::set<std::string> failing;
  for (const auto& backend : backends) {
    if (!backend.is_failing())
      continue;
    const std::string kind{chain_name(backend.kind)};
    const auto name = prefix + kind + ':' + backend.id;
    failing.insert(name);
    alarms.raise(name,
                 "the " + kind + " back end " + backend.id
                   + " has failed a request: " + printable(backend.status.error)
                   + ". Check that server and its settings; the alarm ends "
                     "when it answers again",
                 {{"kind", kind}, {"id", backend.id}}, wall_ms);
  }
  for (const auto& alarm : alarms.active())
    if (alarm.name.starts_with(prefix) && !failing.contains(alarm.name))
      alarms.clear(alarm.name, wall_ms);
}

} // namespace troupe::server
