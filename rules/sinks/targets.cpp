#include "rules/sinks/targets.hpp"

#include "actors/routing/metadata/restore_drill.hpp"
#include "net/drivers/named_files.hpp"
#include "rules/connectors/history_fence.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/losses/delivery_notes.hpp"

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;
using connectors::duration_of;
using connectors::text_of;

constexpr std::size_t built_in_threads = 8;

std::size_t size_of(const json::object& in, std::string_view name) {
  return static_cast<std::size_t>(connectors::integer_of(in, name));
}

std::unique_ptr<connectors::connector>
make_fenced_connector(const definition& defined, const shard_port& port,
                      const actors::record_board& records) {
  auto made = make_connector(defined);
  if (auto history = port.data_history(); history.beginning != 0)
    made->set_fence(std::make_shared<connectors::history_fence>(
      std::move(history), defined.id,
      records.find(connectors::writer_lineage::record_key).has_value()));
  return made;
}

void make_pool(targets::connector& x, const shard_port& port,
               const actors::record_board& records) {
  const bool is_drill = actors::is_restore_drill(records);
  const bool is_standby = port.is_standby();
  const auto& settings = x.defined.settings;
  x.running = nullptr;
  x.files = net::drivers::hash_of_named_files(settings);
  x.paused = is_drill || is_standby || !x.defined.enabled();
  x.why_not = is_drill     ? actors::restore_drill_reason
              : is_standby ? "this node is in the standby site"
                           : "it is disabled";
  try {
    if (!x.paused)
      x.running = std::make_shared<connection_pool>(
        make_fenced_connector(x.defined, port, records),
        size_of(settings, "pool_size"),
        duration_of(settings, "resource_opts.health_check_interval"));
  } catch (const std::exception& e) {
    x.why_not = e.what();
  }
}

figures::row health_of(subject of, const std::string& id,
                       const connection_pool& pool) {
  const auto health = pool.health();
  if (!health)
    return {of, id, connecting};
  const bool well = health->what == connectors::outcome::kind::done;
  return {of, id, well ? connected : disconnected, health->reason};
}

figures::row health_of(const running_action& x) {
  auto row = health_of(subject::action, x.id, *x.pool);
  if (auto trouble = x.health->trouble();
      row.status == connected && !trouble.empty())
    return {subject::action, x.id, disconnected, std::move(trouble)};
  return row;
}

} // namespace

void targets::follow(definition_changes connectors, definition_changes actions,
                     const actors::record_board& records) {
  follow_definitions(connectors_, std::move(connectors),
                     [&](connector& x, bool changed) {
                       if (changed || !x.running || port_.is_standby())
                         make_pool(x, port_, records);
                     });
  follow_definitions(
    actions_, std::move(actions), [&](action& x, bool changed) {
      if (changed || !x.running
          || x.running->pool != connector_for(x.defined).running)
        make(x, records);
    });
  std::erase_if(counters_,
                [&](const auto& x) { return !actions_.contains(x.first); });
}

void targets::reload() {
  for (auto& [id, x] : connectors_) {
    if (!x.running)
      continue;
    const auto health = x.running->health();
    if ((health && health->what == connectors::outcome::kind::misconfigured)
        || x.files != net::drivers::hash_of_named_files(x.defined.settings))
      x.running = nullptr;
  }
}

bool targets::has_broken() const {
  const auto is_broken = [](const auto& x) {
    return !x.second.running && !x.second.paused;
  };
  return std::any_of(connectors_.begin(), connectors_.end(), is_broken)
         || std::any_of(actions_.begin(), actions_.end(), is_broken);
}

targets::connector targets::connector_for(const definition& user) const {
  if (!user.enabled())
    return {{}, nullptr, "it is disabled", true};
  const auto at = connectors_.find(user.connector());
  if (at == connectors_.end())
    return {{}, nullptr, "there is no connector " + user.connector()};
  auto found = at->second;
  found.why_not = found.defined.title() + ": " + found.why_not;
  return found;
}

void targets::make(action& x, const actors::record_board& records) {
  auto& counters = counters_[x.defined.id];
  if (!counters)
    counters = std::make_shared<delivery_counters>();
  const auto& settings = x.defined.settings;
  const auto its = connector_for(x.defined);
  x.running = nullptr;
  x.why_not = its.why_not;
  x.paused = its.paused;
  if (!its.running)
    return;
  try {
    const auto made = std::make_shared<running_action>(running_action{
      .id = x.defined.id,
      .pool = its.running,
      .templates = make_action(x.defined, its.running->connector()),
      .counters = counters,
      .dead_letter_topic = text_of(settings, "dead_letter_topic"),
      .batch_size = size_of(settings, "resource_opts.batch_size"),
      .batch_time = duration_of(settings, "resource_opts.batch_time"),
      .workers = size_of(settings, "resource_opts.worker_pool_size")});
    made->batch_time =
      std::max(made->batch_time, made->templates->batch_time_min());
    // A definition from an earlier release has neither setting.
    if (const auto after =
          duration_of(settings, "resource_opts.dead_letter_after");
        after.count() != 0)
      made->retries.dead_letter_after = after;
    made->stores_dead_letters =
      !settings.contains("store_dead_letters")
      || connectors::boolean_of(settings, "store_dead_letters");
    if (const auto stored =
          records.find(connectors::writer_lineage::record_key))
      made->lineage = connectors::writer_lineage{stored->value};
    made->connector_id = its.defined.id;
    made->stores_cursors = x.defined.stores_cursors();
    made->keep_delivered = x.defined.keep_delivered();
    made->health = std::make_unique<action_health>(
      *made->pool, *made->templates, counters->success);
    x.running = made;
  } catch (const std::exception& e) {
    x.why_not = e.what();
  }
}

