#include "auth/backends/worker_pool.hpp"

#include "base/secrets.hpp"
#include "base/wall_time.hpp"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::auth::backends {

namespace drivers = net::drivers;

namespace {

using attempt_kind = drivers::outcome::kind;

/// Workers verify hashes and signatures, which must not slow the reactors.
constexpr int worker_nice = 10;
constexpr std::chrono::seconds supervisor_tick{1};
constexpr std::chrono::seconds reconnect_interval{2};
/// Reactors may use a replaced chain for a moment longer.
constexpr std::chrono::seconds retirement_delay{1};

void deliver(const request_queue::deliveries& due) noexcept {
  for (const auto& one : due) {
    try {
      one.then(one.result);
    } catch (const std::exception&) {
      continue; // The chains treat a dropped handler as a failure.
    }
  }
}

/// A cached login must not outlive its own expiry.
std::chrono::steady_clock::duration lifetime_of(const reply& answer) {
  constexpr std::int64_t year_ms = std::int64_t{365} * 86'400'000;
  if (answer.who.expires_at_ms == 0)
    return std::chrono::steady_clock::duration::max();
  return std::chrono::milliseconds{
    std::min(answer.who.expires_at_ms - base::wall_ms(), year_ms)};
}

} // namespace

std::shared_ptr<worker_pool>
worker_pool::start(thread_group& threads, std::shared_ptr<const backend> target,
                   const options& chosen) {
  auto pool = std::make_shared<worker_pool>(std::move(target), chosen);
  if (!threads.start(
        [pool](const std::stop_token& stop) { pool->supervise(stop); }))
    pool->close("no thread can be started for the back end");
  return pool;
}

worker_pool::worker_pool(std::shared_ptr<const backend> target,
                         const options& chosen)
  : target_{std::move(target)},
    options_{chosen},
    secrets_{target_->secrets()},
    hash_{"SHA256", base::random_bytes(32)},
    queue_{chosen.link, chosen.queue_max},
    health_{chosen.failure_hold} {}

query_key worker_pool::key_of(const query& asked) const {
  // With the lengths, no two queries give the same text.
  auto text = std::to_string(resets_.load());
  const auto append = [&text](const std::string& value) {
    text.append(" ").append(std::to_string(value.size())).append(":");
    text.append(value);
  };
  for (const auto& value : asked.values)
    append(value);
  append(asked.password);
  const auto digest = hash_.of(text);
  base::wipe(text);
  query_key key{};
  std::memcpy(key.data(), digest.data(), std::min(sizeof key, digest.size()));
  return key;
}

std::optional<query_result> worker_pool::ask(query asked, bool accepts_stale,
                                             result_handler then,
                                             clock::time_point fresh_since) {
  const auto key = key_of(asked);
  std::unique_lock lock{mutex_};
  if (!closed_.empty())
    return query_result{.error = closed_};
  const auto deadline = queue_.next_deadline();
  auto result = queue_.submit({key, std::move(asked), fresh_since},
                              accepts_stale, std::move(then), clock::now());
  const bool is_sooner = queue_.next_deadline() < deadline;
  const bool has_job = queue_.has_job();
  lock.unlock();
  if (is_sooner)
    has_deadline_.notify_one();
  if (has_job)
    has_work_.notify_one();
  return result;
}

void worker_pool::ask_and_call(query asked, const result_handler& then) {
  if (const auto result = ask(std::move(asked), false, then))
    then(*result);
}

void worker_pool::report_outage(const std::string& reason) {
  drivers::outcome failed;
  failed.what = attempt_kind::unavailable;
  failed.reason = reason;
  const std::lock_guard lock{mutex_};
  ++request_errors_;
  health_.request_ended(failed, clock::now());
}

void worker_pool::retire() {
  const std::lock_guard lock{mutex_};
  retired_at_ = clock::now();
}

void worker_pool::reset_cache() {
  std::unique_lock lock{mutex_};
  ++resets_;
  const auto dropped = queue_.reset_cache();
  lock.unlock();
}

link_status worker_pool::status() const {
  const std::lock_guard lock{mutex_};
  if (!closed_.empty())
    return {link_status::state::disconnected, closed_};
  return health_.status();
}

void worker_pool::add_to(link_stats& stats) const {
  const std::lock_guard lock{mutex_};
  queue_.add_to(stats);
  stats.requests += requests_;
  stats.request_errors += request_errors_;
}

void worker_pool::supervise(const std::stop_token& stop) {
  // The workers inherit the signal mask and the name.
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
  ::pthread_setname_np(::pthread_self(), "backend");
  std::string reason = "the back end was stopped or replaced";
  std::vector<std::jthread> workers;
  try {
    workers.reserve(options_.size);
    while (workers.size() < options_.size)
      workers.emplace_back(
        [this](const std::stop_token& token) { work(token); });
    keep_deadlines(stop);
  } catch (const std::exception& failed) {
    reason = std::string{"the back end's threads failed: "} + failed.what();
  }
  close(reason);
  for (auto& worker : workers)
    worker.request_stop();
  workers.clear();
  reset_cache();
}

