#include "actors/observation/alarm_board.hpp"

#include <ranges>

namespace troupe::actors {

void alarm_board::listen(listener told) {
  const std::lock_guard lock(mutex_);
  told_ = std::move(told);
}

void alarm_board::set_history(std::size_t most) {
  const std::lock_guard lock(mutex_);
  most_ = most;
  if (over_.size() > most_)
    over_.resize(most_);
}

bool alarm_board::raise(
  std::string_view name, std::string message,
  std::vector<std::pair<std::string, std::string>> details,
  std::int64_t wall_ms) {
  alarm raised;
  listener told;
  {
    const std::lock_guard lock(mutex_);
    auto [at, fresh] = active_.try_emplace(std::string{name});
    auto& x = at->second;
    x.message = std::move(message);
    x.details = std::move(details);
    if (!fresh)
      return false;
    x.name = name;
    x.activated_ms = wall_ms;
    raised = x;
    told = told_;
  }
  if (told)
    told(raised);
  return true;
}

bool alarm_board::clear(std::string_view name, std::int64_t wall_ms) {
  alarm over;
  listener told;
  {
    const std::lock_guard lock(mutex_);
    const auto at = active_.find(name);
    if (at == active_.end())
      return false;
    over = std::move(at->second);
    active_.erase(at);
    over.deactivated_ms = wall_ms;
    over_.push_front(over);
    if (over_.size() > most_)
      over_.pop_back();
    told = told_;
  }
  if (told)
    told(over);
  return true;
}

void alarm_board::forget(const alarm& ended) {
  const std::lock_guard lock(mutex_);
  std::erase_if(over_, [&ended](const alarm& x) {
    return x.activated_ms == ended.activated_ms && x.name == ended.name;
  });
}

std::vector<alarm> alarm_board::active() const {
  const std::lock_guard lock(mutex_);
  return active_ | std::views::values | std::ranges::to<std::vector>();
}

std::vector<alarm> alarm_board::history() const {
  const std::lock_guard lock(mutex_);
  return {over_.begin(), over_.end()};
}

} // namespace troupe::actors
