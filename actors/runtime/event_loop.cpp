#include "actors/runtime/event_loop.hpp"

#include <caf/resumable.hpp>

#include <algorithm>
#include <cassert>

namespace troupe::actors {

namespace {

/// The loop that this thread drives at the moment; null on other threads.
thread_local event_loop* driven = nullptr;

/// Up to this many items sent in an iteration, it is cheaper to run the
/// iteration of a sleeping receiver than to wake it.
constexpr std::size_t help_at_most = 256;

} // namespace

runtime_shared::runtime_shared(caf::actor_system& actors,
                               runtime_options settings, log_sink sink)
  : system(actors),
    runtime(std::move(settings)),
    log(std::move(sink)),
    credits(runtime.loops),
    tracer({runtime.trace_directory},
           [this](const std::shared_ptr<const trace_set>& now) {
             for (auto* on : loops)
               on->post([on, now] { on->set_traces(now); });
           }) {}

void runtime_shared::stamp(protocol::message_options& made,
                           shard::time_point steady) const noexcept {
  const auto exact = message_clock.at(steady);
  made.received_at = as_stored(exact);
  if (made.received_part != 0)
    made.received_part = protocol::message::part_of(exact, made.received_at);
  made.received_fraction = std::chrono::duration_cast<protocol::time_fraction>(
    exact - made.received_at);
}

event_loop::event_loop(runtime_shared& shared,
                       const net::reactor_options& options,
                       const work_slice::options& slice, std::uint32_t seed)
  : net::reactor(options),
    caf::execution_unit(&shared.system),
    shared_(shared),
    slice_(slice),
    traces_(std::make_shared<const trace_set>()),
    random_(seed),
    has_own_files_(options.own_file_table) {
  assert(shared.loops.size() == options.index);
  shared.loops.push_back(this);
}

event_loop::~event_loop() { std::erase(shared_.loops, this); }

void event_loop::exec_later(caf::resumable* job) {
  if (on_this_thread()) {
    ready_.push_back(job);
    return;
  }
  {
    std::lock_guard guard(remote_mutex_);
    remote_.push_back(job);
  }
  has_remote_.store(true, std::memory_order_release);
  if (driven == nullptr)
    wake();
  else if (!std::ranges::contains(driven->to_wake_, this))
    driven->to_wake_.push_back(this);
}

void event_loop::post_at(std::chrono::steady_clock::time_point at,
                         std::function<void()> task) {
  timed_task_at_ = at;
  timed_task_ = std::move(task);
  set_turn_deadline(std::min(next_deadline(), at));
}

bool event_loop::is_caller() noexcept { return driven != nullptr; }

void event_loop::begin_iteration() {
  helper_ = std::exchange(driven, this);
  if (now() >= timed_task_at_) {
    timed_task_at_ = shard::never;
    post(std::exchange(timed_task_, {}));
  }
}

void event_loop::run_actors() {
  if (has_remote_.exchange(false, std::memory_order_acq_rel)) {
    {
      std::lock_guard guard(remote_mutex_);
      taken_.swap(remote_);
    }
    ready_.insert(ready_.end(), taken_.begin(), taken_.end());
    taken_.clear();
  }
  for (auto left = ready_.size(); left > 0; --left) {
    auto* job = ready_.front();
    ready_.pop_front();
    if (job->resume(this, 0) == caf::resumable::resume_later)
      ready_.push_back(job);
    else
      caf::intrusive_ptr_release(job);
  }
}

void event_loop::run_unfinished() {
  for (auto left = unfinished_.size(); left != 0 && !slice_.over(); --left) {
    const auto go_on = std::move(unfinished_.front());
    unfinished_.pop_front();
    go_on();
  }
}

void event_loop::wake_busy_receivers(std::size_t items_sent) {
  if (items_sent > help_at_most)
    wake_others(items_sent);
}

void event_loop::end_iteration(std::size_t items_sent,
                               std::chrono::steady_clock::time_point deadline) {
  set_turn_deadline(std::min(deadline, timed_task_at_));
  wake_others(items_sent);
  driven = std::exchange(helper_, nullptr);
}

void event_loop::wake_others(std::size_t items_sent) {
  // Little to do: this thread does it for who sleeps. Much to do: wake them,
  // so that both work at once. A descriptor means nothing on a thread with
  // another file table, and help does not nest.
  const bool helps =
    helper_ == nullptr && items_sent <= help_at_most && !has_own_files_;
  waking_.swap(to_wake_);
  for (auto* other : waking_)
    if (helps)
      other->help();
    else
      other->wake();
  waking_.clear();
}

void event_loop::failed(std::string_view what) {
  shared_.fail("reactor " + std::to_string(index())
               + " ended by an exception: " + std::string{what});
}

} // namespace troupe::actors
