#include "net/reactor.hpp"

#include "base/gathered_wake_ups.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cerrno>
#include <pthread.h>
#include <sched.h>
#include <system_error>
#include <unistd.h>

namespace troupe::net {

namespace asio = boost::asio;
using clock = std::chrono::steady_clock;

namespace {

int make_epoll() {
  const int fd = ::epoll_create1(EPOLL_CLOEXEC);
  if (fd < 0)
    throw std::system_error(errno, std::generic_category(), "epoll_create1");
  return fd;
}

} // namespace

/// Asio rounds the timeout of a wait up to milliseconds, but not its timers.
struct reactor::alarm_clock {
  asio::steady_timer timer;
};

reactor::reactor(const reactor_options& options)
  : options_(options),
    io_(1),
    epoll_(make_epoll()),
    nested_(io_, epoll_),
    alarm_(std::make_unique<alarm_clock>(alarm_clock{asio::steady_timer{io_}})),
    wheel_(options.wheel_tick, options.start),
    now_(options.start),
    events_(options.sockets_per_turn) {
  pending_.reserve(options.sockets_per_turn);
}

reactor::~reactor() {
  if (thread_.joinable())
    stop_and_join();
}

void reactor::start() {
  thread_ = std::thread([this] { run(); });
}

void reactor::stop_and_join() {
  stopping_.store(true);
  wake();
  if (thread_.joinable())
    thread_.join();
}

void reactor::enqueue(std::function<void()>&& f) {
  {
    std::lock_guard guard(posted_mutex_);
    posted_.push_back(std::move(f));
  }
  has_posted_.store(true, std::memory_order_release);
}

void reactor::post(std::function<void()> f) {
  enqueue(std::move(f));
  // Whoever takes a turn looks for posted work after it.
  if (!on_this_thread()
      && !base::gathered_wake_ups::takes(
        [](void* x) { static_cast<reactor*>(x)->wake(); }, this))
    wake();
}

void reactor::post_and_help(std::function<void()> f) {
  if (options_.own_file_table)
    return post(std::move(f));
  enqueue(std::move(f));
  // A peer message passes through Raft, the shard and the clients.
  const auto take_turns = [](void* x) { static_cast<reactor*>(x)->help(6); };
  if (!base::gathered_wake_ups::takes(take_turns, this))
    take_turns(this);
}

void reactor::wake() {
  // Pairs with the fence in `wait`: either the sleeper sees the new work, or
  // this sees that it sleeps.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (sleeping_.load(std::memory_order_relaxed)
      && sleeping_.exchange(false, std::memory_order_acq_rel))
    asio::post(io_, [this] { raise(counters_.wake_ups, std::uint64_t{1}); });
}

bool reactor::watch(int fd, std::uint32_t events, socket_handler& handler) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = &handler;
  return ::epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0;
}

void reactor::rewatch(int fd, std::uint32_t events, socket_handler& handler) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = &handler;
  ::epoll_ctl(epoll_, EPOLL_CTL_MOD, fd, &event);
}

void reactor::unwatch(int fd, socket_handler& handler) {
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr);
  for (auto& event : pending_)
    if (event.handler == &handler)
      event.handler = nullptr;
}

void reactor::forget(flushable& x) noexcept {
  if (!x.scheduled_)
    return;
  x.scheduled_ = false;
  std::replace(to_flush_.begin(), to_flush_.end(), &x,
               static_cast<flushable*>(nullptr));
  std::replace(flushing_.begin(), flushing_.end(), &x,
               static_cast<flushable*>(nullptr));
  std::replace(late_.begin(), late_.end(), &x,
               static_cast<flushable*>(nullptr));
}

std::chrono::nanoseconds reactor::cpu_time() const noexcept {
  timespec used{};
  if (const auto id = cpu_clock_.load(); id != 0)
    ::clock_gettime(id, &used);
  return std::chrono::seconds{used.tv_sec}
         + std::chrono::nanoseconds{used.tv_nsec};
}

