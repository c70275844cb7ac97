#include "rules/sinks/catalog.hpp"

#include "actors/routing/metadata/record_board.hpp"
#include "base/comes_true.hpp"
#include "base/features/archives.hpp"
#include "base/features/oauth2.hpp"
#include "devices/requests.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "rules/sinks/drain_check.hpp"
#include "rules/sinks/engine.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sinks/input/source_record.hpp"
#include "rules/sinks/node_port.hpp"
#include "rules/sinks/schemas/schema_checks.hpp"
#include "rules/sinks/validations/validation_checks.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <map>
#include <thread>
#include <utility>

namespace troupe::rules::sinks {

namespace {

using outcome = actors::record_board::outcome;
using std::chrono::milliseconds;

constexpr auto any_revision = shard::put_record_command::any;
/// Other nodes have heard of a record by then, unless they are behind.
constexpr milliseconds reaches_others{100};
constexpr milliseconds drains_within{3'000};
/// A record also has to have room for the holds of two versions.
constexpr std::size_t definition_bytes_max =
  shard::shared_records::value_max / 3;
/// A schema has no holds, and may have imported files.
constexpr std::size_t schema_bytes_max = std::size_t{240} << 10;
static_assert(schema_bytes_max < shard::shared_records::value_max);
/// Changes are committed in groups of about this size. The filters of a group
/// are announced in one record, which limits the size.
constexpr std::size_t group_bytes = shard::shared_records::value_max / 4;

refusal no_majority() {
  return {refusal::kind::no_majority,
          "a majority of the nodes did not confirm the change in time; it may "
          "still take effect, so check before you try again"};
}

refusal messages_wait(const catalog& stored, const definition& rule) {
  std::string missing;
  for (const auto& action : rule.actions())
    if (const auto* id = action.if_string();
        id != nullptr && !stored.find(subject::action, id->c_str()))
      missing += (missing.empty() ? "" : ", ") + std::string{id->c_str()};
  const std::string advice =
    missing.empty()
      ? "wait until they are delivered"
      : "the rule names an action that does not exist (" + missing
          + "), so first create an action of that name and wait until it has "
            "delivered them";
  return {refusal::kind::messages_wait,
          "messages wait for an action of " + rule.title()
            + " and would be discarded: " + advice
            + ", or make the change over HTTP with ?discard=true"};
}

void demand_feature(const node_port& port, const base::feature& needed) {
  if (const auto usable = port.require(needed); !usable)
    throw refusal{refusal::kind::needs_finalize, usable.error().message};
}

bool has_archive(const catalog& stored, const definition& rule) {
  return std::ranges::any_of(rule.actions(), [&](const auto& action) {
    const auto* id = action.if_string();
    return id != nullptr && is_archive(*id)
           && stored.find(subject::action, id->c_str());
  });
}

using drain_checks = std::map<catalog::change*, drain_check>;

/// Waits for a few seconds, and leaves those that are not drained by then.
void drain(drain_checks& open, const catalog& stored, node_port& port,
           const std::stop_token& stop) {
  const auto are_drained = [&] {
    for (auto at = open.begin(); at != open.end();)
      at = at->second.is_drained(port, stop) ? open.erase(at) : std::next(at);
    return open.empty();
  };
  // The first check fixes which messages count, so it comes before the flush.
  if (are_drained())
    return;
  for (const auto& x : open)
    if (has_archive(stored, x.first->before))
      port.notes()->request_flush(x.first->before.id);
  base::comes_true(drains_within, stop, are_drained);
}

/// New SQL or a deletion must not take a whole period of earlier messages with
/// it. A failing archive does not prevent the change, which may be its remedy.
void flush_archives(std::span<catalog::change> changes, const catalog& stored,
                    node_port& port, const std::stop_token& stop) {
  drain_checks open;
  for (auto& x : changes)
    if (!x.failure && !x.before.sinks.empty() && has_archive(stored, x.before))
      open.try_emplace(&x, x.before, definition{}, port);
  drain(open, stored, port, stop);
}

std::string coming_key(const node_port& of) {
  return std::string{coming_prefix} + std::string{of.node_name()};
}

/// The stored connectors and sources, with the changes that have not failed.
std::vector<definition>
connectors_and_sources_after(const catalog& stored,
                             std::span<const catalog::change> changes) {
  auto all = stored.all(subject::connector);
  for (auto& source : stored.all(subject::source))
    all.push_back(std::move(source));
  for (const auto& x : changes) {
    if (x.failure)
      continue;
    std::erase_if(all, [&](const definition& old) {
      return old.of == x.before.of && old.id == x.before.id;
    });
    if (!x.after.id.empty())
      all.push_back(x.after);
  }
  return all;
}

void refuse_shared_groups(const catalog& stored,
                          std::span<catalog::change> changes) {
  bool needs_check =
    std::any_of(changes.begin(), changes.end(), [](const catalog::change& x) {
      return has_consumer_groups(x.after);
    });
  // A refused change keeps its old group, which another change may have taken.
  while (std::exchange(needs_check, false)) {
    const auto all = connectors_and_sources_after(stored, changes);
    for (auto& x : changes)
      try {
        if (!x.failure)
          check_consumer_groups(x.after, all);
      } catch (const std::invalid_argument&) {
        x.failure = std::current_exception();
        needs_check = true;
      }
  }
}

} // namespace

std::optional<definition> catalog::find(subject of,
                                        const std::string& id) const {
  return sinks::find(port_.records(), of, id);
}

std::vector<definition> catalog::all(subject of) const {
  return find_all(port_.records(), of);
}

definition catalog::connector_of(const definition& x) const {
  if (x.of == subject::connector)
    return x;
  if (auto found = find(subject::connector, x.connector()))
    return std::move(*found);
  throw std::invalid_argument{"connector: there is no " + x.connector()
                              + "; create it first"};
}

definition catalog::put(definition x, const std::optional<definition>& before,
                        waiting what) {
  change one{before.value_or(definition{x.of, x.id}), {}};
  one.after = std::move(x);
  apply({&one, 1}, what);
  if (one.failure)
    std::rethrow_exception(one.failure);
  return std::move(one.after);
}

void catalog::remove(const definition& x, waiting what) {
  change one{x, {}};
  apply({&one, 1}, what);
  if (one.failure)
    std::rethrow_exception(one.failure);
}

void catalog::apply(std::span<change> changes, waiting what) {
  if (changes.empty())
    return;
  const std::lock_guard lock(mutex_);
  auto stored_count = count_all(port_.records(), changes.front().before.of);
  for (auto& x : changes)
    try {
      if (!x.after.id.empty())
        prepare(x, stored_count);
    } catch (const std::exception&) {
      x.failure = std::current_exception();
    }
  refuse_removals_in_use(changes);
  refuse_shared_groups(*this, changes);
  flush_archives(changes, *this, port_, stop_);
  commit(changes, what);
  for (const auto& x : changes)
    if (x.before.of == subject::source && x.after.id.empty() && !x.failure)
      source_record::erase(port_, x.before.id, stop_);
  follow_changes(changes);
}

std::exception_ptr catalog::follow_actions(std::vector<definition> rules) {
  std::vector<change> changes;
  for (auto& rule : rules)
    if (auto after = rule;
        rule.changed_by.empty() && plan_delivery_holds(after, port_.records()))
      changes.push_back({std::move(rule), std::move(after)});
  commit(changes, waiting::discard);
  port_.notes()->tidy(stop_);
  for (const auto& x : changes)
    if (x.failure)
      return x.failure;
  return nullptr;
}

// Of a rule and its action that two nodes change at once, the later change sees
// the earlier one here.
void catalog::follow_changes(std::span<change> changes) {
  std::vector<definition> rules;
  bool concerns_all = false;
  for (const auto& x : changes)
    if (x.before.of != subject::rule)
      concerns_all |= x.before.stores_cursors() || x.after.stores_cursors();
    else if (auto rule = find(subject::rule, x.before.id))
      rules.push_back(std::move(*rule));
  const auto failure =
    follow_actions(concerns_all ? all(subject::rule) : std::move(rules));
  for (auto& x : changes)
    x.failure = x.failure ? x.failure : failure;
}

bool catalog::hold_deliveries() {
  const std::lock_guard lock(mutex_);
  return follow_actions(all(subject::rule)) == nullptr;
}

void catalog::prepare(change& x, std::size_t& stored_count) {
  auto& after = x.after;
  const bool is_new = x.before.revision == 0;
  check_limits(after, is_new ? stored_count : 0);
  if (is_archive(after.id))
    if (const auto allowed = port_.require(base::features::archives); !allowed)
      throw refusal{refusal::kind::conflict, allowed.error().message};
  // A file may change a schema and its rules together; messages wait between.
  if (after.files.empty() && !x.may_lack_schemas)
    check_uses(after, port_.records());
  // No message can wait for a validation, so one of a file needs its schemas
  // too.
  if (after.files.empty() || after.of == subject::validation)
    check_validations_with(after, port_.records());
  if (after.settings.contains("oauth2"))
    demand_feature(port_, base::features::oauth2_clients);
  after.modified_ms = port_.wall_ms();
  after.created_ms = is_new ? after.modified_ms : x.before.created_ms;
  if (after.of == subject::rule) {
    plan_holds(after, x.before);
    plan_delivery_holds(after, port_.records());
  } else if (after.of == subject::validation) {
    complete_position(after, x.before, port_.records());
  } else if (!is_of_schema_registry(after.of) && (after.enabled() || is_new)) {
    try_to_make(after, connector_of(after)); // a broken one can be disabled
  }
  stored_count += is_new ? 1 : 0;
}

void catalog::check_limits(const definition& x, std::size_t others) {
  if (others >= most)
    throw std::invalid_argument{
      x.title() + " exceeds the limit of " + std::to_string(most)
      + " definitions of the kind " + std::string{name_of(x.of)}
      + "; delete one first"};
  const auto bytes_max =
    x.of == subject::schema && x.settings.contains("imports")
      ? schema_bytes_max
      : definition_bytes_max;
  if (x.value().size() > bytes_max)
    throw std::invalid_argument{x.title() + " is larger than "
                                + std::to_string(bytes_max >> 10) + " KB"};
}

void catalog::refuse_removals_in_use(std::span<change> changes) const {
  const auto of = changes.front().before.of;
  const auto is_removal = [](const change& x) { return x.after.id.empty(); };
  if (of == subject::rule || of == subject::source || of == subject::validation
      || std::none_of(changes.begin(), changes.end(), is_removal))
    return;
  for (const auto kind :
       {subject::action, subject::rule, subject::source, subject::validation})
    for (const auto& user : all(kind))
      for (auto& x : changes)
        if (is_removal(x) && !x.failure && user.uses(x.before))
          x.failure = std::make_exception_ptr(refusal{
            refusal::kind::in_use, user.title() + " uses " + x.before.title()
                                     + ": change or delete that first"});
}

void catalog::commit(std::span<change> changes, waiting what) {
  while (!changes.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < changes.size() && bytes < group_bytes;
         ++count) {
      const auto& x = changes[count];
      bytes += (x.after.id.empty() ? x.before : x.after).value().size();
    }
    try {
      commit_together(changes.first(count), what);
    } catch (const refusal&) { // the next groups would time out as well
      for (auto& x : changes)
        x.failure = x.failure ? x.failure : std::current_exception();
      return;
    }
    changes = changes.subspan(count);
  }
}

void catalog::commit_together(std::span<change> changes, waiting what) {
  // New filters and sinks are held before the old ones finish their messages,
  // so that no message falls between two filters or between two actions.
  std::vector<std::string> filters;
  std::map<const change*, definition> overlapping;
  std::vector<record_write> writes;
  for (auto& x : changes) {
    const auto holds = x.failure ? std::vector<shard::hold_command>{}
                                 : holds_between(x.before, x.after);
    if (holds.empty() || !holds.front().holds)
      continue;
    filters.insert(filters.end(), x.after.held.begin(), x.after.held.end());
    // With `store_qos0`, a running rule stops taking messages from the
    // reactors.
    const bool reads_more =
      !x.before.held.empty() && x.before.held != x.after.held;
    if (holds.back().holds && !reads_more)
      continue;
    auto& both = overlapping[&x] = with_holds_of(x.before, x.after);
    both.changed_by = port_.node_name();
    writes.push_back({&x.before, &both, &x.failure});
  }
  if (!filters.empty())
    announce(filters);
  write(std::exchange(writes, {}));
  std::erase_if(overlapping,
                [](const auto& x) { return x.first->failure != nullptr; });

  if (what == waiting::refuse)
    await_drained(changes);
  for (auto& x : changes) {
    const auto both = overlapping.find(&x);
    if (both != overlapping.end())
      writes.push_back(
        {&both->second, x.failure ? &x.before : &x.after, &x.failure});
    else if (!x.failure)
      writes.push_back({&x.before, &x.after, &x.failure});
  }
  write(writes);
  if (!filters.empty())
    port_.records().put(coming_key(port_), std::nullopt, any_revision, {});
}

void catalog::undo_unfinished() {
  const std::lock_guard lock(mutex_);
  std::vector<change> changes;
  for (const auto& x : all(subject::rule))
    if (x.changed_by == port_.node_name())
      plan_holds(changes.emplace_back(change{x, x}).after, x);
  commit(changes, waiting::discard);
  for (const auto& x : changes)
    if (x.failure)
      std::rethrow_exception(x.failure);
  if (port_.records().find(coming_key(port_)))
    port_.records().put(coming_key(port_), std::nullopt, any_revision, {});
}

bool catalog::hold_requests() {
  const std::lock_guard lock(mutex_);
  std::vector<change> changes;
  for (const auto& x : all(subject::rule)) {
    if (!x.changed_by.empty()
        || std::none_of(x.from.begin(), x.from.end(),
                        &devices::may_match_requests))
      continue;
    plan_holds(changes.emplace_back(change{x, x}).after, x);
    if (changes.back().after.held == x.held)
      changes.pop_back();
  }
  commit(changes, waiting::discard);
  return std::none_of(changes.begin(), changes.end(),
                      [](const change& x) { return x.failure != nullptr; });
}

void catalog::await_in_force() {
  if (!port_.await_holds(stop_))
    throw no_majority();
  engine_.catch_up();
}

void catalog::announce(const std::vector<std::string>& filters) {
  const auto said = port_.records().put_and_wait(
    coming_key(port_), boost::json::serialize(to_array(filters)), any_revision);
  if (said.what != outcome::done)
    throw no_majority();
  engine_.catch_up();
  if (port_.clustered())
    std::this_thread::sleep_for(reaches_others);
}

void catalog::await_drained(std::span<change> changes) {
  drain_checks open;
  for (auto& x : changes)
    if (!x.failure)
      open.try_emplace(&x, x.before, x.after, port_);
  drain(open, *this, port_, stop_);
  for (const auto& x : open)
    x.first->failure =
      std::make_exception_ptr(messages_wait(*this, x.first->before));
}

void catalog::write(std::span<const record_write> writes) {
  if (writes.empty())
    return;
  std::vector<shard::put_record_command> commands;
  commands.reserve(writes.size());
  for (const auto& x : writes)
    commands.push_back(
      {x.from->key(),
       x.to->id.empty() ? std::nullopt : std::optional{x.to->value()},
       x.from->revision, 0, holds_between(*x.from, *x.to)});
  const auto answers = port_.put_records(std::move(commands), stop_);
  for (std::size_t i = 0; i < writes.size(); ++i) {
    if (answers[i].what == outcome::no_majority)
      throw no_majority();
    if (answers[i].what == outcome::done)
      writes[i].to->revision = answers[i].revision;
    else
      *writes[i].failure = std::make_exception_ptr(refusal{
        refusal::kind::conflict, "another request has just changed "
                                   + writes[i].from->title() + ": try again"});
  }
  await_in_force();
}

} // namespace troupe::rules::sinks
