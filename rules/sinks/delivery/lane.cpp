#include "rules/sinks/delivery/lane.hpp"

#include "shard/sink_names.hpp"

namespace troupe::rules::sinks {

namespace {

using connectors::outcome;
using std::chrono::milliseconds;

/// After so much evaluating a batch leaves as it is, and others have a turn.
constexpr milliseconds longest_fill{20};
/// So often a lane that waits looks whether its target is back.
constexpr milliseconds look_interval{500};

} // namespace

void progress::add(const progress& other) {
  inflight += other.inflight;
  queuing += other.queuing;
  if (oldest_ms == 0 || (other.oldest_ms != 0 && other.oldest_ms < oldest_ms))
    oldest_ms = other.oldest_ms;
  if (trouble.empty() || other.alarm_at < alarm_at) {
    trouble = other.trouble;
    alarm_at = other.alarm_at;
  }
}

lane::lane(const sink_plan& plan, sink_inbox& inbox, shard_port& port,
           sql::context& world, std::span<const std::uint16_t> shards,
           std::stop_token stop)
  : plan_(plan),
    inbox_(inbox),
    port_(port),
    world_(world),
    stop_(std::move(stop)),
    feed_(port, inbox, shard::sink_holder(plan.rule->id, plan.id), shards,
          std::clamp<std::size_t>(plan.action->batch_size, 1'000, 4'000)),
    batch_(plan, port, world),
    retries_(plan.action->batch_size) {}

lane::~lane() {
  feed_.advance();
  batch_.give_back(inbox_);
}

clock::time_point lane::run() noexcept {
  try {
    return step();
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
  for (const auto shard : feed_.give_up_lost())
    batch_.forget(shard);
  if (batch_.empty()) {
    fill();
    if (!lacks_ || lacks_since_ == worker_pool::never)
      note_answer({}, {});
  }
  if (!batch_.empty() && !waits()) {
    recoveries_ = plan_.action->pool->recoveries();
    note_sizes();
    if (!batch_.has_dead_letters())
      send();
    else
      publish_dead_letters();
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
    return waits() ? std::min(retry_at_, now + look_interval) : now;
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
    note_answer({lacks_->why == cause::misconfigured
                   ? outcome::kind::misconfigured
                   : outcome::kind::unavailable,
                 lacks_->what()},
                look_interval);
  return now
         + std::clamp<clock::duration>(waited / 2, milliseconds{1},
                                       look_interval);
}

bool lane::waits() const {
  return clock::now() < retry_at_
         && recoveries_ == plan_.action->pool->recoveries();
}

void lane::fill() {
  awaits_rule_ = false;
  lacks_.reset();
  if (plan_.rule->stopped)
    return;
  feed_.refill(stop_);
  batch_.look_for_traces();
  const auto until = clock::now() + longest_fill;
  while (!batch_.full() && !plan_.rule->stopped && !awaits_rule_ && !lacks_) {
    if (auto next = feed_.next())
      take(std::move(*next));
    else if (feed_.has_more()) // a backlog fills batches beyond a page
      feed_.refill(stop_);
    else
      return;
    if (clock::now() > until)
      return;
  }
}

/// A message that FROM does not name was stored for an older FROM, or for a
/// newer one that this node has yet to hear of: shards do not wait for shard 0.
void lane::take(item&& what) {
  bool is_named = false;
  try {
    is_named = batch_.add(what);
  } catch (const sql::not_at_hand& e) {
    lacks_ = e;
    return feed_.put_back(std::move(what));
  }
  lacks_since_ = worker_pool::never;
  if (is_named || !what.stored || confirmed_reads_ == feed_.reads())
    return;
  awaits_rule_ = !port_.is_newest(plan_.rule->id, plan_.rule->revision, stop_);
  if (awaits_rule_)
    feed_.put_back(std::move(what));
  else
    confirmed_reads_ = feed_.reads();
}

void lane::publish_dead_letters() {
  batch_.publish_dead_letters(stop_);
  if (!batch_.has_dead_letters())
    note_answer({}, {});
  else
    note_answer({outcome::kind::unavailable,
                 "a dead letter cannot be published: the disk is full, or the "
                 "cluster has no majority"},
                std::chrono::seconds{1});
}

void lane::send() {
  const auto& action = *plan_.action;
  const auto some =
    batch_.records().first(retries_.next(batch_.records().size()));
  const auto answer =
    action.pool->send(*action.templates, plan_.id, some, stop_);
  batch_.trace_answer(some.size(), answer);
  if (!answer.culprits.empty()) {
    sort_out(some.size(), answer);
    return;
  }
  const auto next = retries_.answered(some.size(), answer, world_.random());
  // Further outputs of the same message may follow.
  for (const auto& x : some.first(next.acknowledged))
    if (x.at.sequence != 0)
      feed_.done(x.at.shard, x.at.sequence - 1);
  plan_.count(&delivery_counters::success, next.acknowledged);
  if (!next.gives_up)
    plan_.count(&delivery_counters::retried, some.size() - next.acknowledged);
  batch_.acknowledge(next.acknowledged);
  if (next.gives_up)
    batch_.give_up(answer.reason);
  note_answer(answer, next.wait);
}

void lane::sort_out(std::size_t sent, const outcome& answer) {
  const auto& culprits = answer.culprits;
  plan_.count(&delivery_counters::success, sent - culprits.size());
  batch_.acknowledge(sent, culprits);
  if (answer.what != outcome::kind::rejected) {
    plan_.count(&delivery_counters::retried, culprits.size());
    note_answer(answer, retries_.answered(sent, answer, world_.random()).wait);
    return;
  }
  for (std::size_t i = 0; i < culprits.size(); ++i)
    batch_.give_up(answer.reason);
  note_answer({}, {});
}

void lane::note_answer(const outcome& answer, milliseconds wait) {
  const auto now = clock::now();
  retry_at_ = now + wait;
  const std::lock_guard lock(mutex_);
  if (wait.count() == 0) {
    shown_.trouble.clear();
    shown_.alarm_at = worker_pool::never;
    return;
  }
  if (shown_.trouble.empty() && !stop_.stop_requested())
    port_.log(true, "action.waits",
              "rule " + plan_.rule->id + ": messages wait for "
                + plan_.action->id + ": " + answer.reason);
  shown_.trouble = answer.reason;
  shown_.alarm_at = std::min(
    shown_.alarm_at,
    answer.what == outcome::kind::misconfigured ? now : now + patience);
}

void lane::note_sizes() {
  const auto records = batch_.records();
  const std::lock_guard lock(mutex_);
  shown_.inflight = records.size();
  shown_.queuing = feed_.size();
  shown_.oldest_ms = records.empty() ? 0 : records.front().at.received_ms;
}

progress lane::look() const {
  const std::lock_guard lock(mutex_);
  return shown_;
}

} // namespace troupe::rules::sinks
