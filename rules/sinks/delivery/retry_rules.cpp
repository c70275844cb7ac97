#include "rules/sinks/delivery/retry_rules.hpp"

namespace troupe::rules::sinks {

retry_rules::step retry_rules::answered(std::size_t sent,
                                        const connectors::outcome& answer,
                                        std::uint64_t chance) noexcept {
  using kind = connectors::outcome::kind;
  step made;
  made.acknowledged =
    answer.what == kind::done ? sent : std::min(answer.taken, sent - 1);
  if (made.acknowledged != 0) {
    rejections_ = 0;
    wait_ = first_wait;
  }
  const auto left = sent - made.acknowledged;
  switch (answer.what) {
  case kind::done:
    window_ = std::min(batch_size_, 2 * window_);
    break;
  case kind::rejected:
    window_ = std::max<std::size_t>(1, left / 2);
    made.gives_up = left == 1 && ++rejections_ == tries;
    if (made.gives_up)
      rejections_ = 0;
    break;
  case kind::unavailable:
  case kind::misconfigured:
    made.wait =
      std::max(first_wait, wait_ - wait_ * static_cast<int>(chance % 50) / 100);
    wait_ = std::min(longest_wait, 2 * wait_);
    break;
  }
  return made;
}

} // namespace troupe::rules::sinks
