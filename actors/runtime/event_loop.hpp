#pragma once
// The event loop of one reactor, with its actors, clocks, metrics and traces.

#include "actors/observation/metrics.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/runtime/hop_clock.hpp"
#include "actors/runtime/runtime_shared.hpp"
#include "actors/runtime/work_slice.hpp"
#include "net/reactor.hpp"
#include "shard/command.hpp"

#include <caf/execution_unit.hpp>

#include <deque>
#include <functional>
#include <mutex>
#include <random>
#include <vector>

namespace troupe::actors {

/// One bit for each kind of event that somebody listens to, so that any other
/// event costs one test. The runtime uses only the highest bit.
using observers = std::uint64_t;
inline constexpr observers by_traces = observers{1} << 63U;

/// An execution unit of CAF: actors that became ready run between two polls.
/// Unless said otherwise, methods are for its thread.
class event_loop : public net::reactor, public caf::execution_unit {
public:
  using shared_type = runtime_shared;
  ~event_loop() override;

  /// The node's data, as far as the caller's layer knows it. Each derived class
  /// is constructed from its own `shared_type`, which makes the cast safe.
  template <class Self>
  Self::shared_type& shared(this const Self& self) noexcept {
    return static_cast<Self::shared_type&>(self.shared_);
  }
  metrics& numbers() noexcept { return numbers_; }
  const metrics& numbers() const noexcept { return numbers_; }
  std::minstd_rand& random() noexcept { return random_; }
  void log(const log_line& line) const { shared_.log(line); }
  bool has_any(observers wanted) const noexcept {
    return (observers_ & wanted) != 0;
  }

  // ---- work ----------------------------------------------------------------

  /// Thread-safe. The caller has taken a reference for us.
  void exec_later(caf::resumable* job) override;
  /// Posts `task` at that time, in place of one that still waits. It is for
  /// delays that are shorter than a tick of the wheel.
  void post_at(std::chrono::steady_clock::time_point at,
               std::function<void()> task);
  /// To be told of work that may be long, and asked whether its rest is for
  /// another turn: others have theirs first.
  work_slice& slice() noexcept { return slice_; }
  /// Runs `f`, the rest of such work, when its turn has come.
  void go_on_later(std::function<void()> f) {
    unfinished_.push_back(std::move(f));
  }
  /// Whether another reactor's thread runs this iteration.
  bool is_helped() const noexcept { return helper_ != nullptr; }
  /// Whether the calling thread runs an iteration of any reactor.
  static bool is_caller() noexcept;
  /// For tests: one turn at a time of their own, without a thread.
  using net::reactor::turn;

  // ---- clocks --------------------------------------------------------------

  hop_clock& clock() noexcept { return clock_; }
  const hop_clock::received& received_now() noexcept {
    return clock_.received_in(now());
  }
  /// The time to compare the times of messages with.
  std::chrono::steady_clock::time_point message_now() const noexcept {
    return shared_.message_clock.at(now());
  }
  /// When a message was received, on the steady clock.
  std::chrono::steady_clock::time_point
  arrival_of(const protocol::message& what) const noexcept {
    return (what.is_live() ? what.received_exactly() : what.accepted_at())
           - shared_.message_clock.lead();
  }
  /// The clock between two turns' readings.
  std::chrono::steady_clock::time_point exact_now() const {
    return shared_.runtime.is_simulated ? now()
                                        : std::chrono::steady_clock::now();
  }

  // ---- traces --------------------------------------------------------------

  /// Whether anything is traced: the one thing that is asked otherwise.
  bool tracing() const noexcept { return has_any(by_traces); }
  const trace_set& traces() const noexcept { return *traces_; }
  void set_traces(std::shared_ptr<const trace_set> to);
  /// Which traces follow this message, wherever it is.
  trace_mask traces_of(const protocol::message& what) const;
  trace_event trace_line(std::string_view event) const;
  /// Likewise, with what tells this message from others, in all its lines.
  trace_event trace_line(std::string_view event,
                         const protocol::message& what) const;
  void write_trace(trace_mask to, trace_event&& line) {
    shared_.tracer.write(to, line.take());
  }
  /// What becomes of a message where no client is concerned.
  void trace_message(std::string_view event, const protocol::message& what,
                     shard::shard_position position,
                     std::string_view cause = {});

protected:
  event_loop(runtime_shared& shared, const net::reactor_options& options,
             const work_slice::options& slice, std::uint32_t seed);

  /// Replaces the bits in `mask`.
  void set_observers(observers mask, observers to) noexcept {
    observers_ = (observers_ & ~mask) | to;
  }

  // The steps of an iteration, between which the assembly puts its own.

  void begin_iteration();
  bool has_work() const noexcept {
    return !ready_.empty() || has_unfinished()
           || has_remote_.load(std::memory_order_acquire);
  }
  void run_actors();
  bool has_unfinished() const noexcept { return !unfinished_.empty(); }
  /// Runs the work of `go_on_later` until the slice is over.
  void run_unfinished();
  /// Wakes the receivers at once if the iteration has sent them so many items.
  void wake_busy_receivers(std::size_t items_sent);
  /// @param deadline  when the next iteration is needed at the latest.
  void end_iteration(std::size_t items_sent,
                     std::chrono::steady_clock::time_point deadline);

private:
  void failed(std::string_view what) override;
  void wake_others(std::size_t items_sent);

  // What the ways of messages look at first, side by side.
  runtime_shared& shared_;
  observers observers_ = 0;
  work_slice slice_;
  hop_clock clock_{*this};
  metrics numbers_;
  std::shared_ptr<const trace_set> traces_;
  std::minstd_rand random_;
  std::deque<std::function<void()>> unfinished_; ///< long work
  std::chrono::steady_clock::time_point timed_task_at_ = shard::never;
  std::function<void()> timed_task_; ///< see `post_at`
  std::deque<caf::resumable*> ready_;
  std::mutex remote_mutex_;
  std::vector<caf::resumable*> remote_; ///< guarded by remote_mutex_
  std::vector<caf::resumable*> taken_;
  std::atomic<bool> has_remote_{false};
  /// The loops that got work from here in this turn and may be asleep.
  std::vector<event_loop*> to_wake_;
  std::vector<event_loop*> waking_;
  event_loop* helper_ = nullptr; ///< whose thread takes this turn, or null
  bool has_own_files_;
};

} // namespace troupe::actors