void worker_pool::keep_deadlines(const std::stop_token& stop) {
  const std::stop_callback wake{stop, [this] {
                                  const std::lock_guard guard{mutex_};
                                  has_deadline_.notify_one();
                                }};
  for (;;) {
    std::unique_lock lock{mutex_};
    const auto now = clock::now();
    const auto grace = retirement_delay
                       + (queue_.idle() ? std::chrono::milliseconds{0}
                                        : options_.link.queue_timeout);
    if (stop.stop_requested() || (retired_at_ && now >= *retired_at_ + grace))
      return;
    if (now >= next_check_ && !retired_at_) {
      next_check_ = clock::time_point::max();
      check_due_ = true;
      has_work_.notify_one();
    }
    const auto due = queue_.expire(now);
    if (!due.empty()) {
      lock.unlock();
      deliver(due);
      continue;
    }
    // A large cache is swept in short steps, between which the lock is free.
    const clock::duration pause =
      queue_.sweep_cache(now) ? std::chrono::milliseconds{1}
                              : std::chrono::milliseconds{supervisor_tick};
    has_deadline_.wait_until(lock,
                             std::min(now + pause, queue_.next_deadline()));
  }
}

void worker_pool::close(const std::string& reason) {
  std::unique_lock lock{mutex_};
  closed_ = reason;
  const auto due = queue_.fail_unsent(reason);
  lock.unlock();
  has_work_.notify_all();
  deliver(due);
}

void worker_pool::work(const std::stop_token& stop) {
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), worker_nice);
  connection_ptr connection;
  for (;;) {
    std::unique_lock lock{mutex_};
    has_work_.wait(lock, [this] {
      return !closed_.empty() || check_due_ || queue_.has_job();
    });
    if (!closed_.empty())
      return;
    if (std::exchange(check_due_, false)) {
      const bool after_failure = health_.has_failed_request();
      lock.unlock();
      check(connection, after_failure, stop);
      continue;
    }
    const auto job = queue_.take_job();
    ++requests_;
    lock.unlock();
    send(job, connection, stop);
  }
}

void worker_pool::check(connection_ptr& connection, bool after_failure,
                        const std::stop_token& stop) {
  const auto tried = with_connection(
    connection,
    [&](backend_connection& open) {
      if (after_failure)
        open.probe(stop);
      else
        open.check(stop);
    },
    {}, stop);
  const std::lock_guard lock{mutex_};
  next_check_ = clock::now() + options_.check_interval;
  health_.check_ended(tried, clock::now());
  if (is_outage(tried))
    check_soon();
}

void worker_pool::send(const request_queue::job& job,
                       connection_ptr& connection,
                       const std::stop_token& stop) {
  // A server can only repeat a password that is among the values.
  const auto& password = job.request.password;
  const bool sends_password =
    std::any_of(job.request.values.begin(), job.request.values.end(),
                [&](const std::string& value) {
                  return value.find(password) != std::string::npos;
                });
  std::shared_ptr<const reply> answer;
  auto tried = with_connection(
    connection,
    [&](backend_connection& open) {
      answer = std::make_shared<const reply>(open.ask(job.request, stop));
    },
    sends_password ? password : std::string{}, stop);
  if (answer && !answer->flaw.empty())
    tried = drivers::attempt([&] { throw drivers::rejected(answer->flaw); },
                             secrets_);

  std::unique_lock lock{mutex_};
  if (!answer || answer->inconclusive.empty())
    health_.request_ended(tried, clock::now());
  if (is_outage(tried))
    check_soon();
  request_errors_ += answer ? 0 : 1;
  const auto due =
    answer ? queue_.succeed(job.key, answer, lifetime_of(*answer), clock::now())
           : queue_.fail(job.key, tried.reason, is_outage(tried));
  lock.unlock();
  deliver(due);
}

drivers::outcome worker_pool::with_connection(
  connection_ptr& connection, const connection_use& use,
  const std::string& password, const std::stop_token& stop) const {
  auto secrets = secrets_;
  secrets.push_back(password);
  for (;;) {
    const bool was_open = connection != nullptr;
    const auto began = clock::now();
    auto tried = drivers::attempt(
      [&] {
        if (!connection)
          connection = target_->connect(stop);
        use(*connection);
      },
      secrets);
    if (tried.what == attempt_kind::done)
      return tried;
    // A late answer on this connection would go to the next client.
    connection.reset();
    if (!was_open || tried.what != attempt_kind::unavailable
        || clock::now() - began >= options_.quick_failure
        || stop.stop_requested())
      return tried;
  }
}

void worker_pool::check_soon() {
  if (next_check_ != clock::time_point::max())
    next_check_ = std::min(next_check_, clock::now() + reconnect_interval);
}

} // namespace troupe::auth::backends
