#pragma once
// Decides when publishers pause because the broker starves prompt consumers.

#include <chrono>
#include <cstddef>

namespace troupe::actors {

/// A member gets one window for each round trip through a busy reactor, while
/// publishers fill ever larger entries. So an overloaded broker would store far
/// more than it delivers. This class pauses the publishers whenever groups with
/// prompt members have fallen behind by half a second.
///
/// Each pause is also an experiment. If the members are not faster without the
/// publishers, they are the limit themselves, and pauses end for a while
/// (ADR 63). The caller supplies the time. Not thread-safe.
class consumer_relief {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using duration = std::chrono::steady_clock::duration;
  static constexpr std::chrono::milliseconds period{50};

  /// Counts messages of groups that have a prompt member.
  void note_flow(std::size_t stored, std::size_t finished) noexcept {
    present_.stored += static_cast<double>(stored);
    present_.finished += static_cast<double>(finished);
  }
  /// The reactor has worked for this long.
  void note_work(duration length) noexcept { work_ += length; }
  /// Is cheap unless a `period` has passed.
  /// @returns whether a pause has begun.
  bool update(time_point now) {
    const bool was_pausing = is_pausing_;
    if (now >= updated_at_ + period)
      end_period(now);
    return is_pausing_ && !was_pausing;
  }
  bool pauses_publishers() const noexcept { return is_pausing_; }
  /// A pause ends only in `update`, which an idle reactor must call by then.
  time_point next_update() const noexcept {
    return is_pausing_ ? updated_at_ + period : time_point::max();
  }

private:
  struct flow {
    double seconds = 0;
    double stored = 0;
    double finished = 0;
    double work = 0; ///< seconds

    /// Adds `later`, after scaling this one by `kept`.
    void add(const flow& later, double kept) noexcept;
    double per_second(double amount) const noexcept {
      return seconds > 0 ? amount / seconds : 0;
    }
  };

  void end_period(time_point now);
  void judge_pauses(time_point now);
  void back_off(time_point now);
  void end_pause(time_point now);

  flow present_; ///< since `updated_at_`
  flow usual_;   ///< about the last second in which publishers were read
  flow quiet_;   ///< the paused time that has not been judged
  duration work_{};
  double deficit_ = 0; ///< messages by which the members have fallen behind
  bool is_pausing_ = false;
  bool was_quiet_ = false; ///< The present pause has stopped the publishers.
  time_point updated_at_{};
  time_point changed_at_{}; ///< when the last pause began or ended
  time_point not_before_{};
  duration back_off_{};
};

} // namespace troupe::actors
