#include "rules/sinks/rule_service.hpp"

#include "actors/observation/alarm_board.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "net/drivers/named_files.hpp"
#include "rules/sinks/definitions/placeholder_check.hpp"
#include "rules/sinks/delivery/split_gate.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <set>

namespace troupe::rules::sinks {

namespace {

using sinks::definition;

/// A file that was left out by mistake must not take messages with it.
constexpr auto keep_messages = sinks::catalog::waiting::refuse;
constexpr std::chrono::milliseconds retry_after_refusal{10'000};
constexpr std::chrono::milliseconds retry_after_interruption{200};
constexpr std::chrono::seconds hold_interval{1};
constexpr std::string_view file_alarm = "rule_file_not_in_force";

struct file_failure {
  std::string text;
  bool is_transient = false;
};

file_failure examine(const std::exception_ptr& failure) try {
  std::rethrow_exception(failure);
} catch (const refusal& e) {
  return {e.what(), e.why == refusal::kind::conflict
                      || e.why == refusal::kind::no_majority};
} catch (const std::exception& e) {
  return {e.what()};
}

} // namespace

rule_service::rule_service(actors::node& of)
  : port_(of),
    engine_(port_),
    catalog_(port_, engine_, stopping()) {
  task_.start({"rule file", hold_interval}, [this] { return run(); });
}

void rule_service::stop() {
  task_.stop();
  engine_.stop();
  dead_letters().stop();
}

base::result<std::set<std::string>> rule_service::parked_actions() {
  std::set<std::string> found;
  for (const auto& rule : catalog_.all(subject::rule))
    for (std::size_t i = 0; i < rule.actions().size(); ++i) {
      if (std::ranges::count(rule.parking, rule.sinks[i]) == 0)
        continue;
      const auto is_parked =
        has_parked_before(port_, shard::sink_holder(rule.id, rule.sinks[i]),
                          ~std::uint64_t{0}, stopping());
      if (!is_parked)
        return base::error{base::error_kind::unavailable,
                           "the shard has not answered in time; try again"};
      if (*is_parked)
        found.emplace(rule.actions()[i].as_string().c_str());
    }
  return found;
}

bool rule_service::follow_file(std::vector<definition> all,
                               std::chrono::seconds patience) {
  net::drivers::count_reload();
  std::unique_lock lock(mutex_);
  of_file_ = std::move(all);
  lock.unlock();
  const bool was_tried = task_.wake_and_wait(patience);
  lock.lock();
  return was_tried && last_.problems.empty();
}

base::result<void>
rule_service::start_with_file(std::vector<definition> all,
                              std::vector<definition> imported) {
  std::unique_lock lock(mutex_);
  imported_ = std::move(imported);
  of_file_ = std::move(all);
  lock.unlock();
  task_.wake_and_wait();
  task_.wait_until([this] {
    const std::lock_guard again(mutex_);
    return !last_.interrupted;
  });
  lock.lock();
  if (!last_.missing_rule.empty())
    return base::error{base::error_kind::invalid, last_.missing_rule};
  return {};
}

base::background_task::duration rule_service::run() {
  // Only this thread writes `last_`, so it can read it without the mutex.
  if (task_.was_woken() || !last_.problems.empty()) {
    holds_deliveries_ = false; // A change of an action may stop halfway.
    std::unique_lock lock(mutex_);
    const auto all = of_file_;
    lock.unlock();
    auto report = carry_out(all);
    engine_.catch_up(); // A reload may have changed only a secret's file.
    publish_problems(report);
    lock.lock();
    last_ = std::move(report);
  } else {
    holds_requests_ = holds_requests_ || catalog_.hold_requests();
    holds_deliveries_ = holds_deliveries_ || catalog_.hold_deliveries();
  }
  if (!last_.problems.empty())
    return last_.interrupted ? retry_after_interruption : retry_after_refusal;
  return holds_requests_ && holds_deliveries_
           ? base::background_task::until_woken
           : hold_interval;
}

rule_service::attempt
rule_service::carry_out(const std::vector<definition>& all) {
  attempt report;
  try {
    catalog_.undo_unfinished();
    for (const auto of : all_subjects) {
      apply(declarations(all, of), report);
      store_imported(of, report);
    }
    for (auto of = all_subjects.rbegin(); of != all_subjects.rend(); ++of)
      apply(withdrawals(all, *of), report);
    // The removals may have made room for definitions beyond the limit.
    report.interrupted |= report.removed_any && !report.problems.empty();
    if (!all.empty() || !imported_.empty())
      catalog_.await_in_force();
  } catch (const std::exception& e) {
    report.problems.push_back(
      std::string{"the rules of the configuration file have to wait: "}
      + e.what());
    report.interrupted = true;
  }
  return report;
}

std::vector<catalog::change>
rule_service::declarations(const std::vector<definition>& all, subject of) {
  std::vector<sinks::catalog::change> changes;
  for (const auto& x : all) {
    if (x.of != of)
      continue;
    if (of == subject::rule)
      for (const auto& other : all)
        if (&other == &x || (other.of == subject::action && x.uses(other)))
          for (const auto& text :
               placeholder_warnings(x, &other == &x ? nullptr : &other))
            port_.log(true, "config", text);
    auto before = catalog_.find(of, x.id).value_or(definition{of, x.id});
    auto files = before.files;
    if (std::count(files.begin(), files.end(), port_.node_name()) == 0)
      files.emplace_back(port_.node_name());
    else if (before.settings == x.settings)
      continue;
    for (const auto& text : x.warnings)
      port_.log(true, "config", x.title() + ": " + text);
    changes.push_back({std::move(before), x});
    changes.back().after.files = std::move(files);
    changes.back().after.awaits_start = changes.back().before.awaits_start;
  }
  return changes;
}

std::vector<catalog::change>
rule_service::withdrawals(const std::vector<definition>& all,
                          subject of) const {
  std::set<std::string_view> in_file;
  for (const auto& x : all)
    if (x.of == of)
      in_file.insert(x.id);
  std::vector<sinks::catalog::change> changes;
  for (const auto& x : catalog_.all(of)) {
    auto after = x;
    if (in_file.contains(x.id)
        || std::erase(after.files, port_.node_name()) == 0)
      continue;
    changes.push_back({x, {}});
    // A new import has moved it out of the configuration file.
    if (!after.files.empty()
        || std::ranges::contains(imported_, x.title(), &definition::title))
      changes.back().after = std::move(after);
  }
  return changes;
}

void rule_service::store_imported(subject of, attempt& report) {
  // Each title that an import has ever brought has a record, which outlives the
  // definition.
  const actors::text_table marks{port_.records(), "imported/"};
  std::vector<catalog::change> changes;
  for (const auto& x : imported_)
    if (x.of == of && !marks.contains(x.title()) && !catalog_.find(of, x.id))
      changes.push_back({{of, x.id}, x, nullptr, !x.enabled()});
  // A mark that is older than the new record means that this node was behind:
  // another one had stored the definition, and it has been deleted since.
  std::vector<catalog::change> revived;
  for (const auto& x : apply(std::move(changes), report))
    if (std::uint64_t marked = 0; !x.failure
                                  && marks.find(x.after.title(), &marked)
                                  && marked < x.after.revision)
      revived.push_back({catalog_.find(of, x.after.id).value_or(x.after), {}});
  catalog_.apply(revived, catalog::waiting::discard);
  std::vector<actors::record_update> stored;
  for (const auto& x : imported_)
    if (x.of == of && !marks.contains(x.title()) && catalog_.find(of, x.id))
      stored.push_back({x.title(), "", 0});
  if (const auto written = marks.put_all(std::move(stored));
      !written && !actors::is_outdated(written))
    throw std::runtime_error{written.error().message};
}

std::vector<catalog::change>
rule_service::apply(std::vector<sinks::catalog::change> changes,
                    attempt& report) {
  // After an interruption the changes of later subjects may lack what they
  // name, and a source must not start before its rules.
  if (report.interrupted || stopping().stop_requested())
    return {};
  catalog_.apply(changes, keep_messages);
  for (const auto& x : changes) {
    if (!x.failure) {
      report.removed_any |= x.after.id.empty();
      continue;
    }
    const auto failure = examine(x.failure);
    report.problems.push_back(x.before.title()
                              + " of the configuration file has to wait: "
                              + failure.text);
    report.interrupted |= failure.is_transient;
    if (!failure.is_transient && x.before.revision == 0
        && (x.before.of == subject::rule || x.before.of == subject::validation))
      report.missing_rule =
        x.before.title()
        + " of the configuration file cannot be created: " + failure.text;
  }
  return changes;
}

void rule_service::publish_problems(const attempt& report) {
  constexpr std::size_t logged_max = 10;
  const auto& problems = report.problems;
  if (problems.empty()) {
    port_.alarms().clear(file_alarm, port_.wall_ms());
    return;
  }
  for (std::size_t i = 0; i < std::min(problems.size(), logged_max); ++i)
    port_.log(!report.interrupted, "rules", problems[i]);
  if (!report.interrupted)
    port_.alarms().raise(file_alarm, problems.front(),
                         {{"changes", std::to_string(problems.size())}},
                         port_.wall_ms());
}

} // namespace troupe::rules::sinks
