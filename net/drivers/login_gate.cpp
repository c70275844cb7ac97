#include "net/drivers/login_gate.hpp"

#include <algorithm>
#include <condition_variable>
#include <map>
#include <mutex>

namespace troupe::net::drivers {

void login_backoff::refused(clock::time_point now) {
  if (is_waiting(now))
    return;
  wait_ = std::clamp(6 * wait_, first_wait_, wait_max);
  retry_at_ = now + wait_;
}

void login_backoff::accepted() {
  wait_ = {};
  end_wait();
}

struct login_gate::account_state {
  using clock = login_backoff::clock;

  explicit account_state(std::chrono::minutes first_wait)
    : backoff{first_wait} {}

  /// Waits until no other login is under way, or one has just succeeded.
  void enter(const patience& limit) {
    std::unique_lock lock{mutex};
    while (under_way != 0 && clock::now() >= trusted_until) {
      if (limit.over())
        throw unavailable("the server does not answer a login in time");
      has_left.wait_for(lock, limit.slice());
    }
    ++under_way;
  }

  void leave() {
    const std::lock_guard lock{mutex};
    --under_way;
    has_left.notify_all();
  }

  std::mutex mutex; ///< guards all below
  std::condition_variable has_left;
  login_backoff backoff;
  std::string refusal;
  std::size_t under_way = 0;
  clock::time_point trusted_until{};
};

login_gate::login_gate(const std::string& protocol, const std::string& server,
                       const std::string& username, const std::string& password,
                       std::chrono::minutes first_wait) {
  static std::mutex mutex;
  static std::map<std::vector<std::string>, std::weak_ptr<account_state>> all;
  const std::lock_guard lock{mutex};
  std::erase_if(all, [](const auto& entry) { return entry.second.expired(); });
  auto& known = all[{protocol, server, username, password}];
  state_ = known.lock();
  if (!state_)
    known = state_ = std::make_shared<account_state>(first_wait);
  const std::lock_guard of_account{state_->mutex};
  state_->backoff.end_wait();
}

void login_gate::pass(const patience& limit,
                      const std::function<void()>& log_in) const {
  if (!state_)
    return log_in();
  state_->enter(limit);
  const std::unique_ptr<account_state, void (*)(account_state*)> entered{
    state_.get(), [](account_state* state) { state->leave(); }};
  watch(log_in);
}

void login_gate::watch(const std::function<void()>& request) const {
  if (!state_)
    return request();
  using clock = account_state::clock;
  std::unique_lock lock{state_->mutex};
  if (state_->backoff.is_waiting(clock::now()))
    throw misconfigured(state_->refusal);
  lock.unlock();
  try {
    request();
  } catch (const refused_login& refused) {
    lock.lock();
    state_->trusted_until = {};
    state_->backoff.refused(clock::now());
    state_->refusal = std::string{refused.what()}
                      + "; so that the account is not locked, the next login "
                        "is made "
                      + std::to_string(state_->backoff.wait().count())
                      + " min after this one, or after a reload or a test";
    throw misconfigured(state_->refusal);
  }
  lock.lock();
  state_->backoff.accepted();
  state_->trusted_until = clock::now() + std::chrono::seconds{1};
}

} // namespace troupe::net::drivers
