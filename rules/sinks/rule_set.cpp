#include "rules/sinks/rule_set.hpp"

#include "actors/rules/rule_taps.hpp"
#include "shard/sink_names.hpp"

namespace troupe::rules::sinks {

namespace {

/// Passes on to the sinks of a rule what reactors tell it. A reactor may be the
/// last to let it go, so it holds nothing that has threads.
class tap final : public actors::rule_tap {
public:
  explicit tap(std::shared_ptr<rule_counters> counters)
    : counters_(std::move(counters)) {}

  /// @param action  may be null.
  void add(std::shared_ptr<sink_inbox> inbox, const running_action* action) {
    sinks_.push_back(
      {std::move(inbox), action != nullptr ? action->counters : nullptr});
  }

  void stored(std::uint16_t shard) override {
    for (const auto& x : sinks_)
      x.inbox->stored(shard, 1);
  }
  void passing(std::uint16_t shard, protocol::message_ptr what) override {
    const std::lock_guard lock(mutex_); // numbers ascend in each inbox
    const auto number = ++counters_->passing;
    for (const auto& x : sinks_)
      if (!x.inbox->pass({what, shard, false, number}))
        count_drop(x);
  }
  void missed() override {
    for (const auto& x : sinks_)
      count_drop(x);
  }

private:
  struct one_sink {
    std::shared_ptr<sink_inbox> inbox;
    std::shared_ptr<delivery_counters> counters;
  };
  void count_drop(const one_sink& of) {
    ++counters_->actions.dropped;
    if (of.counters)
      ++of.counters->dropped;
  }

  std::shared_ptr<rule_counters> counters_;
  std::vector<one_sink> sinks_;
  std::mutex mutex_;
};

} // namespace

void rule_set::make(rule& x) const {
  x.running = std::make_shared<running_rule>(
    x.defined.id, inputs{x.defined.from},
    x.running ? x.running->counters
              : std::make_shared<rule_counters>(port_.shards()));
  x.running->revision = x.defined.revision;
  try {
    x.running->statement =
      sql::statement::parse(x.defined.settings.at("sql").as_string());
  } catch (const std::exception& e) { // this program lacks what another one had
    x.running->stop(e.what());
  }
}

rule_set::planned_sink rule_set::plan(const rule& of, std::size_t place,
                                      targets& actions) {
  const auto& id = of.defined.sinks[place];
  const auto& all = of.defined.actions();
  const auto what = all.empty() ? boost::json::value() : all[place];
  auto made = planned_[id];
  if (!made.inbox)
    made.inbox = std::make_shared<sink_inbox>(port_.shards());
  if (what.is_string()) {
    made.action_id = what.get_string();
    made.plan = {id, of.running, actions.action_of(made.action_id)};
  } else if (made.plan.rule != of.running) {
    made.plan = {id, of.running, actions.built_in(what, of.defined.id)};
    made.action_id = made.plan.action->id;
  }
  return made;
}

void rule_set::follow(std::vector<definition> rules, targets& actions) {
  std::map<std::string, planned_sink> next;
  follow_definitions(rules_, std::move(rules), [&](rule& x, bool changed) {
    if (changed)
      make(x);
    for (std::size_t i = 0;
         x.defined.enabled() && i < x.defined.working_sinks(); ++i)
      next[x.defined.sinks[i]] = plan(x, i, actions);
  });
  planned_.swap(next);
}

void rule_set::end_sinks(bool all) {
  const auto ends = [&](const auto& x) {
    const auto at = planned_.find(x.first);
    return all || at == planned_.end() || at->second.plan != x.second.plan();
  };
  for (auto& x : sinks_)
    if (ends(x))
      x.second.wind_down();
  std::erase_if(sinks_, ends);
}

void rule_set::restart_sinks() {
  end_sinks(false);
  for (const auto& [id, x] : planned_)
    if (x.plan.action)
      sinks_.try_emplace(id, x.plan, x.inbox, port_, world_);
}

bool rule_set::add_taps(actors::rule_taps& to) const {
  for (const auto& [id, x] : rules_) {
    if (!x.defined.enabled())
      continue;
    const auto made = std::make_shared<tap>(x.running->counters);
    for (const auto& sink_id :
         std::span{x.defined.sinks}.first(x.defined.working_sinks())) {
      const auto& one = planned_.at(sink_id);
      made->add(one.inbox, one.plan.action.get());
    }
    auto filters = x.running->from.topics;
    filters.push_back(shard::own_filter(id));
    to.add({made, shard::own_topic(id), x.running->from.events,
            x.defined.settings.at("store_qos0").as_bool()},
           filters);
  }
  return !planned_.empty();
}

void rule_set::wake(std::uint16_t shard) {
  for (const auto& x : planned_)
    x.second.inbox->stored(shard, 0);
}

std::vector<std::string> rule_set::readers_of(const std::string& source) const {
  const auto name = std::string{source_prefix} + source;
  std::vector<std::string> found;
  for (const auto& [id, x] : rules_)
    if (x.defined.enabled() && x.running->from.reads(source_kind(), name))
      found.push_back(id);
  return found;
}

std::map<std::string, progress> rule_set::progress_by_action() const {
  std::map<std::string, progress> all;
  for (const auto& [id, x] : planned_) {
    auto& sum = all[x.action_id];
    sum.queuing += x.inbox->waiting();
    if (const auto at = sinks_.find(id); at != sinks_.end())
      sum.add(at->second.look());
  }
  return all;
}

void rule_set::describe(figures& to) const {
  for (const auto& [id, x] : rules_) {
    const auto& counted = *x.running->counters;
    const std::uint64_t passed = counted.passed;
    const std::uint64_t exception = counted.exception;
    const std::uint64_t no_result = counted.no_result;
    const bool stopped = x.defined.enabled() && x.running->stopped;
    to.rows.push_back(
      {.id = id,
       .status = stopped               ? "stopped"
                 : x.defined.enabled() ? "running"
                                       : "disabled",
       .reason = x.running->why_stopped.get(),
       .last_failure = counted.last_failure.get(),
       .alarming = stopped,
       .revision = x.defined.revision,
       .numbers = {{"matched", passed + exception + no_result},
                   {"passed", passed},
                   {"failed", exception + no_result},
                   {"failed.exception", exception},
                   {"failed.no_result", no_result},
                   {"actions.total", counted.actions.matched},
                   {"actions.success", counted.actions.success},
                   {"actions.failed", counted.actions.failed},
                   {"actions.failed.unknown", counted.actions.failed},
                   // Nothing fails as its target is away: it waits.
                   {"actions.failed.out_of_service", 0},
                   {"actions.discarded", counted.actions.dropped}}});
  }
}

void rule_set::reset(const std::string& id) {
  if (const auto at = rules_.find(id); at != rules_.end())
    at->second.running->counters->reset();
}

} // namespace troupe::rules::sinks
