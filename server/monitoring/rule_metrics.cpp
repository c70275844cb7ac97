#include "server/monitoring/rule_metrics.hpp"

#include "rules/sinks/figures.hpp"

#include <algorithm>

namespace troupe::server {

namespace {

using rules::sinks::subject;

struct figure {
  subject of;
  std::string_view name; ///< in `figures::row::numbers`, or `status`
  metric_type type;
  std::string_view help;
};

constexpr auto counter = metric_type::counter;
constexpr auto gauge = metric_type::gauge;
constexpr figure rule_figures[] = {
  {subject::rule, "status", gauge,
   "1: it runs; 0: it is disabled, or was stopped"},
  {subject::rule, "matched", counter,
   "Messages and events that it has evaluated"},
  {subject::rule, "passed", counter, "Of these, with an output"},
  {subject::rule, "failed", counter, "Of these, without one"},
  {subject::rule, "failed.exception", counter, "As its SQL failed on them"},
  {subject::rule, "failed.no_result", counter, "As WHERE or INCASE said no"},
  {subject::rule, "actions.total", counter, "Outputs, once for each action"},
  {subject::rule, "actions.success", counter,
   "Of these, acknowledged by the target"},
  {subject::rule, "actions.failed", counter,
   "Of these, given up as dead letters"},
  {subject::rule, "actions.discarded", counter,
   "QoS 0 messages and events that found no room, once for each action"},
  {subject::action, "status", gauge, "1: it works"},
  {subject::action, "matched", counter, "Outputs of rules for it"},
  {subject::action, "success", counter, "Of these, acknowledged by the target"},
  {subject::action, "failed", counter, "Of these, given up as dead letters"},
  {subject::action, "dropped", counter,
   "QoS 0 messages and events that found no room"},
  {subject::action, "skipped", counter,
   "Outputs that were not sent because they would loop or be duplicates"},
  {subject::action, "retried", counter,
   "Outputs that had to be sent again, each time"},
  {subject::action, "inflight", gauge, "Outputs that are being sent"},
  {subject::action, "queuing", gauge,
   "Messages that wait, without those from before this node led their shard"},
  {subject::action, "lag_seconds", gauge,
   "Age of the oldest message that is being sent"},
  {subject::source, "status", gauge, "1: it is connected, on this node"},
  {subject::source, "received", counter, "Messages that it has taken"},
  {subject::connector, "status", gauge, "1: its last check succeeded"},
};

void read(const figure& what, const rules::sinks::figures& from,
          std::vector<sample>& out) {
  for (const auto& x : from.rows) {
    if (x.of != what.of)
      continue;
    auto label = "id=\"" + x.id + '"'; // ids have nothing to be escaped
    if (what.name == "status")
      out.push_back({std::move(label), x.status == rules::sinks::connected
                                           || x.status == "running"
                                         ? 1.0
                                         : 0.0});
    else if (const auto at = x.numbers.find(what.name); at != x.numbers.end())
      out.push_back({std::move(label), at->second});
  }
}

void add_dead_letter_metrics(std::vector<metric>& to) {
  using queue = rules::sinks::dead_letter_stats::queue;
  const auto by_queue = [](std::uint64_t queue::*field) {
    return [field](const observation& of, std::vector<sample>& out) {
      if (!of.rules)
        return;
      for (const auto& x : of.rules->dead_letters.queues)
        out.push_back(
          {"queue=" + label_value(x.name), static_cast<double>(x.*field)});
    };
  };
  to.push_back({"troupe_dead_letters", gauge,
                "Stored dead letters of the whole cluster; an empty queue has "
                "no sample",
                "queue", by_queue(&queue::count)});
  to.push_back({"troupe_dead_letters_bytes", gauge,
                "The size of the stored dead letters", "queue",
                by_queue(&queue::bytes)});
  to.push_back(
    {"troupe_dead_letters_max_bytes", gauge,
     "The size limit of all queues together, durable.dead_letter_max_bytes", "",
     [](const observation& of, std::vector<sample>& out) {
       if (of.rules)
         out.push_back(
           {"", static_cast<double>(of.rules->dead_letters.max_bytes)});
     }});
}

} // namespace

void add_rule_metrics(std::vector<metric>& to) {
  add_dead_letter_metrics(to);
  for (const auto& x : rule_figures) {
    auto name =
      "troupe_" + std::string{name_of(x.of)} + '_' + std::string{x.name};
    std::replace(name.begin(), name.end(), '.', '_');
    to.push_back({std::move(name), x.type, std::string{x.help}, "id",
                  [&x](const observation& of, std::vector<sample>& out) {
                    if (of.rules)
                      read(x, *of.rules, out);
                  }});
  }
}

} // namespace troupe::server
