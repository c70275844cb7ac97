#include "actors/clients/groups/consumer_relief.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// The members may fall behind by this many seconds of messages, and at least
/// by so many messages. Less would be the noise of the entries in flight.
constexpr double deficit_seconds = 0.5;
constexpr double deficit_min = 4'000;
/// A reactor that works less of its time is not what the members wait for.
constexpr double busy_share = 0.4;
/// Members that take less than this part of the messages, or fewer than so many
/// a second, get no experiment.
constexpr double hopeless_rate = 500;
constexpr double hopeless_share = 1.0 / 32;
/// Pauses help if the members are so much faster, and could take this part of
/// what the publishers send.
constexpr double helpful_speedup = 1.3;
constexpr double helpful_share = 1.0 / 3;
constexpr double judged_seconds = 0.3;
constexpr std::chrono::milliseconds relief_pause_max{1'000};
/// Messages are stored this long after the gate has let them pass.
constexpr std::chrono::milliseconds relief_commit_delay{100};
constexpr std::chrono::seconds back_off_min{2};
constexpr std::chrono::seconds back_off_max{64};

double in_seconds(consumer_relief::duration x) {
  return std::chrono::duration<double>(x).count();
}

} // namespace

void consumer_relief::flow::add(const flow& later, double kept) noexcept {
  seconds = seconds * kept + later.seconds;
  stored = stored * kept + later.stored;
  finished = finished * kept + later.finished;
  work = work * kept + later.work;
}

void consumer_relief::end_pause(time_point now) {
  if (std::exchange(is_pausing_, false))
    changed_at_ = now;
}

void consumer_relief::back_off(time_point now) {
  back_off_ = std::clamp<duration>(2 * back_off_, back_off_min, back_off_max);
  not_before_ = now + back_off_;
  deficit_ = 0;
  end_pause(now);
}

void consumer_relief::judge_pauses(time_point now) {
  const auto rate = quiet_.per_second(quiet_.finished);
  quiet_ = {};
  if (rate >= helpful_speedup * usual_.per_second(usual_.finished)
      && rate >= helpful_share * usual_.per_second(usual_.stored))
    back_off_ = {};
  else
    back_off(now);
}

void consumer_relief::end_period(time_point now) {
  auto last = std::exchange(present_, {});
  last.seconds =
    std::min(1.0, in_seconds(now - std::exchange(updated_at_, now)));
  last.work = in_seconds(std::exchange(work_, {}));
  const auto arriving = usual_.per_second(usual_.stored);
  const auto allowed = std::max(deficit_min, arriving * deficit_seconds);
  deficit_ =
    std::clamp(deficit_ + last.stored - last.finished, 0.0, 2 * allowed);
  if ((is_pausing_ || now < changed_at_ + relief_commit_delay)
      && last.per_second(last.stored) < arriving / 4) {
    was_quiet_ = true;
    quiet_.add(last, 1);
    if (quiet_.seconds >= judged_seconds)
      judge_pauses(now);
  } else {
    usual_.add(last, 1 - last.seconds);
  }
  if (is_pausing_) {
    const bool is_over = now >= changed_at_ + relief_pause_max;
    if (is_over && !was_quiet_) // These messages do not pass the gate.
      back_off(now);
    else if (is_over || deficit_ <= allowed * 3 / 4)
      end_pause(now);
  } else if (deficit_ > allowed && last.stored > 0 && now >= not_before_
             && usual_.per_second(usual_.work) >= busy_share
             && usual_.per_second(usual_.finished) >= hopeless_rate
             && usual_.finished >= hopeless_share * usual_.stored) {
    is_pausing_ = true;
    was_quiet_ = false;
    changed_at_ = now;
  }
}

} // namespace troupe::actors
