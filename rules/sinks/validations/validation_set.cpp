#include "rules/sinks/validations/validation_set.hpp"

#include "actors/rules/validations.hpp"
#include "actors/shards/shared_state.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/sinks/input/message_columns.hpp"
#include "rules/sinks/validations/validation_checks.hpp"
#include "rules/sql/schemas/schema_store.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>

namespace troupe::rules::sinks {

/// Thread-safe. It outlives the versions of its validation.
class validation_counters {
public:
  void count_success() noexcept {
    succeeded_.fetch_add(1, std::memory_order_relaxed);
  }
  void count_failure(const std::string& reason) {
    const std::lock_guard lock(mutex_);
    ++failed_;
    last_failure_ = reason;
  }
  void reset() {
    const std::lock_guard lock(mutex_);
    succeeded_ = 0;
    failed_ = 0;
    last_failure_.clear();
  }
  void describe(figures::row& to) const {
    const std::lock_guard lock(mutex_);
    const auto succeeded = static_cast<double>(succeeded_.load());
    const auto failed = static_cast<double>(failed_);
    to.numbers["matched"] = succeeded + failed;
    to.numbers["succeeded"] = succeeded;
    to.numbers["failed"] = failed;
    to.last_failure = last_failure_;
  }

private:
  std::atomic<std::uint64_t> succeeded_{0};
  mutable std::mutex mutex_; ///< guards the next two
  std::uint64_t failed_ = 0;
  std::string last_failure_;
};

namespace {

class check_runner final : public actors::message_validator {
public:
  /// @param checks  if there are none, every message fails.
  check_runner(const definition& validation,
               std::vector<sql::message_check> checks,
               std::shared_ptr<validation_counters> counters)
    : name_(validation.id),
      needs_all_(connectors::text_of(validation.settings, "strategy")
                 != "any_pass"),
      checks_(std::move(checks)),
      counters_(std::move(counters)) {}

  std::optional<actors::validation_failure>
  check(const protocol::message& message,
        std::int64_t received_ms) const override {
    auto failure = find_failure(message_columns{message, name_, received_ms});
    if (failure)
      counters_->count_failure(failure->reason);
    else
      counters_->count_success();
    return failure;
  }

private:
  /// With `any_pass`, the result describes the first check that was not judged,
  /// or else the first check.
  std::optional<actors::validation_failure>
  find_failure(const sql::columns& input) const {
    if (checks_.empty())
      return actors::validation_failure{
        "its schemas cannot be used", {}, false};
    std::optional<actors::validation_failure> first;
    for (std::size_t i = 0; i < checks_.size(); ++i) {
      auto failure = checks_[i].run(input);
      if (!failure && !needs_all_)
        return std::nullopt;
      if (failure && (!first || (first->is_judged && !failure->is_judged)))
        first = actors::validation_failure{
          "check " + std::to_string(i + 1) + ": " + failure->reason,
          std::move(failure->detail), failure->is_judged};
      if (first && needs_all_)
        break;
    }
    return first;
  }

  const std::string name_;
  const bool needs_all_;
  const std::vector<sql::message_check> checks_;
  const std::shared_ptr<validation_counters> counters_;
};

actors::failure_action failure_action_of(const definition& validation) {
  const auto word = connectors::text_of(validation.settings, "failure_action");
  return word == "ignore"       ? actors::failure_action::ignore
         : word == "disconnect" ? actors::failure_action::disconnect
                                : actors::failure_action::drop;
}

std::optional<actors::log_level>
failure_level_of(const definition& validation) {
  const auto word =
    connectors::text_of(validation.settings, "log_failure.level");
  if (word == "none")
    return std::nullopt;
  return word == "debug"     ? actors::log_level::debug
         : word == "warning" ? actors::log_level::warning
         : word == "error"   ? actors::log_level::error
                             : actors::log_level::info;
}

} // namespace

void validation_set::follow(definition_changes validations,
                            bool schemas_changed) {
  if (validations.empty() && !schemas_changed)
    return;
  for (const auto& name : validations.removed)
    all_.erase(name);
  for (auto& defined : validations.changed) {
    auto& validation = all_[defined.id];
    if (!validation.counters
        || validation.defined.created_ms != defined.created_ms)
      validation.counters = std::make_shared<validation_counters>();
    validation.defined = std::move(defined);
    validation.validator = nullptr;
    validation.has_checks = false;
  }
  for (auto& named : all_)
    if (schemas_changed || !named.second.validator)
      compile(named.second);
  make_table();
}

void validation_set::compile(entry& validation) const {
  validation.trouble.clear();
  if (!validation.defined.enabled())
    return;
  std::vector<sql::message_check> checks;
  try {
    checks = make_checks(validation.defined, [&](const std::string& name) {
      return schemas_.find_schema(name);
    });
  } catch (const std::invalid_argument& error) {
    validation.trouble = error.what();
  } catch (const sql::not_at_hand& error) {
    validation.trouble = error.what();
  }
  // A file changes a schema first and its validations afterwards.
  if (checks.empty() && validation.has_checks)
    return;
  validation.has_checks = !checks.empty();
  validation.validator = std::make_shared<check_runner>(
    validation.defined, std::move(checks), validation.counters);
}

void validation_set::make_table() {
  std::vector<const entry*> enabled;
  for (const auto& named : all_)
    if (named.second.validator)
      enabled.push_back(&named.second);
  std::sort(enabled.begin(), enabled.end(), [](const auto* a, const auto* b) {
    return runs_before(a->defined, b->defined);
  });
  const auto made = std::make_shared<actors::validation_table>();
  for (const auto* validation : enabled) {
    const auto& defined = validation->defined;
    made->add({defined.id, failure_action_of(defined),
               failure_level_of(defined), validation->validator},
              connectors::texts_of(defined.settings, "topics"));
  }
  table_ = enabled.empty() ? nullptr : made;
}

void validation_set::describe(figures& to) const {
  for (const auto& [name, validation] : all_) {
    figures::row row{subject::validation, name,
                     validation.defined.enabled() ? "running" : "disabled"};
    if (!validation.trouble.empty()) {
      row.status = "failing";
      row.alarming = true;
      row.reason = validation.trouble
                   + (validation.has_checks
                        ? "; until a restart, it uses the earlier schemas"
                        : "; every message fails it");
    }
    row.revision = validation.defined.revision;
    validation.counters->describe(row);
    to.rows.push_back(std::move(row));
  }
}

void validation_set::reset(const std::string& name) {
  if (const auto found = all_.find(name); found != all_.end())
    found->second.counters->reset();
}

} // namespace troupe::rules::sinks