std::shared_ptr<const running_action>
targets::action_of(const std::string& id) const {
  const auto at = actions_.find(id);
  return at == actions_.end() ? nullptr : at->second.running;
}

std::shared_ptr<const running_action>
targets::built_in(const json::value& what, const std::string& rule) {
  auto made = std::make_shared<running_action>();
  made->publishes = !what.is_null() && what.at("function") == "republish";
  made->id = made->publishes ? "republish" : "console";
  made->workers = 2; // a rule that takes long leaves threads to the others
  // Outputs keep the order of their shard, so one batch has the room of both.
  if (port_.shards() == 1)
    made->batch_size *= made->workers;
  auto& shared = made->publishes ? republish_ : console_;
  made->pool = shared.lock();
  if (!made->pool)
    shared = made->pool = std::make_shared<connection_pool>(
      made->publishes ? republish_connector(port_) : console_connector(port_),
      built_in_threads, std::chrono::hours{24});
  const auto arguments =
    made->publishes
      ? what.at("args").as_object()
      : json::object{{"rule", rule}, {"dead_letter_topic", "$dead/console"}};
  made->dead_letter_topic = text_of(arguments, "dead_letter_topic");
  if (!what.is_null())
    made->templates =
      made->pool->connector().make_action(arguments, made->batch_size);
  if (made->publishes) // devices may wait for it
    made->batch_time = std::chrono::milliseconds{1};
  return made;
}

figures::row targets::state_of(const std::string& id,
                               const progress& sinks) const {
  const auto at = actions_.find(id);
  if (at != actions_.end() && !at->second.running)
    return {subject::action,    id, disconnected,
            at->second.why_not, {}, !at->second.paused};
  if (!sinks.trouble.empty()) {
    const bool delivers = !sinks.is_stalled && at != actions_.end()
                          && health_of(*at->second.running).status == connected;
    const auto status = delivers ? connected : disconnected;
    return {subject::action, id, status,
            sinks.trouble,   {}, sinks.alarm_at <= clock::now()};
  }
  if (at != actions_.end())
    return health_of(*at->second.running);
  if (id.find(':') == std::string::npos) // built in
    return {subject::action, id};
  return {subject::action,
          id,
          "not_found",
          "a rule refers to this action, but it does not exist: create it",
          {},
          true};
}

void targets::describe(std::map<std::string, progress> sinks,
                       std::int64_t now_ms, figures& to) const {
  const auto losses = port_.notes()->losses();
  for (const auto& [id, x] : connectors_) {
    to.rows.push_back(x.running ? health_of(subject::connector, id, *x.running)
                                : figures::row{subject::connector, id,
                                               disconnected, x.why_not});
    auto& row = to.rows.back();
    row.revision = x.defined.revision;
    if (const auto loss = losses.find(id); loss != losses.end())
      row.last_failure = loss->second.describe();
    row.alarming = !row.last_failure.empty();
  }
  for (const auto& x : actions_)
    sinks.try_emplace(x.first);
  for (const auto& [id, x] : sinks) {
    auto& numbers = to.rows.emplace_back(state_of(id, x)).numbers;
    const auto lag =
      x.oldest_ms == 0 ? 0 : std::max<std::int64_t>(0, now_ms - x.oldest_ms);
    numbers = {{"inflight", x.inflight},
               {"queuing", x.queuing},
               {"lag_seconds", static_cast<double>(lag) / 1'000}};
    if (const auto at = counters_.find(id); at != counters_.end()) {
      to.rows.back().revision = actions_.at(id).defined.revision;
      const auto& counted = *at->second;
      numbers.insert({{"matched", counted.matched},
                      {"success", counted.success},
                      {"failed", counted.failed},
                      {"dropped", counted.dropped},
                      {"dropped.queue_full", counted.dropped},
                      {"skipped", counted.skipped},
                      {"retried", counted.retried}});
    }
  }
}

void targets::reset(const std::string& id) {
  if (const auto at = counters_.find(id); at != counters_.end())
    at->second->reset();
}

} // namespace troupe::rules::sinks
