#include "rules/sinks/rule_set.hpp"

#include "actors/rules/rule_taps.hpp"
#include "devices/requests.hpp"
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
  void stored_for_others(std::uint16_t shard) override {
    for (const auto& x : sinks_)
      x.inbox->stored_for_others(shard);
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
              : std::make_shared<rule_counters>(shards()));
  x.running->revision = x.defined.revision;
  x.running->compared = x.defined.compared;
  x.running->keeping = x.defined.keeping;
  x.running->parking = x.defined.parking;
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
    made.inbox = std::make_shared<sink_inbox>(shards());
  if (what.is_string()) {
    made.action_id = what.get_string();
    made.plan = {id, of.running, actions.action_of(made.action_id)};
  } else if (made.plan.rule != of.running) {
    made.plan = {id, of.running, actions.built_in(what, of.defined.id)};
    made.action_id = made.plan.action->id;
  }
  return made;
}

void rule_set::plan_sinks(rule& of, targets& actions) {
  const auto count = of.defined.enabled() ? of.defined.working_sinks() : 0;
  const auto wanted = std::span{of.defined.sinks}.first(count);
  for (const auto& id : of.sinks)
    if (std::find(wanted.begin(), wanted.end(), id) == wanted.end())
      unplan_sink(id);
  of.sinks.assign(wanted.begin(), wanted.end());
  const auto made = std::make_shared<tap>(of.running->counters);
  for (std::size_t i = 0; i < count; ++i) {
    auto next = plan(of, i, actions);
    made->add(next.inbox, next.plan.action.get());
    auto& planned = planned_[wanted[i]];
    if (planned.plan != next.plan)
      replanned_.insert(wanted[i]);
    planned = std::move(next);
  }
  of.tap = of.defined.enabled() ? made : nullptr;
}

void rule_set::unplan_sink(const std::string& id) {
  planned_.erase(id);
  replanned_.insert(id);
}

void rule_set::follow(definition_changes rules, targets& actions,
                      bool actions_changed) {
  for (const auto& id : rules.removed)
    for (const auto& sink_id : rules_.at(id).sinks)
      unplan_sink(sink_id);
  follow_definitions(rules_, std::move(rules), [&](rule& x, bool changed) {
    if (changed)
      make(x);
    if (changed || actions_changed)
      plan_sinks(x, actions);
  });
}

// All sinks wind down before the first is destroyed, so they share one grace
// period.
rule_set::~rule_set() {
  for (auto& x : sinks_)
    x.second.wind_down();
  sinks_.clear();
}

bool rule_set::pause_for(std::size_t coming_shards) {
  if (std::exchange(coming_shards_, coming_shards) == coming_shards)
    return false;
  for (auto& x : sinks_)
    x.second.wind_down();
  sinks_.clear();
  for (auto& [id, x] : planned_) {
    replanned_.insert(id);
    if (coming_shards != 0) // The reactors will name the new shards.
      x.former_inbox = std::exchange(x.inbox, nullptr);
  }
  for (auto& x : rules_)
    x.second.running->counters->grow(shards());
  return true;
}

void rule_set::restart_sinks() {
  const auto ids = std::exchange(replanned_, {});
  for (const auto& id : ids)
    if (const auto at = sinks_.find(id); at != sinks_.end())
      at->second.wind_down();
  for (const auto& id : ids)
    sinks_.erase(id);
  for (const auto& id : ids) {
    const auto at = planned_.find(id);
    if (at == planned_.end() || coming_shards_ != 0)
      backlogs_.forget(id);
    if (at == planned_.end())
      continue;
    auto& x = at->second;
    if (coming_shards_ == 0)
      backlogs_.follow(id, shard::sink_holder(x.plan.rule->id, id), x.inbox);
    if (const auto former = std::exchange(x.former_inbox, nullptr))
      for (auto left = former->peek_passing(0, SIZE_MAX); !left.empty();
           left.pop_back())
        x.inbox->put_back(std::move(left.back()));
    if (x.plan.action && coming_shards_ == 0)
      sinks_.try_emplace(id, x.plan, x.inbox, port_, world_);
  }
}

