#pragma once
// Which states of shards are sent now, and which wait.

#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

namespace troupe::cluster::members {

/// The shards of a reactor take turns in sending their states: more at once
/// would have clients wait for the disk and the links. Belongs to the reactor.
class state_turns {
public:
  static constexpr std::size_t most = 4;

  /// @param begins  called when its turn has come, which may be at once;
  ///                answers false if it is not needed any more.
  /// @param is_for_standby  it lets all other snapshots go first.
  void ask(std::function<bool()> begins, bool is_for_standby = false) {
    (is_for_standby ? for_standby_ : waiting_).push_back(std::move(begins));
    go_on();
  }
  /// One that began has ended.
  void give_back() {
    --taken_;
    go_on();
  }

private:
  void go_on() {
    // A standby node leaves one turn free, which a voter may need.
    while (
      taken_ < most
      && (!waiting_.empty() || (!for_standby_.empty() && taken_ + 1 < most))) {
      auto& queue = waiting_.empty() ? for_standby_ : waiting_;
      const auto begins = std::move(queue.front());
      queue.pop_front();
      ++taken_;
      if (!begins())
        --taken_;
    }
  }

  std::size_t taken_ = 0;
  std::deque<std::function<bool()>> waiting_;
  std::deque<std::function<bool()>> for_standby_;
};

} // namespace troupe::cluster::members