void reactor::set_up_thread() {
  thread_id_.store(std::this_thread::get_id());
  if (clockid_t id = 0; ::pthread_getcpuclockid(::pthread_self(), &id) == 0)
    cpu_clock_.store(id);
  const auto name = "reactor-" + std::to_string(options_.index);
  ::pthread_setname_np(::pthread_self(), name.c_str());
  if (options_.core >= 0) {
    cpu_set_t cores;
    CPU_ZERO(&cores);
    CPU_SET(static_cast<std::size_t>(options_.core), &cores);
    ::pthread_setaffinity_np(::pthread_self(), sizeof cores, &cores);
  }
  if (options_.own_file_table && ::unshare(CLONE_FILES) != 0)
    throw std::system_error(errno, std::generic_category(),
                            "unshare(CLONE_FILES)");
}

void reactor::run() {
  set_up_thread();
  on_start();
  const auto guard = asio::make_work_guard(io_);
  try {
    while (!stopping_.load(std::memory_order_acquire))
      if (!turn(clock::now()))
        wait();
  } catch (const std::exception& e) {
    failed(e.what());
    throw; // nobody would be served, and nobody would know
  }
}

bool reactor::turn(clock::time_point now, bool sockets) {
  now_ = now;
  begin_of_turn();
  const bool has_tasks = has_posted_.load(std::memory_order_relaxed);
  run_posted();
  handled_ = 0;
  bool worked = sockets && poll_sockets();
  if (has_ready()) {
    run_ready();
    worked = true;
  }
  wheel_.advance(now_);
  if (!hold_output()) {
    read_since_flush_ = 0;
    before_flush();
    worked |= flush_all();
  }
  end_of_turn();
  if (worked) {
    const auto length = clock::now() - now;
    const auto took =
      static_cast<std::uint64_t>(std::chrono::nanoseconds(length).count());
    turn_took(length);
    raise(counters_.turns, std::uint64_t{1});
    raise(counters_.turn_nanoseconds, took);
    if (took
        > counters_.longest_turn_nanoseconds.load(std::memory_order_relaxed))
      counters_.longest_turn_nanoseconds.store(took, std::memory_order_relaxed);
    // Asio's own handlers get their chance while sockets keep us busy.
    // A helper would take the wake-ups of the thread that sleeps.
    if (sockets && counters_.turns.load(std::memory_order_relaxed) % 64 == 0)
      io_.poll();
  } else if (has_tasks) { // The work of a log comes in tasks.
    const std::chrono::nanoseconds length = clock::now() - now;
    raise(counters_.turn_nanoseconds,
          static_cast<std::uint64_t>(length.count()));
  }
  return worked || has_ready() || has_posted_.load(std::memory_order_acquire);
}

bool reactor::hold_output() {
  // While many sockets bring something, their answers wait for each other:
  // what the next ones bring leaves in the same writes. It ends as soon as
  // there is nothing to read, and after a moment in any case.
  constexpr std::size_t many = 4;
  constexpr std::size_t most_bytes = 131'072; // else the cache forgets them
  constexpr std::chrono::microseconds most_time{200};
  if (handled_ < many || read_since_flush_ >= most_bytes
      || stopping_.load(std::memory_order_relaxed))
    return holding_ = false;
  if (!holding_)
    held_since_ = now_;
  return holding_ = now_ - held_since_ < most_time;
}

bool reactor::flush_all() {
  if (to_flush_.empty() && late_.empty())
    return false;
  // One message may have gone to a hundred thousand sockets: what others have
  // to write later need not wait for all of them.
  constexpr std::chrono::milliseconds most{10};
  constexpr std::size_t some = 64; // between two looks at the clock
  const auto least = std::min(late_.size(), some); // of those that waited
  std::size_t flushed = 0;
  clock::time_point end{};
  bool over = false;
  const auto flush = [&](flushable* x) {
    if (x != nullptr) {
      x->scheduled_ = false;
      x->flush();
    }
    if (++flushed % some != 0)
      return;
    const auto now = clock::now();
    if (flushed == some)
      end = now + most;
    over = now >= end;
  };
  while (!to_flush_.empty()) {
    flushing_.swap(to_flush_);
    std::size_t i = 0;
    while (i < flushing_.size() && !over)
      flush(flushing_[i++]);
    for (; i < flushing_.size(); ++i)
      late_.push_back(flushing_[i]);
    flushing_.clear();
  }
  for (std::size_t i = 0; !late_.empty() && (i < least || !over); ++i) {
    auto* const x = late_.front();
    late_.pop_front();
    flush(x);
  }
  return true;
}

