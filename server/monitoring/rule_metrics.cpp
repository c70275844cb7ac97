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
   "1 if the rule runs, and 0 if it is disabled or stopped"},
  {subject::rule, "matched", counter,
   "Messages and events that the rule has evaluated"},
  {subject::rule, "passed", counter, "Evaluations that produced an output"},
  {subject::rule, "failed", counter, "Evaluations that produced no output"},
  {subject::rule, "failed.exception", counter,
   "Evaluations in which the SQL failed"},
  {subject::rule, "failed.no_result", counter,
   "Evaluations that WHERE or INCASE filtered out"},
  {subject::rule, "actions.total", counter, "Outputs, once for each action"},
  {subject::rule, "actions.success", counter,
   "Outputs that the target acknowledged"},
  {subject::rule, "actions.failed", counter,
   "Outputs that became dead letters"},
  {subject::rule, "actions.discarded", counter,
   "QoS 0 messages and events dropped because a queue was full, once for each "
   "action"},
  {subject::action, "status", gauge, "1 if the action works"},
  {subject::action, "matched", counter, "Outputs of rules for the action"},
  {subject::action, "success", counter, "Outputs that the target acknowledged"},
  {subject::action, "failed", counter, "Outputs that became dead letters"},
  {subject::action, "dropped", counter,
   "QoS 0 messages and events dropped because the action's queue was full"},
  {subject::action, "skipped", counter,
   "Outputs that were not sent because they had expired, or would loop or be "
   "duplicates"},
  {subject::action, "retried", counter, "Retries of outputs"},
  {subject::action, "inflight", gauge, "Outputs that are being sent"},
  {subject::action, "queuing", gauge, "Messages that wait for the action"},
  {subject::action, "lag_seconds", gauge,
   "Age of the oldest message that is being sent"},
  {subject::source, "status", gauge,
   "1 if the source runs on this node and is connected"},
  {subject::source, "received", counter,
   "Messages that the source has received"},
  {subject::source, "queuing", gauge,
   "Records that wait in the source's message queue"},
  {subject::source, "lag_seconds", gauge,
   "Age of the oldest record of a message queue that is being stored"},
  {subject::connector, "status", gauge,
   "1 if the connector's last health check succeeded"},
  {subject::validation, "status", gauge,
   "1 if the schema validation is enabled and fits its schemas"},
  {subject::validation, "matched", counter,
   "Messages and Wills that the schema validation has checked"},
  {subject::validation, "succeeded", counter, "Messages and Wills that passed"},
  {subject::validation, "failed", counter,
   "Messages and Wills that failed, whatever the failure action is"},
};

void read(const figure& what, const rules::sinks::figures& from,
          std::vector<sample>& out) {
  for (const auto& x : from.rows) {
    if (x.of != what.of)
      continue;
    // A standby node has no connectors and actions that could be down.
    if (what.name == "status" && x.status.empty()
        && (x.of == subject::connector || x.of == subject::action))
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
  to.push_back({"troupe_dead_letters_skipped", counter,
                "Messages on which a rule's SQL failed, and whose dead letter "
                "found no room",
                "", [](const observation& of, std::vector<sample>& out) {
                  if (of.rules)
                    out.push_back({"", static_cast<double>(
                                         of.rules->dead_letters.skipped)});
                }});
  to.push_back({"troupe_dead_letters_max_bytes", gauge,
                "The size limit of all queues together, "
                "durable.dead_letter_max_bytes; 0 without a limit",
                "", [](const observation& of, std::vector<sample>& out) {
                  if (of.rules)
                    out.push_back({"", static_cast<double>(
                                         of.rules->dead_letters.max_bytes)});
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
