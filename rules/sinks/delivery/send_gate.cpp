#include "rules/sinks/delivery/send_gate.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

void send_gate::watch(std::string sink, std::string token) {
  const std::lock_guard lock(mutex_);
  sink_ = std::move(sink);
  token_ = std::move(token);
  closed_until_.reset();
  taken_.clear();
  changed_.notify_all();
}

std::optional<send_gate::positions>
send_gate::close(std::string_view token, std::chrono::milliseconds lease) {
  constexpr std::chrono::seconds send_timeout{2};
  std::unique_lock lock(mutex_);
  if (token != token_)
    return std::nullopt;
  closed_until_ = std::chrono::steady_clock::now() + lease;
  if (!changed_.wait_for(lock, send_timeout, [this] { return sending_ == 0; }))
    return std::nullopt;
  return taken_;
}

bool send_gate::open(std::string_view token) {
  const std::lock_guard lock(mutex_);
  if (token != token_)
    return false;
  closed_until_.reset();
  changed_.notify_all();
  return true;
}

connectors::outcome
send_gate::pass(std::string_view sink,
                std::span<const connectors::record> records,
                const std::stop_token& stop,
                const std::function<connectors::outcome()>& send) {
  std::unique_lock lock(mutex_);
  if (sink != sink_) {
    lock.unlock();
    return send();
  }
  if (const auto until = closed_until_;
      until && !changed_.wait_until(lock, stop, *until, [this] {
        return !closed_until_;
      })) {
    closed_until_.reset();
    token_.clear();
  }
  ++sending_;
  lock.unlock();
  auto answer = send();
  lock.lock();
  --sending_;
  if (answer.what != connectors::outcome::kind::done)
    records = records.first(std::min(answer.taken, records.size()));
  for (const auto& one : records)
    taken_[one.at.shard] = std::max(taken_[one.at.shard], one.at.sequence);
  changed_.notify_all();
  return answer;
}

} // namespace troupe::rules::sinks
