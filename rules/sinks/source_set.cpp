#include "rules/sinks/source_set.hpp"

#include "rules/connectors/connector.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "shard/command.hpp"

namespace troupe::rules::sinks {

void source_set::follow(definition_changes sources, const targets& connectors,
                        const rule_set& rules) {
  const bool has_sources = !sources_.empty() || !sources.changed.empty();
  const auto sinks = std::make_shared<const std::set<std::string>>(
    has_sources ? rules.sink_ids() : std::set<std::string>{});
  follow_definitions(
    sources_, std::move(sources), [&](source& x, bool changed) {
      auto its = connectors.connector_for(x.defined);
      if (its.running && x.defined.awaits_start) {
        its.running = nullptr;
        its.why_not = "after a restore or recovery, the source would take over "
                      "the original broker's session. When that broker has "
                      "stopped for good, call POST /api/v5/sources/"
                      + x.defined.id + "/start";
      }
      const bool here =
        port_.leads(shard::shard_of(x.defined.id, port_.shards()));
      if (changed || !here || its.running != x.connector.running)
        x.running.reset();
      x.why_not = its.running ? "" : its.why_not;
      x.is_due_here = here && !its.paused;
      x.connector = std::move(its);
      if (x.running)
        x.running->set_rules({rules.readers_of(x.defined.id), sinks});
      else if (here && x.connector.running)
        start(x, {rules.readers_of(x.defined.id), sinks});
    });
}

void source_set::start(source& x, intake::rule_view rules) try {
  const auto& pool = x.connector.running;
  x.running = std::make_unique<intake>(
    intake::plan{x.defined.id,
                 connectors::text_of(x.connector.defined.settings, "server"),
                 pool, make_source(x.defined, pool->connector()), x.counters},
    std::move(rules), port_);
} catch (const std::exception& e) {
  x.why_not = e.what();
}

void source_set::describe(figures& to) const {
  for (const auto& [id, x] : sources_) {
    figures::row made{subject::source, id, {}};
    if (const auto trouble = x.running ? x.running->trouble() : x.why_not;
        !trouble)
      made.status = connecting;
    else if (!trouble->empty())
      made = {subject::source, id, disconnected, *trouble};
    else if (x.running)
      made.status = connected;
    if (x.is_due_here)
      made.last_failure = x.running ? x.running->alarm() : x.why_not;
    made.alarming = !made.last_failure.empty();
    made.revision = x.defined.revision;
    made.numbers = {{"received", x.counters->matched},
                    {"matched", x.counters->matched},
                    {"failed", x.counters->failed}};
    to.rows.push_back(std::move(made));
  }
}

void source_set::reset(const std::string& id) {
  if (const auto at = sources_.find(id); at != sources_.end())
    at->second.counters->reset();
}

} // namespace troupe::rules::sinks
