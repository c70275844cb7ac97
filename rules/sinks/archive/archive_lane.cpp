#include "rules/sinks/archive/archive_lane.hpp"

#include "rules/sinks/losses/delivery_notes.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <utility>

namespace troupe::rules::sinks {
namespace {

/// So often a lane with waiting messages looks whether they are due.
constexpr std::chrono::milliseconds archive_poll{250};

} // namespace

archive_lane::archive_lane(archive_context context, sink_inbox& inbox,
                           std::span<const std::uint16_t> shards)
  : context_(std::move(context)),
    inbox_(inbox) {
  for (const auto shard : shards)
    shards_.push_back({{shard}});
}

archive_lane::~archive_lane() {
  for (auto& shard : shards_)
    forget(shard);
  skip(nullptr);
}

clock::time_point archive_lane::run() noexcept try {
  std::unique_lock lock(mutex_);
  const auto request = std::exchange(skip_, nullptr);
  lock.unlock();
  for (auto& shard : shards_) {
    const auto number = shard.note.shard;
    if (!context_.port.leads(number)
        || context_.port.term_of(number) != shard.term)
      forget(shard);
    // Only a rule that is older than this type can lack `store_qos0`.
    while (inbox_.take_passing(number))
      context_.plan.count(&delivery_counters::dropped, 1);
  }
  auto due = retry_at_;
  if (context_.plan.rule->stopped) {
    due = worker_pool::never;
  } else if (request || clock::now() >= retry_at_
             || recoveries_ != context_.plan.action->pool->recoveries()) {
    retry_at_ = {};
    const auto stepped = step(request.get());
    due = stepped ? *stepped : back_off(stepped.error());
  }
  if (request)
    request->done = true;
  show_sizes();
  return due == worker_pool::never ? due
                                   : std::min(due, clock::now() + archive_poll);
} catch (const std::exception& e) { // No memory, or a damaged note.
  context_.plan.rule->stop(e.what());
  return worker_pool::never;
}

base::result<clock::time_point> archive_lane::step(skip_request* skip) {
  if (upload_)
    return continue_upload(skip);
  auto due = worker_pool::never;
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    turn_ = (turn_ + 1) % shards_.size();
    const auto reviewed = review(shards_[turn_]);
    if (!reviewed || upload_)
      return reviewed;
    due = std::min(due, *reviewed);
  }
  if (due > clock::now())
    clear_trouble();
  return due;
}

base::result<clock::time_point>
archive_lane::continue_upload(skip_request* skip) {
  const auto stepped = upload_->step(skip);
  if (stepped && upload_->is_done())
    clear_trouble();
  if (stepped ? upload_->is_done()
              : stepped.error().kind == base::error_kind::conflict
                  || stepped.error().kind == base::error_kind::not_found)
    forget(shards_[turn_]);
  return stepped.transform([] { return clock::now(); });
}

void archive_lane::load(shard_state& shard) {
  const auto number = shard.note.shard;
  shard.term = context_.port.term_of(number);
  shard.note = archive_note::load(context_, number);
  const auto last = shard.note.range.last;
  shard.finder = std::make_unique<range_finder>(context_, number, last);
  if (!shard.note.upload.empty())
    upload_.emplace(context_, shard.note);
  else if (last != 0) // The previous leader's command may have been lost.
    context_.port.advance(context_.holder, number, last);
}

void archive_lane::forget(shard_state& shard) {
  if (&shard == &shards_[turn_])
    upload_.reset();
  shard.finder.reset();
  inbox_.set_position(shard.note.shard, 0);
}

base::result<clock::time_point> archive_lane::review(shard_state& shard) {
  const auto number = shard.note.shard;
  auto& port = context_.port;
  const bool has_news = inbox_.take_news(number);
  inbox_.were_read(number, std::nullopt);
  if (!port.leads(number))
    return worker_pool::never;
  if (!shard.finder)
    load(shard);
  if (upload_)
    return clock::now();
  const auto flush = port.notes()->flush_request(context_.plan.rule->id);
  if (std::exchange(shard.flush_seen, flush) != flush && flush != 0)
    shard.is_flushing = true;
  auto& finder = *shard.finder;
  const auto limits = port.limits_of_waiting();
  if (has_news || finder.is_behind() || shard.is_flushing)
    if (const auto scanned = finder.scan(limits); !scanned)
      return scanned.error();
  const bool is_flush =
    !finder.is_behind() && std::exchange(shard.is_flushing, false);
  if (finder.range().first == 0) {
    // The cursor must not keep what is stored only for other subscribers.
    if (is_flush || (has_news && inbox_.shares_filters()))
      port.advance(context_.holder, number, finder.scanned());
    return finder.is_behind() ? clock::now() : worker_pool::never;
  }
  if (!is_flush && !finder.is_due(limits))
    return finder.is_behind() ? clock::now() : clock::now() + archive_poll;
  shard.note.range = finder.range();
  if (!finder.is_inherited()) {
    upload_.emplace(context_, shard.note);
    return clock::now();
  }
  forget(shard);
  return shard.note.conclude(context_).transform([] { return clock::now(); });
}

clock::time_point archive_lane::back_off(const base::error& error) {
  const auto& action = *context_.plan.action;
  const auto now = clock::now();
  pause_ = std::clamp<clock::duration>(2 * pause_, action.retries.first_wait,
                                       action.retries.longest_wait);
  recoveries_ = action.pool->recoveries();
  if (upload_)
    context_.plan.count(&delivery_counters::retried,
                        upload_->note().range.messages);
  const bool is_lasting = error.kind == base::error_kind::forbidden
                          || error.kind == base::error_kind::exhausted;
  // A new leader or a schema that is being fetched is not worth a status.
  if (is_lasting || pause_ > action.retries.first_wait) {
    const std::lock_guard lock(mutex_);
    if (shown_.trouble.empty() && !context_.stop.stop_requested())
      context_.port.log(true, "action.waits",
                        "rule " + context_.plan.rule->id
                          + ": messages wait for " + action.id + ": "
                          + error.message);
    shown_.trouble = error.message;
    shown_.is_stalled = true;
    shown_.alarm_at =
      std::min(shown_.alarm_at, is_lasting ? now : now + lane::patience);
  }
  return retry_at_ = now + pause_;
}

void archive_lane::clear_trouble() {
  pause_ = {};
  const std::lock_guard lock(mutex_);
  shown_ = {.queuing = shown_.queuing};
}

// Messages that wait for the end of their period are no lag.
void archive_lane::show_sizes() {
  const auto sending = upload_ ? upload_->note().range : message_range{};
  std::uint64_t queuing = 0;
  for (const auto& shard : shards_) {
    if (!shard.finder)
      continue;
    inbox_.set_position(shard.note.shard, shard.finder->scanned());
    if (!upload_ || &shard != &shards_[turn_])
      queuing += shard.finder->range().messages;
  }
  const std::lock_guard lock(mutex_);
  shown_.queuing = queuing;
  shown_.inflight = sending.messages;
  if (upload_ || shown_.trouble.empty())
    shown_.oldest_ms = sending.due_ms;
}

progress archive_lane::look() const {
  const std::lock_guard lock(mutex_);
  return shown_;
}

void archive_lane::skip(std::shared_ptr<skip_request> request) {
  const std::lock_guard lock(mutex_);
  if (const auto earlier = std::exchange(skip_, std::move(request)))
    earlier->done = true;
}

} // namespace troupe::rules::sinks
