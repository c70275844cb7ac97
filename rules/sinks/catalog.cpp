#include "rules/sinks/catalog.hpp"

#include "actors/shards/record_board.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "rules/sinks/engine.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sinks/node_port.hpp"
#include "rules/sinks/schemas/schema_checks.hpp"

#include <boost/json/serialize.hpp>

#include <map>
#include <set>
#include <thread>

namespace troupe::rules::sinks {

namespace {

using outcome = actors::record_board::outcome;
using std::chrono::milliseconds;
using steady = std::chrono::steady_clock;

constexpr auto any_revision = shard::put_record_command::any;
/// Other nodes have heard of a record by then, unless they are behind.
constexpr milliseconds reaches_others{100};
constexpr milliseconds holds_within{10'000};
constexpr milliseconds drains_within{3'000};

/// @returns whether `done()` in time.
template <class F>
bool comes_true(milliseconds patience, const std::stop_token& stop, F&& done) {
  const auto until = steady::now() + patience;
  for (milliseconds pause{1}; !done();
       pause = std::min(2 * pause, milliseconds{50})) {
    if (stop.stop_requested() || steady::now() > until)
      return false;
    std::this_thread::sleep_for(pause);
  }
  return true;
}

refusal no_majority() {
  return {refusal::kind::no_majority,
          "no majority of the nodes has answered in time; the change may yet "
          "be made: look before you try again"};
}

refusal messages_wait(const definition& of) {
  return {refusal::kind::messages_wait,
          "messages wait for an action of " + of.title()
            + " and would be given up: let them through first, or make the "
              "change over HTTP with ?discard=true"};
}

/// No node knows what the clients of the others have subscribed to.
void warn_of_cluster(definition& rule) {
  const std::string text =
    "in a cluster $events/message/dropped never has the reason no_subscribers; "
    "to see those messages, name their topics in FROM";
  std::erase(rule.warnings, text);
  if ((inputs{rule.from}.events & bit_of(actors::rule_event::message_dropped))
      != 0)
    rule.warnings.push_back(text);
}

std::string coming_key(const node_port& of) {
  return std::string{coming_prefix} + std::string{of.node_name()};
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
                              + "; make it first"};
}

definition catalog::put(definition x, const std::optional<definition>& before,
                        waiting what) {
  const std::lock_guard lock(mutex_);
  if (!before && all(x.of).size() >= most)
    throw std::invalid_argument{"there are " + std::to_string(most)
                                + " of the kind " + std::string{name_of(x.of)}
                                + " already: delete one"};
  if (x.value().size() > shard::shared_records::value_max / 3) // with its holds
    throw std::invalid_argument{x.title() + " is larger than 85 KB"};
  // A file may change a schema and its rules together; messages wait between.
  if (x.files.empty())
    check_uses(x, port_.records());
  x.modified_ms = port_.wall_ms();
  x.created_ms = before ? before->created_ms : x.modified_ms;
  const auto old = before.value_or(definition{x.of, x.id});
  if (x.of == subject::rule) {
    if (port_.clustered())
      warn_of_cluster(x);
    change_rule(old, x, what);
    return x;
  }
  // What is broken can be switched off.
  if (!is_of_schema_registry(x.of) && (x.enabled() || !before))
    try_to_make(x, connector_of(x));
  write(old, x);
  return x;
}

void catalog::remove(const definition& x, waiting what) {
  const std::lock_guard lock(mutex_);
  for (const auto of : all_subjects)
    for (const auto& other : all(of))
      if (x.of != subject::source && other.uses(x))
        throw refusal{refusal::kind::in_use,
                      other.title() + " uses " + x.title()
                        + ": change or delete that first"};
  definition none;
  if (what == waiting::refuse && !drains(x, none))
    throw messages_wait(x);
  write(x, none);
}

void catalog::change_rule(definition before, definition& after, waiting what) {
  plan_holds(after, before);
  const auto changes = holds_between(before, after);
  const bool widens = !changes.empty() && changes.front().holds;
  const bool narrows = !changes.empty() && !changes.back().holds;
  if (widens)
    announce(after);
  // What is new holds before what is old gets through with its messages: none
  // falls between two filters, or between two actions.
  auto both = before;
  if (widens && narrows) {
    both = with_holds_of(before, after);
    both.changed_by = port_.node_name();
    write(before, both);
  }
  const bool refused = what == waiting::refuse && !drains(before, after);
  if (!refused)
    write(both, after);
  else if (both.revision != before.revision)
    write(both, before);
  if (widens)
    port_.records().put(coming_key(port_), std::nullopt, any_revision, {});
  if (refused)
    throw messages_wait(before);
}

void catalog::undo_unfinished() {
  const std::lock_guard lock(mutex_);
  for (auto x : all(subject::rule))
    if (x.changed_by == port_.node_name())
      change_rule(x, x, waiting::discard);
  if (port_.records().find(coming_key(port_)))
    port_.records().put(coming_key(port_), std::nullopt, any_revision, {});
}

void catalog::announce(const definition& rule) {
  const auto said = port_.records().put_and_wait(
    coming_key(port_), boost::json::serialize(to_array(rule.held)),
    any_revision);
  if (said.what != outcome::done)
    throw no_majority();
  engine_.catch_up();
  if (port_.clustered())
    std::this_thread::sleep_for(reaches_others);
}

bool catalog::drains(definition before, const definition& after) {
  before.sinks.resize(before.working_sinks());
  struct mark {
    std::uint64_t looked_at = 0;
    std::optional<std::uint64_t> last{}; ///< of the shard, at first
  };
  std::map<std::string, std::map<std::uint16_t, mark>> open; // by holder, shard
  for (const auto& x : holds_between(before, after))
    if (!x.holds)
      shard::for_each_shard_of(
        x.subscription.filter, port_.shards(),
        [&](std::uint16_t shard) { open[x.client_id][shard]; });
  const auto is_through = [&](auto& one) {
    auto& marks = one.second;
    std::vector<shard_port::place> asked;
    asked.reserve(marks.size());
    for (const auto& [shard, x] : marks)
      asked.push_back({shard, x.looked_at});
    for (const auto& page : port_.read(one.first, asked, 1, stop_)) {
      auto& x = marks[page.shard];
      x.last = x.last.value_or(page.last);
      x.looked_at = page.messages.empty()
                      ? page.up_to
                      : page.messages.front().position.sequence - 1;
      if (x.looked_at >= *x.last)
        marks.erase(page.shard);
    }
    return marks.empty();
  };
  return comes_true(drains_within, stop_, [&] {
    return std::count_if(open.begin(), open.end(), is_through)
           == std::ssize(open);
  });
}

void catalog::write(const definition& before, definition& after) {
  const auto said = port_.records().put_and_wait(
    before.key(),
    after.id.empty() ? std::nullopt : std::optional{after.value()},
    before.revision, holds_between(before, after));
  if (said.what == outcome::other_revision)
    throw refusal{refusal::kind::conflict, "somebody else has just changed "
                                             + before.title() + ": try again"};
  if (said.what != outcome::done || !comes_true(holds_within, stop_, [&] {
        return port_.holds_are_in_force();
      }))
    throw no_majority();
  after.revision = said.revision;
  engine_.catch_up();
}

} // namespace troupe::rules::sinks