bool rule_set::add_taps(actors::rule_taps& to) const {
  for (const auto& [id, x] : rules_) {
    if (!x.tap)
      continue;
    auto filters = x.running->from.topics;
    filters.push_back(shard::own_filter(id));
    for (const auto one : x.running->from.device_events())
      filters.push_back(devices::event_filter(one));
    for (const auto& filter : x.running->from.topics)
      if (devices::may_match_requests(filter))
        filters.push_back(devices::request_copy_filter(filter));
    to.add({x.tap, shard::own_topic(id), x.running->from.events,
            x.defined.settings.at("store_qos0").as_bool()},
           filters);
  }
  return !planned_.empty();
}

void rule_set::wake(std::uint16_t shard) {
  for (const auto& x : planned_)
    x.second.inbox->stored(shard, 0);
}

std::pair<std::vector<std::string>, std::uint64_t>
rule_set::readers_of(const std::string& source) const {
  const auto name = std::string{source_prefix} + source;
  std::vector<std::string> found;
  std::uint64_t newest = 0;
  for (const auto& [id, x] : rules_)
    if (x.defined.enabled() && x.running->from.reads(source_kind(), name)) {
      found.push_back(id);
      newest = std::max(newest, x.defined.revision);
    }
  return {std::move(found), newest};
}

std::set<std::string> rule_set::sink_ids() const {
  std::set<std::string> ids;
  for (const auto& [id, x] : rules_)
    ids.insert(x.defined.sinks.begin(), x.defined.sinks.end());
  return ids;
}

std::map<std::string, progress> rule_set::progress_by_action() const {
  std::map<std::string, progress> all;
  for (const auto& [id, x] : planned_) {
    auto& sum = all[x.action_id];
    sum.queuing += x.inbox->passing() + backlogs_.unread(id);
    if (const auto at = sinks_.find(id); at != sinks_.end())
      sum.add(at->second.look());
  }
  return all;
}

figures::row rule_set::row_of(const rule& x) {
  const auto& counted = *x.running->counters;
  const std::uint64_t passed = counted.passed;
  const std::uint64_t exception = counted.exception;
  const std::uint64_t no_result = counted.no_result;
  const bool stopped = x.defined.enabled() && x.running->stopped;
  return {.id = x.defined.id,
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
                      {"actions.discarded", counted.actions.dropped}}};
}

void rule_set::describe(figures& to) const {
  for (const auto& x : rules_)
    to.rows.push_back(row_of(x.second));
}

std::vector<std::string> rule_set::describe(const std::string& id,
                                            figures& to) const {
  const auto at = rules_.find(id);
  if (at == rules_.end())
    return {};
  to.rows.push_back(row_of(at->second));
  std::vector<std::string> actions;
  for (const auto& action : at->second.defined.actions())
    if (action.is_string())
      actions.emplace_back(action.get_string());
  return actions;
}

void rule_set::reset(const std::string& id) {
  if (const auto at = rules_.find(id); at != rules_.end())
    at->second.running->counters->reset();
}

std::optional<sink_plan> rule_set::plan_of(const std::string& rule_id,
                                           const std::string& sink_id,
                                           const std::string& action_id) const {
  std::vector<sink_plan> alike;
  for (const auto& [id, x] : planned_) {
    if (!x.plan.action || x.plan.rule->id != rule_id
        || x.action_id != action_id)
      continue;
    if (id == sink_id)
      return x.plan;
    alike.push_back(x.plan);
  }
  return alike.size() == 1 ? std::optional{alike.front()} : std::nullopt;
}

bool rule_set::skip(const std::string& action_id,
                    const std::shared_ptr<skip_request>& request) {
  sink* oldest = nullptr;
  std::int64_t oldest_ms = 0;
  for (auto& [id, x] : sinks_)
    if (const auto since = x.plan().action->id == action_id
                             ? x.oldest_failing_ms()
                             : std::nullopt;
        since && (oldest == nullptr || *since < oldest_ms)) {
      oldest = &x;
      oldest_ms = *since;
    }
  return oldest != nullptr && oldest->skip(request);
}

} // namespace troupe::rules::sinks
