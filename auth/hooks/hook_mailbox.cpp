#include "auth/hooks/hook_mailbox.hpp"

#include "auth/hooks/retry_policy.hpp"

#include <cassert>
#include <cerrno>
#include <sys/eventfd.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace troupe::auth::hooks {

namespace {

/// How long the status shows a failure that no success follows, or an overload.
constexpr std::chrono::seconds hook_failure_hold{60};
constexpr std::chrono::seconds hook_overload_hold{5};
/// A shorter outage is a restart, which new clients need not notice.
constexpr std::chrono::seconds hook_restart_time{5};

} // namespace

hook_bell::hook_bell() : descriptor_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)} {
  if (descriptor_ < 0)
    throw std::system_error{errno, std::generic_category(), "eventfd"};
}

hook_bell::~hook_bell() { ::close(descriptor_); }

void hook_bell::ring() const noexcept { ::eventfd_write(descriptor_, 1); }

hook_mailbox::hook_mailbox(hook_settings chosen,
                           std::shared_ptr<const hook_bell> bell)
  : settings_{std::move(chosen)},
    bell_{std::move(bell)},
    health_{hook_failure_hold} {}

void hook_mailbox::submit(std::shared_ptr<hook_call> call) {
  queued_call entry{std::move(call), std::chrono::steady_clock::now()};
  entry.is_patient =
    entry.call->request.is_patient && !settings_.ignores_failures;
  std::unique_lock lock{mutex_};
  auto& used = usage_of(entry);
  const bool is_full =
    !entry.is_patient
    && (used.calls >= settings_.queue_max || used.bytes >= bytes_max);
  ++used.calls;
  used.bytes += entry.bytes;
  if (is_closed_
      || (down_since_
          && entry.queued_at >= give_up_time(entry, settings_, down_since_)))
    return finish(lock, entry, outage_reply("it is not connected"));
  if (is_full)
    return finish(lock, entry,
                  {hook_reply::kind::busy, "too many calls are waiting"});
  inbox_.push_back(std::move(entry));
  const bool wakes = std::exchange(is_asleep_, false);
  lock.unlock();
  if (wakes)
    bell_->ring();
}

void hook_mailbox::finish(std::unique_lock<std::mutex>& lock,
                          const queued_call& call, const hook_reply& reply) {
  auto& used = usage_of(call);
  assert(used.calls != 0 && used.bytes >= call.bytes);
  --used.calls;
  used.bytes -= call.bytes;
  const bool is_busy = reply.what == hook_reply::kind::busy;
  const bool has_failed = is_busy || reply.what == hook_reply::kind::failed;
  auto& stats = report_.stats;
  auto& of_point = report_.by_point[index_of(call.point)];
  ++stats.total;
  ++(has_failed ? of_point.failed : of_point.succeeded);
  if (reply.has_value())
    ++(reply.is_allowed ? stats.allowed : stats.denied);
  else
    ++(has_failed ? stats.failed : stats.ignored);
  if (is_busy) {
    ++stats.queue_full;
    overloaded_until_ = std::chrono::steady_clock::now() + hook_overload_hold;
  }
  lock.unlock();
  call.call->finish(has_failed && settings_.ignores_failures
                      ? hook_reply{hook_reply::kind::ignore, reply.error}
                      : reply);
}

hook_report hook_mailbox::report() const {
  const std::lock_guard lock{mutex_};
  auto now = report_;
  now.status = health_.status();
  if (!down_since_ && !failing_instances_.empty())
    now.status.error = failing_instances_;
  now.stats.queued = patient_.calls + decisions_.calls + notifications_.calls;
  if (now.status.error.empty()
      && std::chrono::steady_clock::now() < overloaded_until_)
    now.status.error = "too many calls are waiting";
  return now;
}

bool hook_mailbox::is_away() const {
  const std::lock_guard lock{mutex_};
  return !settings_.ignores_failures && down_since_
         && std::chrono::steady_clock::now()
              >= *down_since_ + hook_restart_time;
}

void hook_mailbox::move_calls_to(call_queue& queue) {
  std::vector<queued_call> calls;
  {
    const std::lock_guard lock{mutex_};
    is_asleep_ = false;
    calls.swap(inbox_);
  }
  for (auto& call : calls)
    queue.push(std::move(call));
}

bool hook_mailbox::may_sleep() {
  const std::lock_guard lock{mutex_};
  is_asleep_ = inbox_.empty();
  return is_asleep_;
}

void hook_mailbox::attempted(hook_point point,
                             const net::drivers::outcome& tried) {
  const bool has_failed = tried.what != net::drivers::outcome::kind::done;
  const std::lock_guard lock{mutex_};
  ++report_.stats.requests;
  if (has_failed) {
    ++report_.stats.request_errors;
    failing_points_ |= mask_of(point);
  } else {
    failing_points_ &= ~mask_of(point);
  }
  // Notifications about the disconnects must not hide the hook that causes
  // them, nor the last answers of a server that shuts down its outage.
  if (!down_since_ && (has_failed || failing_points_ == 0))
    health_.request_ended(tried, std::chrono::steady_clock::now());
}

void hook_mailbox::finish(const queued_call& call, const hook_reply& reply) {
  std::unique_lock lock{mutex_};
  finish(lock, call, reply);
}

void hook_mailbox::connected(hook_version version, const std::string& loaded) {
  {
    const std::lock_guard lock{mutex_};
    down_since_.reset();
    report_.version = version;
    report_.loaded = loaded;
  }
  still_connected();
}

void hook_mailbox::still_connected() {
  const std::lock_guard lock{mutex_};
  health_.check_ended({}, std::chrono::steady_clock::now());
  if (!health_.has_failed_request())
    failing_points_ = 0;
}

void hook_mailbox::show_failing_instances(std::string text) {
  const std::lock_guard lock{mutex_};
  failing_instances_ = std::move(text);
}

std::chrono::steady_clock::time_point
hook_mailbox::disconnected(const std::string& reason) {
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock{mutex_};
  down_since_ = down_since_.value_or(now);
  health_.check_ended({net::drivers::outcome::kind::unavailable, reason}, now);
  return *down_since_;
}

void hook_mailbox::close(const std::string& reason) {
  disconnected(reason);
  const std::lock_guard lock{mutex_};
  is_closed_ = true;
}

} // namespace troupe::auth::hooks
