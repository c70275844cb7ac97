#include "rules/sinks/source_set.hpp"

#include "net/drivers/named_files.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/node_port.hpp"
#include "shard/command.hpp"

namespace troupe::rules::sinks {

namespace {

/// Names a gap, held messages, and the newest dead letter while any is stored.
std::string lasting_reason(const std::string& id, const source_notes& notes,
                           const dead_letter_stats& letters) {
  auto reason = notes.gap.get();
  if (const auto held = held_messages::queue_of(id);
      std::ranges::count(letters.queues, held, &dead_letter_stats::queue::name)
      != 0)
    reason += std::string{reason.empty() ? "" : "; "}
              + "a receiver is at its quota (see the alarm backlog_large), so "
                "its messages wait in the queue "
              + held;
  const auto defect = notes.last_defect.get();
  const auto queue =
    dead_letter{.kind = dead_letter_kind::source, .name = id}.queue();
  if (!defect.empty()
      && std::ranges::any_of(letters.queues,
                             [&](const auto& x) { return x.name == queue; }))
    reason += (reason.empty() ? "" : "; ") + std::string{defect_mark} + defect;
  return reason;
}

/// A source starts when the later of its two definitions is saved or enabled.
source_record::content first_start_of(const definition& source,
                                      const definition& connector) {
  auto scope = std::to_string(source.created_ms);
  for (const auto* name : {"parameters.topic", "parameters.group_id"})
    scope += '\n' + connectors::text_of(source.settings, name);
  for (const auto* name : {"bootstrap_hosts", "servers", "server", "namespace"})
    scope += '\n' + connectors::text_of(connector.settings, name);
  return {connectors::fingerprint(scope),
          std::max(source.modified_ms, connector.modified_ms)};
}

} // namespace

void source_set::follow(definition_changes sources, const targets& connectors,
                        const rule_set& rules, bool is_paused) {
  const bool has_sources = !sources_.empty() || !sources.changed.empty();
  const auto sinks = std::make_shared<const std::set<std::string>>(
    has_sources ? rules.sink_ids() : std::set<std::string>{});
  follow_definitions(
    sources_, std::move(sources), [&](source& x, bool changed) {
      auto its = connectors.connector_for(x.defined);
      if (its.running && x.defined.awaits_start) {
        its.running = nullptr;
        its.why_not =
          "after a restore or recovery, the source would take over "
          "the original broker's session or offsets. When that broker has "
          "stopped for good, call POST /api/v5/sources/"
          + x.defined.id + "/start";
        if (has_consumer_groups(x.defined))
          its.why_not +=
            ". Before that, rewind its consumer group to the time of the "
            "backup, or the records that the original has read since then are "
            "skipped; see docs/operating/rewind.md";
      }
      const auto home = shard::shard_of(x.defined.id, port_.shards());
      const bool here = !is_paused && port_.leads(home);
      const shard::leader_term writer{home, port_.term_of(home)};
      if (changed || !here || its.running != x.connector.running
          || (x.running && x.running->term() != writer.term))
        x.running.reset();
      x.why_not = its.running ? "" : its.why_not;
      x.is_due_here = here && !its.paused;
      x.connector = std::move(its);
      const auto [readers, revision] = rules.readers_of(x.defined.id);
      if (x.running)
        x.running->set_rules({readers, revision, sinks});
      else if (here && x.connector.running)
        start(x, writer, {readers, revision, sinks});
    });
}

void source_set::reload() {
  for (auto& [id, x] : sources_)
    if (x.files != net::drivers::hash_of_named_files(x.defined.settings))
      x.running.reset();
}

void source_set::start(source& x, shard::leader_term writer,
                       intake::rule_view rules) try {
  const auto& pool = x.connector.running;
  x.files = net::drivers::hash_of_named_files(x.defined.settings);
  x.running = std::make_unique<intake>(
    intake::plan{
      x.defined.id, connectors::text_of(x.connector.defined.settings, "server"),
      pool, make_source(x.defined, pool->connector()), x.counters, x.notes,
      writer, first_start_of(x.defined, x.connector.defined),
      std::max(x.defined.revision, x.connector.defined.revision)},
    std::move(rules), port_);
} catch (const std::exception& e) {
  x.why_not = e.what();
}

void source_set::describe(const dead_letter_stats& letters,
                          std::int64_t wall_ms, figures& to) const {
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
    made.gap = x.notes->gap.get();
    if (made.reason.empty())
      made.reason = lasting_reason(id, *x.notes, letters);
    made.revision = x.defined.revision;
    made.numbers = {{"received", x.counters->matched},
                    {"matched", x.counters->matched},
                    {"failed", x.counters->failed}};
    if (const auto lag = x.running ? x.running->current_lag() : std::nullopt) {
      const auto age_ms = lag->oldest_ms == 0 ? 0 : wall_ms - lag->oldest_ms;
      made.numbers["queuing"] = static_cast<double>(lag->records);
      made.numbers["lag_seconds"] =
        std::max(0.0, static_cast<double>(age_ms) / 1'000);
    }
    to.rows.push_back(std::move(made));
  }
}

void source_set::reset(const std::string& id) {
  if (const auto at = sources_.find(id); at != sources_.end()) {
    at->second.counters->reset();
    at->second.notes->gap.set({});
  }
}

} // namespace troupe::rules::sinks
