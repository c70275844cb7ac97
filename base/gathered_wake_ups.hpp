#pragma once
// Waking other threads once for all that one has for them.

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace troupe::base {

/// A thread that is woken for the first of many things takes that one alone,
/// often on the core of who was about to bring the others. While an object of
/// this class lives, queues leave it to its end to wake their takers for what
/// this thread brings. The thread must not wait for any of them meanwhile.
class gathered_wake_ups {
public:
  using waker = void (*)(void* whom);

  gathered_wake_ups() noexcept : outer_(std::exchange(current_, this)) {}
  ~gathered_wake_ups() {
    current_ = outer_;
    for (std::size_t i = 0; i < size_; ++i)
      all_[i].first(all_[i].second);
  }
  gathered_wake_ups(const gathered_wake_ups&) = delete;
  gathered_wake_ups& operator=(const gathered_wake_ups&) = delete;

  /// @param whom  outlives the gathering.
  /// @returns false: nobody will wake it for the caller.
  static bool takes(waker how, void* whom) noexcept {
    return current_ != nullptr && current_->add({how, whom});
  }

private:
  using wake_up = std::pair<waker, void*>;

  bool add(wake_up x) noexcept {
    auto* const end = all_.data() + size_;
    if (std::find(all_.data(), end, x) != end)
      return true;
    if (size_ == all_.size())
      return false;
    all_[size_++] = x;
    return true;
  }

  static inline thread_local gathered_wake_ups* current_ = nullptr;
  gathered_wake_ups* outer_;
  std::array<wake_up, 16> all_{};
  std::size_t size_ = 0;
};

} // namespace troupe::base
