#include "actors/rules/validations.hpp"

#include "actors/routing/origins.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "actors/rules/message_reports.hpp"
#include "actors/rules/rule_taps.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// The places of the matching validations, unsorted and with repetitions. The
/// result is valid until the next call on this thread.
std::vector<std::uint32_t>& validations_of(const shard::filter_set& filters,
                                           std::string_view topic) {
  thread_local std::vector<std::uint32_t> places;
  places.clear();
  filters.match(topic, places);
  return places;
}

void log_invalid(routing_reactor& on, const protocol::message& message,
                 log_level level, std::string_view text) {
  const auto from = protocol::decode_origin(message.origin());
  on.log({.level = level,
          .cause = "validation.failed",
          .text = text,
          .client = from.client_id,
          .peer = from.peer,
          .user = from.user_name.value_or(std::string_view{}),
          .topic = message.topic()});
}

} // namespace

void validation_table::add(entry validation,
                           std::span<const std::string> filters) {
  for (const auto& filter : filters)
    filters_.add(filter, static_cast<std::uint32_t>(all_.size()));
  all_.push_back(std::move(validation));
}

bool validation_table::covers(std::string_view topic) const {
  return !validations_of(filters_, topic).empty();
}

std::optional<validation_refusal>
validation_table::run(routing_reactor& on, const rule_taps& rules,
                      const protocol::message& message) const {
  if (message.retain() && message.payload().empty())
    return std::nullopt; // It deletes a retained message.
  // A check may take milliseconds, so the slice has to look at the clock.
  on.slice().did(work_slice::options{}.steps);
  auto& places = validations_of(filters_, message.topic());
  std::sort(places.begin(), places.end());
  places.erase(std::unique(places.begin(), places.end()), places.end());
  const auto received_ms = shard_ms(on.shared(), message.received_at());
  for (const auto place : places) {
    const auto& validation = all_[place];
    const auto failure = validation.validator->check(message, received_ms);
    if (!failure)
      continue;
    auto text = "the message fails the validation " + validation.name + ": "
                + failure->reason;
    if (validation.level)
      log_invalid(on, message, *validation.level, text);
    if (on.rules_want(rule_event::validation_failed))
      report_failed(on, rules, rule_event::validation_failed, message,
                    failure->detail.empty()
                      ? failure->reason
                      : failure->reason + ": " + failure->detail,
                    validation.name);
    if (validation.action == failure_action::ignore)
      continue;
    count(on.numbers().validation_failed);
    return validation_refusal{validation.action == failure_action::disconnect,
                              std::move(text), failure->is_judged};
  }
  count(on.numbers().validation_succeeded);
  return std::nullopt;
}

} // namespace troupe::actors
