#include "rules/sinks/delivery/lane.hpp"

#include "rules/sinks/without_quote.hpp"

#include <cassert>

namespace troupe::rules::sinks {

namespace {

using connectors::outcome;
using std::chrono::milliseconds;

/// After so much evaluating a batch leaves as it is, and others have a turn.
constexpr milliseconds longest_fill{20};
/// If two messages in a row take longer, all workers evaluate the next ones.
constexpr std::chrono::microseconds slow_evaluation{40};
/// So often a lane that waits looks whether its target is back.
constexpr milliseconds look_interval{500};
constexpr milliseconds long_pause{1'000};
/// These limit the requests of one pause to a target that fails as a whole.
constexpr std::size_t failed_probes_max = 2;
constexpr std::size_t failed_probes_of_long_pause_max = 8;

} // namespace

void progress::add(const progress& other) {
  inflight += other.inflight;
  queuing += other.queuing;
  is_stalled = is_stalled || other.is_stalled;
  if (oldest_ms == 0 || (other.oldest_ms != 0 && other.oldest_ms < oldest_ms))
    oldest_ms = other.oldest_ms;
  if (trouble.empty() || other.alarm_at < alarm_at) {
    trouble = other.trouble;
    alarm_at = other.alarm_at;
  }
}

lane::lane(const sink_plan& plan, sink_inbox& inbox, sink_history& history,
           shard_port& port, sql::context& world,
           std::span<const std::uint16_t> shards, std::size_t workers,
           std::stop_token stop)
  : plan_(plan),
    inbox_(inbox),
    history_(history),
    port_(port),
    world_(world),
    stop_(std::move(stop)),
    workers_(workers),
    ledger_(plan, port, shards, stop_),
    gate_(plan, port, shards, stop_),
    feed_(port, inbox, ledger_, gate_, shards,
          std::clamp<std::size_t>(plan.action->batch_size, 1'000, 4'000)),
    batch_(plan, port, world, plan.action->is_divisible() ? workers : 1),
    lookahead_(plan, port, world),
    dispatch_(plan, port, batch_, ledger_,
              plan.action->is_divisible() ? workers : 1, stop_),
    parking_(plan, history, port, world, shards, workers, stop_),
    retries_(plan.action->batch_size, plan.action->retries) {
  assert(workers == 1 || shards.size() == 1);
}

lane::~lane() {
  if (!failed_ && !batch_.has_dead_letters())
    advance_to_waiting();
  else
    feed_.advance();
  batch_.give_back(inbox_);
  end_skip();
}

clock::time_point lane::run() noexcept {
  try {
    const auto due = step();
    return failed_ ? due
                   : std::min({due, ledger_.review_at(), parking_.due_at(),
                               gate_.due_at()});
  } catch (const std::exception& e) {
    // No memory. A message may be taken and in no record, so the cursors stay.
    plan_.rule->stop(e.what());
    failed_ = true;
    return worker_pool::never;
  }
}

clock::time_point lane::step() {
  if (failed_)
    return worker_pool::never;
  // The next leader sends them; these copies might arrive behind newer ones.
  for (const auto shard : feed_.give_up_lost()) {
    batch_.forget(shard);
    retries_.forget_record();
  }
  for (const auto& lost : ledger_.review(batch_.empty())) {
    feed_.rewind(lost);
    batch_.forget(lost.shard);
    retries_.forget_record();
  }
  gate_.review();
  if (batch_.empty()) {
    fill(&batch::full);
    dispatch_.begin_batch();
    retry_at_ = {};
    if (!lacks_ || lacks_since_ == worker_pool::never)
      clear_trouble();
  }
  const bool is_diverted = divert();
  const bool parked_go_first =
    parking_.serve(!is_diverted || batch_.empty() || waits());
  if (!is_diverted || parked_go_first) {
    // On a full disk, only this lets the shards drop what has been delivered.
    if (!batch_.has_dead_letters())
      advance_to_waiting();
    note_sizes();
    return parked_go_first ? clock::now() : clock::now() + look_interval;
  }
  carry_out_skip();
  bool has_probed = false;
  if (!batch_.empty() && !waits()) {
    recoveries_ = plan_.action->pool->recoveries();
    note_sizes();
    if (batch_.has_dead_letters())
      hand_over_dead_letters();
    else if (!retries_.take_probe(history_.successes()) || !probe())
      send();
  } else {
    has_probed = probe_during_pause();
  }
  if (batch_.empty())
    feed_.all_done();
  note_sizes();

  const auto now = clock::now();
  if (feed_.is_ahead() && now >= advance_at_) {
    feed_.advance();
    advance_at_ = now + advance_interval;
  }
  if (!batch_.empty())
    return waits() && !has_probed ? std::min(retry_at_, now + look_interval)
                                  : now;
  if (skipping_)
    return now;
  if (lacks_)
    return await_schema();
  if (awaits_rule_)
    return now + look_interval;
  if (!plan_.rule->stopped && (feed_.has_more() || feed_.has_batch()))
    return now;
  const auto due = feed_.is_ahead() ? advance_at_ : worker_pool::never;
  // Word that came while older messages were sent does not come again.
  return !plan_.rule->stopped && feed_.has_news()
           ? std::min(due, now + plan_.action->batch_time)
           : due;
}

clock::time_point lane::await_schema() {
  using cause = sql::not_at_hand::cause;
  const auto now = clock::now();
  lacks_since_ = std::min(lacks_since_, now);
  const auto waited = now - lacks_since_;
  if (waited >= look_interval)
    note_trouble(lacks_->what(), lacks_->why == cause::misconfigured
                                   ? std::chrono::seconds{0}
                                   : patience);
  return now
         + std::clamp<clock::duration>(waited / 2, milliseconds{1},
                                       look_interval);
}

bool lane::waits() const {
  return clock::now() < retry_at_
         && recoveries_ == plan_.action->pool->recoveries()
         && (batch_.has_dead_letters()
             || !retries_.may_retry_early(history_.successes()));
}

void lane::fill(bool (batch::*is_full)() const noexcept) {
  awaits_rule_ = false;
  lacks_.reset();
  if (plan_.rule->stopped)
    return;
  feed_.refill(stop_);
  batch_.look_for_traces();
  auto now = clock::now();
  const auto until = now + longest_fill;
  while (!(batch_.*is_full)() && !plan_.rule->stopped && !awaits_rule_
         && !lacks_ && now <= until) {
    if (slow_in_a_row_ >= 2 && may_look_ahead()) {
      lookahead_.evaluate(feed_.peek(16 * workers_), workers_);
      slow_in_a_row_ = 0;
    }
    bool has_evaluated = false;
    if (auto next = feed_.next())
      has_evaluated = take(std::move(*next));
    else if (feed_.has_more()) // a backlog fills batches beyond a page
      feed_.refill(stop_);
    else
      return;
    const auto before = std::exchange(now, clock::now());
    const bool is_slow = has_evaluated && now - before > slow_evaluation;
    slow_in_a_row_ = is_slow ? slow_in_a_row_ + 1 : 0;
  }
}

bool lane::may_look_ahead() const {
  return workers_ > 1 && !plan_.rule->statement->keeps_state();
}

/// A message that FROM does not name was stored for an older FROM, or for a
/// newer one that this node has yet to hear of: shards do not wait for shard 0.
bool lane::take(item&& what) {
  const auto ready = lookahead_.take(what);
  bool is_named = false;
  try {
    is_named = batch_.add(what, ready.get());
  } catch (const sql::not_at_hand& e) {
    lacks_ = e;
    feed_.put_back(std::move(what));
    return false;
  }
  lacks_since_ = worker_pool::never;
  if (is_named || !what.stored || confirmed_reads_ == feed_.reads())
    return is_named && !ready;
  awaits_rule_ = !port_.is_newest(plan_.rule->id, plan_.rule->revision, stop_);
  if (awaits_rule_)
    feed_.put_back(std::move(what));
  else
    confirmed_reads_ = feed_.reads();
  return false;
}

bool lane::divert() {
  const auto diverted = parking_.divert(batch_);
  if (!diverted && diverted.error().kind == base::error_kind::exhausted)
    note_trouble(diverted.error().message, patience);
  return static_cast<bool>(diverted);
}

void lane::note_done() {
  std::map<std::uint16_t, std::uint64_t> first_waiting;
  for (const auto& x : batch_.records())
    if (x.at.sequence != 0) {
      first_waiting.try_emplace(x.at.shard, x.at.sequence);
      if (workers_ > 1) // There is no other shard.
        break;
    }
  feed_.done_before(first_waiting);
}

void lane::advance_to_waiting() {
  note_done();
  feed_.advance();
}

void lane::hand_over_dead_letters() {
  const auto handed = batch_.hand_over_dead_letters(stop_);
  if (handed) {
    // The cursors pass the letters now. Otherwise the next lane would send
    // their messages, and a replay would send them a second time.
    advance_to_waiting();
    clear_trouble();
    return;
  }
  retry_at_ = clock::now() + std::chrono::seconds{1};
  note_trouble(handed.error().message,
               handed.error().kind == base::error_kind::exhausted
                 ? std::chrono::seconds{0}
                 : patience);
}

void lane::carry_out_skip() {
  if (const std::lock_guard lock(mutex_); next_skip_) {
    end_skip();
    skipping_ = std::exchange(next_skip_, nullptr);
  }
  if (!skipping_ || batch_.has_dead_letters())
    return;
  if (!retries_.is_failing() && !lacks_ && skipping_->skipped == 0
      && !parking_.look().trouble.empty()) {
    parking_.skip(*skipping_);
    return end_skip();
  }
  if (skipping_->skipped == skipping_->count || (batch_.empty() && !lacks_))
    return end_skip();
  const std::string reason = "skipped by an operator: ";
  if (!batch_.empty()) {
    if (!retries_.is_failing()) // the record is sent first
      return;
    batch_.give_up(reason + last_error_);
    retries_.forget_record();
  } else if (const auto waiting = feed_.take_back()) {
    batch_.give_up(*waiting, reason + lacks_->what());
    lacks_.reset();
  } else {
    return end_skip();
  }
  ++skipping_->skipped;
  retry_at_ = {};
}

void lane::end_skip() {
  if (const auto request = std::exchange(skipping_, nullptr))
    request->done = true;
}

bool lane::probe() {
  const bool may_park = !is_rejected_ && may_probe_for_parking();
  const auto candidates = [&] {
    return may_park ? parking_.probes_in(batch_, failed_in_pause_)
                    : dispatch_.probes(is_rejected_);
  };
  // The other destinations or topics in the batch may all fail too.
  if (may_park || candidates().empty())
    fill(&batch::overfull);
  // Dead letters are stored before anything is sent.
  if (batch_.has_dead_letters() || !divert() || parking_.must_go_first())
    return true;
  auto heads = candidates();
  if (heads.empty())
    heads = dispatch_.probes(is_rejected_);
  if (heads.empty())
    return false;
  send_probe(heads[probe_turn_++ % heads.size()]);
  return true;
}

// A single worker keeps the order across topics, also through an outage.
bool lane::may_probe_for_parking() const {
  return parking_.uses_probes()
         && (plan_.action->workers > 1 || retries_.fails_at_reachable_target());
}

bool lane::is_reachable(const outcome& answer) const {
  const auto& action = *plan_.action;
  const auto health = action.pool->health();
  if (!health || health->what != outcome::kind::done)
    return false;
  // The last health check may be older than the outage.
  return action.workers > 1 || !parking_.uses_probes()
         || answer.what == outcome::kind::rejected
         || action.pool->check(*action.templates, stop_).what
              == outcome::kind::done;
}

bool lane::lets_others_pass() const {
  return parking_.uses_probes() || dispatch_.has_slots();
}

std::vector<std::size_t> lane::probes_of_pause() const {
  if (may_probe_for_parking())
    return parking_.probes_in(batch_, failed_in_pause_);
  if (!dispatch_.has_slots())
    return {};
  auto places = dispatch_.probes(false);
  std::erase_if(places, [&](std::size_t at) {
    return failed_in_pause_.contains(batch_.records()[at].slot());
  });
  return places;
}

bool lane::probe_during_pause() {
  if (failed_in_pause_.size() >= failures_per_pause_ || !retries_.is_failing()
      || batch_.empty() || batch_.has_dead_letters())
    return false;
  auto heads = probes_of_pause();
  if (heads.empty()) {
    const auto before = batch_.records().size();
    fill(&batch::crammed);
    if (batch_.has_dead_letters())
      retry_at_ = std::min(retry_at_, clock::now() + long_pause);
    if (batch_.has_dead_letters() || !divert() || parking_.must_go_first()
        || batch_.empty())
      return false;
    heads = probes_of_pause();
    if (heads.empty()) // The time for filling may have run out.
      return batch_.records().size() > before;
  }
  const auto place = heads[probe_turn_++ % heads.size()];
  const auto& probe = batch_.records()[place];
  const bool parks = parking_.uses_probes();
  const auto subject = parks ? parking_.subject_of(probe) : probe.slot();
  if (!send_probe(place, !parks)) {
    failed_in_pause_.insert(subject);
  } else if (const auto now = clock::now();
             parks && parking_.wants_evidence() && now < retry_at_) {
    // The sooner the record is parked, the sooner the others leave in batches.
    retries_.shorten_wait(std::chrono::ceil<milliseconds>(retry_at_ - now));
    retry_at_ = now;
  }
  return true;
}

bool lane::send_probe(std::size_t place, bool with_slot) {
  const auto records = batch_.records();
  const auto key = batch_.key_of(place);
  const bool is_sibling = !is_rejected_ && parking_.uses_probes()
                          && parking_.subject_of(records[place])
                               == parking_.subject_of(records.front());
  const bool is_taken = with_slot
                          ? dispatch_.send_slot(place, plan_.action->batch_size)
                          : dispatch_.probe(place);
  if (is_sibling)
    parking_.note_sibling(is_taken);
  if (is_taken) {
    history_.succeeded();
  } else {
    plan_.count(&delivery_counters::retried, 1);
    history_.failed(key);
  }
  return is_taken;
}

void lane::send() {
  failed_in_pause_.clear();
  failures_per_pause_ = 0;
  const auto& action = *plan_.action;
  retry_policy::evidence seen{.successes_before = history_.successes()};
  const auto [sent, left, answer, has_moved] =
    dispatch_.send(retries_.next(action.batch_size), retries_.is_failing());
  if (has_moved) {
    if (!batch_.has_dead_letters())
      note_done();
    history_.succeeded();
    end_skip();
  }
  if (left != 0) {
    last_error_ = answer.reason;
    is_rejected_ = answer.what == outcome::kind::rejected;
    seen.successes_after = history_.successes();
    seen.failing = history_.failed(batch_.key_of(0));
    seen.reachable = is_reachable(answer);
    seen.partial_outage =
      !answer.culprits.empty() && answer.what != outcome::kind::rejected;
    seen.now = clock::now();
    seen.chance = world_.random();
    seen.is_urgent = seen.reachable && !is_rejected_ && !seen.partial_outage
                     && lets_others_pass();
  }
  // A send that the shutdown has cut off says nothing about its records.
  if (left != 0 && stop_.stop_requested())
    return;
  if (left != 0 && parking_.open_queues(batch_, left, answer.what, seen)) {
    port_.log(true, "action.parks",
              "rule " + plan_.rule->id + ": " + action.id
                + " parks the records for a failing destination or topic: "
                + answer.for_log());
    retries_.forget_record();
    retry_at_ = {};
    return clear_trouble();
  }
  const auto next = retries_.answered(sent, left, answer.what, seen);
  if (next.what != retry_policy::verdict::give_up)
    plan_.count(&delivery_counters::retried, left);
  follow(next, answer, seen.reachable);
  if (left == 1 && seen.is_urgent
      && (may_probe_for_parking() || dispatch_.has_slots())) {
    failures_per_pause_ = next.wait > long_pause
                            ? failed_probes_of_long_pause_max
                            : failed_probes_max;
    if (seen.now < parking_.doubt_ends_at())
      retry_at_ = std::min(retry_at_, parking_.doubt_ends_at());
  }
}

void lane::follow(const retry_policy::step& next, const outcome& answer,
                  bool reachable) {
  using verdict = retry_policy::verdict;
  retry_at_ = clock::now() + next.wait;
  if (next.what == verdict::give_up)
    batch_.give_up(answer.reason, answer.for_log());
  const std::string mark{send_error_mark};
  if (next.what == verdict::stop)
    note_trouble("the target has rejected "
                   + std::to_string(sink_history::failing_max)
                   + " different messages in a row and accepted none, so the "
                     "action keeps its messages and retries. Fix the target, "
                     "or skip the record if it is at fault; "
                   + mark + answer.reason,
                 stop_alarm_delay, answer.for_log());
  else if (next.what == verdict::wait)
    note_trouble(reachable || !answer.summary.empty() ? mark + answer.reason
                                                      : answer.reason,
                 answer.what == outcome::kind::misconfigured
                   ? std::chrono::seconds{0}
                   : patience,
                 answer.for_log());
  else
    clear_trouble();
}

void lane::note_trouble(const std::string& why, clock::duration alarm_after,
                        std::string_view code) {
  const std::lock_guard lock(mutex_);
  if (shown_.trouble.empty() && !stop_.stop_requested())
    port_.log(true, "action.waits",
              "rule " + plan_.rule->id + ": messages wait for "
                + plan_.action->id + ": " + without_quote(why, code));
  shown_.trouble = why;
  shown_.alarm_at = std::min(shown_.alarm_at, clock::now() + alarm_after);
}

void lane::clear_trouble() {
  const std::lock_guard lock(mutex_);
  shown_.trouble.clear();
  shown_.alarm_at = worker_pool::never;
}

void lane::note_sizes() {
  const auto records = batch_.records();
  auto parked = parking_.look();
  feed_.show_positions();
  const std::lock_guard lock(mutex_);
  parked_ = std::move(parked);
  shown_.inflight = records.size();
  shown_.queuing = feed_.size();
  shown_.oldest_ms = records.empty() ? 0 : records.front().at.received_ms;
}

void lane::skip(std::shared_ptr<skip_request> request) {
  const std::lock_guard lock(mutex_);
  next_skip_ = std::move(request);
}

progress lane::look() const {
  const std::lock_guard lock(mutex_);
  auto all = shown_;
  all.is_stalled = !all.trouble.empty();
  all.add(parked_);
  return all;
}

} // namespace troupe::rules::sinks