bool reactor::poll_sockets() {
  if (!may_read())
    return false;
  if (next_pending_ == pending_.size()) {
    pending_.clear();
    next_pending_ = 0;
    const int count =
      ::epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()), 0);
    if (count <= 0)
      return false;
    raise(counters_.socket_events, static_cast<std::uint64_t>(count));
    busy_ |= count >= 4;
    for (std::size_t i = 0; i < static_cast<std::size_t>(count); ++i)
      pending_.push_back(
        {static_cast<socket_handler*>(events_[i].data.ptr), events_[i].events});
  }
  while (next_pending_ < pending_.size()
         && read_since_flush_ < options_.bytes_per_turn) {
    const auto event = pending_[next_pending_++];
    ++handled_;
    if (event.handler != nullptr)
      event.handler->on_ready(event.events);
  }
  return true;
}

void reactor::run_posted() {
  if (!has_posted_.exchange(false, std::memory_order_acq_rel))
    return;
  {
    std::lock_guard guard(posted_mutex_);
    taken_.swap(posted_);
  }
  for (auto& f : taken_) {
    f();
    after_task();
  }
  taken_.clear();
}

void reactor::take_over() {
  auto expected = driver::nobody;
  while (!driver_.compare_exchange_weak(expected, driver::own,
                                        std::memory_order_acq_rel)) {
    if (expected == driver::helper)
      driver_.wait(driver::helper, std::memory_order_acquire);
    expected = driver::nobody;
  }
}

void reactor::help(int turns) {
  auto expected = driver::nobody;
  if (!driver_.compare_exchange_strong(expected, driver::helper,
                                       std::memory_order_acq_rel)) {
    wake();
    return;
  }
  const auto own = thread_id_.exchange(std::this_thread::get_id());
  bool more = true;
  // The helper has work of its own.
  const auto until = clock::now() + std::chrono::milliseconds{1};
  for (auto now = clock::now(); more && turns != 0 && now < until;
       --turns, now = clock::now()) {
    turn(now, false);
    more = has_ready() || !late_.empty()
           || has_posted_.load(std::memory_order_acquire);
  }
  const bool sooner = next_deadline() < sleeping_until_;
  raise(counters_.helped, std::uint64_t{1});
  thread_id_.store(own);
  driver_.store(driver::nobody, std::memory_order_release);
  driver_.notify_one();
  if (more || sooner)
    wake();
}

void reactor::arm_nested() {
  if (nested_armed_.load(std::memory_order_relaxed) || !may_read())
    return;
  nested_armed_.store(true, std::memory_order_relaxed);
  nested_.async_wait(asio::posix::stream_descriptor::wait_read,
                     [this](const boost::system::error_code&) {
                       nested_armed_.store(false, std::memory_order_relaxed);
                     });
}

void reactor::arm_alarm() {
  constexpr std::chrono::milliseconds soon{10};
  auto& timer = alarm_->timer;
  // Moving the timer cancels its wait, which ends the sleep at once.
  if (turn_deadline_ > now_ + soon
      || (now_ < timer.expiry() && timer.expiry() <= turn_deadline_))
    return;
  timer.expires_at(turn_deadline_);
  timer.async_wait([](const boost::system::error_code&) {});
}

void reactor::wait() {
  // Whoever feeds a busy reactor may have more: let it run before going to
  // sleep, so that a burst is one turn and not many wake-ups.
  if (std::exchange(busy_, false)) {
    ::sched_yield();
    return;
  }
  arm_nested();
  sleeping_.store(true, std::memory_order_relaxed);
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (!has_ready() && !has_posted_.load(std::memory_order_acquire)
      && !stopping_.load(std::memory_order_acquire)) {
    const auto due = sleeping_until_ = next_deadline();
    arm_alarm();
    driver_.store(driver::nobody, std::memory_order_release);
    if (due == clock::time_point::max())
      io_.run_one();
    else if (due > clock::now())
      io_.run_one_until(due);
    take_over();
  }
  sleeping_.store(false, std::memory_order_relaxed);
}

} // namespace troupe::net
