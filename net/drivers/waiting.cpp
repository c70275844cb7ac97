#include "net/drivers/waiting.hpp"

#include "net/drivers/failure.hpp"

#include <algorithm>
#include <poll.h>

namespace troupe::net::drivers {

using namespace std::chrono_literals;

std::chrono::milliseconds patience::slice() const {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
    deadline - std::chrono::steady_clock::now());
  return stop.stop_requested() ? 0ms : std::clamp(left, 0ms, 100ms);
}

patience patience::share(std::ptrdiff_t tries) const {
  const auto now = std::chrono::steady_clock::now();
  auto part = *this;
  part.deadline = now + (deadline - now) / tries;
  return part;
}

void patience::demand() const {
  if (over())
    throw unavailable(stop.stop_requested() ? "stopped" : "no answer in time");
}

short wait_for(int descriptor, short events, const patience& limit) {
  pollfd watched{descriptor, events, 0};
  while (!limit.over())
    if (::poll(&watched, 1, static_cast<int>(limit.slice().count())) > 0)
      return watched.revents;
  return 0;
}

} // namespace troupe::net::drivers
