#include "rules/sinks/engine.hpp"

#include "actors/observation/alarm_board.hpp"
#include "actors/routing/metadata/record_board.hpp"
#include "actors/rules/rule_taps.hpp"
#include "base/background_task.hpp"
#include "net/drivers/named_files.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/node_port.hpp"
#include "rules/sinks/schemas/schema_set.hpp"
#include "rules/sinks/source_set.hpp"
#include "rules/sinks/validations/validation_set.hpp"
#include "shard/split/split_record.hpp"

#include <boost/json/parse.hpp>

#include <cmath>
#include <thread>

namespace troupe::rules::sinks {

namespace {

using std::chrono::milliseconds;

/// So soon a node sends what it has become the leader for.
constexpr milliseconds leader_interval{200};
constexpr milliseconds figure_interval{1'000};
/// For a shard that had another leader between two looks, and for files of
/// connectors that were missing.
constexpr milliseconds sweep_interval{10'000};

/// The name and the message of the alarm of a row that is `alarming`.
std::pair<std::string, std::string> alarm_of(const figures::row& x) {
  switch (x.of) {
  case subject::rule:
    return {
      "rule_stopped:" + x.id,
      "messages wait on the disk until the rule is corrected and saved again: "
        + x.reason};
  case subject::source:
    return {"source_stopped:" + x.id,
            "the source receives nothing, and the other broker keeps messages "
            "only within its own limits: "
              + x.last_failure};
  case subject::connector:
    return {"target_lost_data:" + x.id, x.last_failure};
  case subject::validation:
    return {"validation_broken:" + x.id,
            "correct the validation or its schemas: " + x.reason};
  default:
    return {"sink_stalled:" + x.id,
            "messages wait on the disk until the action works: " + x.reason};
  }
}

/// Sources end first, connectors last.
struct parts {
  parts(node_port& port, const schema_set& schemas)
    : actions(port),
      rules(port, schemas),
      sources(port),
      validations(schemas) {}
  targets actions;
  rule_set rules;
  source_set sources;
  validation_set validations;
  definition_tracker known;
};

} // namespace

struct engine::state {
  explicit state(node_port& of)
    : port(of),
      at_work(std::in_place, of, schemas) {}

  clock::duration run();
  void turn(bool changed);
  void follow(bool retries, bool leaders_moved, bool replans);
  std::shared_ptr<const figures> look();
  std::shared_ptr<const figures> look(subject of, const std::string& id);
  void describe_targets_and_sources(figures& to);
  void add_rates(figures& to);
  void take_rates(const figures& now, clock::duration since);
  void set_alarms(const figures& now);

  node_port& port;
  schema_set schemas;
  std::timed_mutex mutex;       ///< guards the next two
  std::optional<parts> at_work; ///< nullopt: stopped
  std::map<std::pair<subject, std::string>, rate> rates;
  std::mutex last_mutex;
  std::shared_ptr<const figures> last = std::make_shared<figures>();
  // Of the thread:
  std::set<std::string> alarms;
  std::uint64_t reloads = net::drivers::reload_count();
  bool was_standby = false;
  bool is_paused = false; ///< for a split
  clock::time_point measured_at = clock::now();
  clock::duration measuring_took{};
  clock::time_point swept_at = clock::now();
  /// Is woken for each change, by a watcher that outlives the engine.
  const std::shared_ptr<base::background_task> task =
    std::make_shared<base::background_task>();
};

clock::duration engine::state::run() {
  const bool changed = task->was_woken();
  const std::lock_guard lock(mutex);
  try {
    turn(changed);
  } catch (const std::exception& e) { // no memory, or no thread
    // Nobody may see the parts before they are replaced, so the lock is kept.
    port.log(true, "rules",
             std::string{"the rule engine restarts: "} + e.what());
    at_work.emplace(port, schemas);
    std::this_thread::sleep_for(figure_interval);
    task->wake();
  }
  return is_paused                   ? leader_interval
         : rates.empty() && !changed ? std::chrono::hours{24}
         : port.clustered()          ? leader_interval
                                     : figure_interval;
}

void engine::state::turn(bool changed) {
  const auto now = clock::now();
  const bool sweeps = now - swept_at >= sweep_interval;
  const auto coming_shards = port.coming_shards();
  const bool replans = at_work->rules.pause_for(coming_shards);
  is_paused = coming_shards != 0;
  const auto moved =
    is_paused ? std::vector<std::uint16_t>{} : port.look_for_leaders();
  const bool is_standby = port.is_standby();
  const auto reloads_now = net::drivers::reload_count();
  const bool is_reload = std::exchange(reloads, reloads_now) != reloads_now;
  if (is_reload) {
    at_work->actions.reload();
    at_work->sources.reload();
  }
  const bool retries =
    std::exchange(was_standby, is_standby) != is_standby || is_reload
    || ((changed || sweeps)
        && (at_work->actions.has_broken() || schemas.has_broken()));
  if (changed || retries || replans || !moved.empty())
    follow(retries, replans || !moved.empty(), replans);
  if (is_paused)
    port.allow_split();
  for (const auto shard : moved)
    at_work->rules.wake(shard);
  if (sweeps) {
    swept_at = now;
    for (std::size_t i = 0; i < port.shards(); ++i)
      at_work->rules.wake(static_cast<std::uint16_t>(i));
  }
  // Alarms follow a change at once, but during a series of changes the
  // statistics of all rules get at most a tenth of the time.
  const auto started = clock::now();
  const auto pause = !changed        ? clock::duration{figure_interval}
                     : rates.empty() ? clock::duration{} // or the thread sleeps
                                     : 10 * measuring_took;
  if (started - measured_at < pause)
    return;
  const auto seen = look();
  take_rates(*seen,
             std::max<clock::duration>(
               figure_interval, started - std::exchange(measured_at, started)));
  set_alarms(*seen);
  measuring_took = clock::now() - started;
}

void engine::state::follow(bool retries, bool leaders_moved, bool replans) {
  const auto changes_of = [&](subject of) {
    return at_work->known.take_changes(port.records(), of);
  };
  // An announcement goes after its rule has come, so it is read before.
  const auto taps = std::make_shared<actors::rule_taps>();
  const auto coming = port.records().all(coming_prefix);
  for (const auto& x : coming)
    taps->add({}, texts_in(boost::json::parse(x.second.value)));
  auto rules = changes_of(subject::rule); // before all that they name
  const bool rules_changed = !rules.empty();
  auto validations = changes_of(subject::validation);
  const bool schemas_changed = !changes_of(subject::schema).empty();
  if (!changes_of(subject::registry).empty() || schemas_changed || retries)
    schemas.follow(find_all(port.records(), subject::schema),
                   find_all(port.records(), subject::registry));
  at_work->validations.follow(std::move(validations),
                              schemas_changed || retries);
  taps->set_validations(at_work->validations.table());
  auto actions = changes_of(subject::action);
  auto connectors = changes_of(subject::connector);
  const bool targets_changed =
    retries || !connectors.empty() || !actions.empty();
  if (targets_changed)
    at_work->actions.follow(std::move(connectors), std::move(actions),
                            port.records());
  at_work->rules.follow(std::move(rules), at_work->actions,
                        targets_changed || replans);
  const bool has_taps = at_work->rules.add_taps(*taps) || !coming.empty()
                        || at_work->validations.table() != nullptr;
  port.set_taps(has_taps ? taps : nullptr);
  at_work->rules.restart_sinks();
  if (auto sources = changes_of(subject::source);
      !sources.empty() || rules_changed || targets_changed || leaders_moved)
    at_work->sources.follow(std::move(sources), at_work->actions,
                            at_work->rules, is_paused);
}

std::shared_ptr<const figures> engine::state::look() {
  const auto made = std::make_shared<figures>();
  describe_targets_and_sources(*made);
  at_work->rules.describe(*made);
  at_work->validations.describe(*made);
  schemas.describe(*made);
  made->dead_letters = port.dead_letters().stats();
  add_rates(*made);
  const std::lock_guard lock(last_mutex);
  return last = made;
}

std::shared_ptr<const figures> engine::state::look(subject of,
                                                   const std::string& id) {
  const auto made = std::make_shared<figures>();
  const auto actions = of == subject::rule ? at_work->rules.describe(id, *made)
                                           : std::vector<std::string>{};
  if (is_of_schema_registry(of))
    schemas.describe(*made);
  else if (of == subject::validation)
    at_work->validations.describe(*made);
  else if (of != subject::rule || !actions.empty())
    describe_targets_and_sources(*made);
  std::erase_if(made->rows, [&](const figures::row& x) {
    return !(x.of == of && x.id == id)
           && !(x.of == subject::action
                && std::ranges::count(actions, x.id) != 0);
  });
  add_rates(*made);
  return made;
}

void engine::state::describe_targets_and_sources(figures& to) {
  at_work->actions.describe(at_work->rules.progress_by_action(),
                            port.shard_ms(), to);
  at_work->sources.describe(port.dead_letters().stats(), port.wall_ms(), to);
  if (!port.is_standby())
    return;
  // Otherwise the cluster's status of every target would be `inconsistent`.
  for (auto& x : to.rows)
    if (x.of == subject::connector || x.of == subject::action
        || x.of == subject::source) {
      x.status = {};
      x.reason.clear();
    }
}

void engine::state::add_rates(figures& to) {
  const auto rounded = [](double x) { return std::round(100 * x) / 100; };
  for (auto& x : to.rows) {
    if (!x.numbers.contains("matched"))
      continue;
    const auto& its = rates[{x.of, x.id}];
    const bool of_rule = x.of == subject::rule;
    x.numbers[of_rule ? "matched.rate" : "rate"] = rounded(its.now);
    x.numbers[of_rule ? "matched.rate.max" : "rate_max"] =
      rounded(its.greatest);
    x.numbers[of_rule ? "matched.rate.last5m" : "rate_last5m"] =
      rounded(its.of_five_minutes);
  }
}

void engine::state::take_rates(const figures& now, clock::duration since) {
  auto before = std::exchange(rates, {});
  for (const auto& x : now.rows) {
    auto& its = rates[{x.of, x.id}] = before[{x.of, x.id}];
    if (const auto at = x.numbers.find("matched"); at != x.numbers.end())
      its.look(at->second, since);
  }
}

void engine::state::set_alarms(const figures& now) {
  auto over = std::exchange(alarms, {});
  const auto raise = [&](const figures::row& x, const std::string& name,
                         const std::string& message) {
    port.alarms().raise(name, message, {{std::string{name_of(x.of)}, x.id}},
                        port.wall_ms());
    alarms.insert(name);
    over.erase(name);
  };
  for (const auto& x : now.rows) {
    if (x.alarming) {
      const auto [name, message] = alarm_of(x);
      raise(x, name, message);
    }
    if (!x.gap.empty())
      raise(x, "source_gap:" + x.id,
            x.gap
              + ". The log names each gap. To end this alarm, reset the "
                "source's statistics");
  }
  for (const auto& name : over)
    port.alarms().clear(name, port.wall_ms());
}

engine::engine(node_port& port) : state_(std::make_unique<state>(port)) {
  for (const auto prefix :
       {std::string_view{record_prefix}, shard::split_record::key})
    port.records().watch(
      std::string{prefix},
      [task = state_->task](const auto&, const auto*) { task->wake(); });
  const auto end_work = [this] {
    const std::lock_guard lock(state_->mutex);
    state_->at_work.reset();
  };
  state_->task->start(
    {.name = "rules", .first_pause = leader_interval, .on_stop = end_work},
    [this] { return state_->run(); });
  catch_up();
}

engine::~engine() { stop(); }

void engine::stop() { state_->task->stop(); }

void engine::catch_up() { state_->task->wake_and_wait(); }

std::shared_ptr<const figures> engine::look() {
  if (const std::unique_lock lock(state_->mutex, milliseconds{100});
      lock && state_->at_work)
    return state_->look();
  const std::lock_guard lock(state_->last_mutex);
  return state_->last;
}

std::shared_ptr<const figures> engine::look(subject of, const std::string& id) {
  if (const std::unique_lock lock(state_->mutex, milliseconds{100});
      lock && state_->at_work)
    return state_->look(of, id);
  const std::lock_guard lock(state_->last_mutex);
  return state_->last;
}

const sql::schema_store& engine::schemas() const { return state_->schemas; }

void engine::reset(subject of, const std::string& id) {
  const std::lock_guard lock(state_->mutex);
  if (!state_->at_work)
    return;
  state_->rates[{of, id}] = {};
  if (of == subject::rule)
    state_->at_work->rules.reset(id);
  else if (of == subject::action)
    state_->at_work->actions.reset(id);
  else if (of == subject::source)
    state_->at_work->sources.reset(id);
  else if (of == subject::validation)
    state_->at_work->validations.reset(id);
}

std::optional<sink_plan> engine::plan_of(const std::string& rule,
                                         const std::string& sink,
                                         const std::string& action) {
  const std::lock_guard lock(state_->mutex);
  if (!state_->at_work)
    return std::nullopt;
  return state_->at_work->rules.plan_of(rule, sink, action);
}

bool engine::skip(const std::string& action,
                  const std::shared_ptr<skip_request>& request) {
  const std::lock_guard lock(state_->mutex);
  return state_->at_work && state_->at_work->rules.skip(action, request);
}

} // namespace troupe::rules::sinks
