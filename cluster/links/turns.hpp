#pragma once
// Whose turn it is with the connections of a hub.

#include <mutex>
#include <utility>

namespace troupe::cluster::links {

/// The links' thread waits for its turn. Who has something to send takes one if
/// it is free: that saves a wake-up, which costs more than the sending.
class turns {
public:
  /// `f` as a handler that waits for its turn.
  template <class F>
  auto wait(F f) {
    return [this, f = std::move(f)](auto&&... x) mutable {
      const std::lock_guard lock(mutex_);
      const taken now{taken_};
      f(std::forward<decltype(x)>(x)...);
    };
  }
  /// Runs `f`, unless somebody has the turn: also this thread, further up.
  template <class F>
  bool try_now(F&& f) {
    const std::unique_lock lock(mutex_, std::try_to_lock);
    if (!lock.owns_lock() || taken_)
      return false;
    const taken now{taken_};
    f();
    return true;
  }

private:
  struct taken {
    explicit taken(bool& x) : is(x) { is = true; }
    ~taken() { is = false; }
    taken(const taken&) = delete;
    taken& operator=(const taken&) = delete;
    bool& is;
  };

  std::recursive_mutex mutex_; ///< so that `try_now` may ask in a turn
  bool taken_ = false;         ///< guarded by it
};

} // namespace troupe::cluster::links
