#include "rules/sinks/parking/parked_sender.hpp"

#include "rules/sinks/delivery/batch.hpp"
#include "rules/sinks/figures.hpp"
#include "rules/sinks/input/message_columns.hpp"

namespace troupe::rules::sinks {
namespace {

using connectors::outcome;

constexpr std::chrono::milliseconds parked_wave_max{250};
/// As for a target that is away.
constexpr std::chrono::seconds parked_alarm_delay{60};

void note_trouble(parked_queue& queue, const parked_output& first,
                  const outcome& answer) {
  const message_columns input{*first.message, {}, first.at.received_ms};
  queue.trouble = std::string{send_error_mark} + answer.reason
                  + " (for a message of " + connectors::cited(input.subject())
                  + ')';
  queue.goes_first = false;
  queue.alarm_at =
    std::min(queue.alarm_at, answer.what == outcome::kind::misconfigured
                               ? clock::now()
                               : clock::now() + parked_alarm_delay);
}

/// How many of the first records the target has.
std::size_t acknowledged_of(std::size_t sent, const outcome& answer) {
  if (answer.what == outcome::kind::done)
    return sent;
  return answer.culprits.empty() ? std::min(answer.taken, sent - 1)
                                 : answer.culprits.front();
}

} // namespace

std::optional<connectors::record>
parked_sender::render(const parked_queue& queue,
                      const parked_output& output) const {
  const auto& at = output.at;
  const message_columns input{*output.message, plan_.rule->id, at.received_ms,
                              &port_};
  sql::arena memory;
  std::vector<sql::value> values;
  const auto done =
    plan_.rule->statement->evaluate(input, world_, memory, values);
  if (done.verdict == sql::verdict::postponed)
    throw sql::not_at_hand{done.reason, done.postponed_as};
  if (done.verdict == sql::verdict::failed
      || done.verdict == sql::verdict::exceeded)
    throw std::invalid_argument{done.reason};
  if (at.item >= values.size())
    return std::nullopt;
  auto made = make_record(plan_, port_, input, values[at.item], at,
                          at.later_ms(), memory);
  if (plan_.action->templates->is_echo(made, plan_.id))
    return std::nullopt;
  made.writers = plan_.action->lineage.writers_of(at.shard, at.sequence);
  made.parked_in = queue.label.id;
  return made;
}

void parked_sender::postpone(parked_queue& queue, const parked_output& output,
                             const std::string& reason) const {
  note_trouble(queue, output, {outcome::kind::unavailable, reason});
  queue.retries.failed(1, outcome::kind::unavailable, false,
                       {.partial_outage = true, .now = clock::now()},
                       plan_.action->retries);
}

std::size_t parked_sender::give_up(parked_queue& queue,
                                   const parked_output& output,
                                   const std::string& reason,
                                   std::string_view code) {
  batch letter{plan_, port_, world_};
  letter.look_for_traces();
  letter.give_up(output.message, output.at, reason, code);
  const auto stored = letter.hand_over_dead_letters(stop_);
  if (!stored)
    postpone(queue, output, stored.error().message);
  return stored ? 1 : 0;
}

outcome parked_sender::send_records(std::vector<connectors::record>& records) {
  const auto& action = *plan_.action;
  const auto to = [&](std::span<const connectors::record> some) {
    return action.pool->send(*action.templates, plan_.id, some, stop_);
  };
  if (records.size() <= action.batch_size)
    return to(records);
  wave all{records, workers_, action.batch_size, false};
  const auto shard = records.front().at.shard;
  all.send(action.pool->workers(), to, clock::now() + parked_wave_max,
           [&] { return !stop_.stop_requested() && port_.leads(shard); });
  // The queue moves only at its front, so what follows a gap is sent again.
  outcome result{.taken = records.size()};
  for (const auto& part : all.parts())
    if (const auto open = part.open();
        !open.empty() && open.front() < result.taken) {
      const auto answer = part.answer.value_or(outcome{});
      result = {answer.what, answer.reason, open.front(), {}, answer.summary};
    }
  if (result.what == outcome::kind::done)
    records.resize(result.taken);
  return result;
}

std::size_t parked_sender::send(parked_queue& queue,
                                std::span<const parked_output> outputs,
                                bool is_stray, skip_request* skip) {
  const auto& action = *plan_.action;
  const auto& first = outputs.front();
  const auto count = std::min({outputs.size(), queue.retries.window(),
                               wave::capacity(workers_, action.batch_size)});
  // An output without a record ends the batch, and is settled when it is first.
  std::vector<connectors::record> records;
  try {
    for (std::size_t bytes = 0;
         records.size() < count && bytes < wave::part_bytes_max;) {
      auto made = render(queue, outputs[records.size()]);
      if (!made)
        break;
      bytes += made->bytes();
      records.push_back(std::move(*made));
    }
  } catch (const sql::not_at_hand& lacking) {
    if (records.empty()) {
      postpone(queue, first, lacking.what());
      return 0;
    }
  } catch (const std::exception& unfit) {
    if (records.empty())
      return give_up(queue, first, unfit.what());
  }
  if (records.empty()) {
    plan_.count(&delivery_counters::skipped, 1);
    return 1;
  }
  const auto destination = destination_hash(*action.templates, records.front());
  if (queue.goes_first && destination == queue.label.destination) {
    queue.goes_first = false;
    return 0;
  }

  retry_policy::evidence seen{.successes_before = history_.successes()};
  const auto answer = send_records(records);
  const auto taken = acknowledged_of(records.size(), answer);
  std::size_t expired = 0;
  for (const auto& one : std::span{records}.first(taken))
    expired += one.has_expired ? 1U : 0U;
  plan_.count_taken(taken, expired);
  plan_.count(&delivery_counters::retried, records.size() - taken);
  if (taken != 0) {
    history_.succeeded();
    queue.retries.succeeded();
    queue.trouble.clear();
    queue.alarm_at = worker_pool::never;
  }
  if (taken == records.size() || stop_.stop_requested())
    return taken;
  seen.successes_after = history_.successes();
  seen.partial_outage = !answer.culprits.empty();
  seen.now = clock::now();
  if (queue.label.topic) {
    const auto health = action.pool->health();
    seen.reachable = health && health->what == outcome::kind::done;
    seen.failing = history_.failing();
  }
  if (queue.retries.failed(records.size(), answer.what, is_stray, seen,
                           action.retries))
    return give_up(queue, first, answer.reason, answer.for_log());
  if (records.size() > 1)
    return taken;
  // After a change of the action, new records have to wait behind these.
  if (action.templates->destinations() == connectors::action::routing::inferred
      || queue.label.topic || records.front().blocked_among != 0)
    queue.label.destination = destination;
  note_trouble(queue, first, answer);
  if (skip == nullptr || skip->skipped == skip->count
      || give_up(queue, first, "skipped by an operator: " + answer.reason) == 0)
    return 0;
  ++skip->skipped;
  return 1;
}

} // namespace troupe::rules::sinks
