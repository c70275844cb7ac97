#include "actors/groups/line_credit.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::chrono::seconds prompt_report_interval{1};
/// After a recall, members that are never idle get more only after this time.
constexpr std::chrono::seconds rest_after_recall{5};

shard::group_credit_command credit_for(std::uint32_t room) {
  shard::group_credit_command command;
  command.room = room;
  return command;
}

} // namespace

void line_credit::note_arrival(const shard::lease_terms& terms) noexcept {
  has_grown_ = has_grown_ && terms.limit == limit_;
  limit_ = terms.limit;
  is_pressed_ = terms.is_pressed;
}

std::optional<shard::group_credit_command>
line_credit::decide_closed(const facts& line, std::uint32_t number,
                           time_point now) {
  if (line.waiting == 0) {
    if (rests_until_ != time_point{} && !line.has_idle
        && !(line.has_room && now >= rests_until_))
      return std::nullopt;
    is_closed_ = is_pressed_ = false;
    offer_ = 0;
    rests_until_ = {};
    return credit_for(std::max<std::uint32_t>(taken_, 2));
  }
  // A recall changes the order, which a shorter wait is not worth (I14).
  if (now < decided_at_ + period || now < line.first_came + 2 * period)
    return std::nullopt;
  decided_at_ = now;
  // The members will soon have it anyway. Prompt ones wait for the broker,
  // which is no quicker on another node.
  const std::size_t periods = line.has_prompt ? 8 : 1;
  if (line.waiting <= periods * std::exchange(taken_, 0))
    return std::nullopt;
  auto command = credit_for(0);
  // An answer may take longer than a period.
  command.recall = offer_ = offer_ != 0 ? offer_ : number;
  return command;
}

std::optional<shard::group_credit_command>
line_credit::decide(const facts& line, std::uint32_t number, time_point now) {
  assert(number != 0);
  std::optional<shard::group_credit_command> command;
  if (is_closed_) {
    command = decide_closed(line, number, now);
  } else if (line.waiting != 0
             && (line.is_large || now >= line.first_came + period)) {
    is_closed_ = true;
    decided_at_ = now;
    taken_ = 0;
    command = credit_for(0);
  } else if (line.waiting == 0 && line.has_idle && may_grow()) {
    has_grown_ = true;
    command = credit_for(2 * limit_);
  }
  auto report = report_prompt(line, now);
  if (!command)
    return report;
  command->is_prompt = report.has_value();
  return command;
}

std::optional<shard::group_credit_command>
line_credit::report_prompt(const facts& line, time_point now) {
  if (!line.has_prompt || now < next_report_)
    return std::nullopt;
  next_report_ = now + prompt_report_interval;
  shard::group_credit_command command;
  command.is_prompt = true;
  return command;
}

bool line_credit::accepts_recall(std::uint32_t number,
                                 time_point now) noexcept {
  // After a reopening, later leases may be on their way.
  if (number != offer_)
    return false;
  offer_ = taken_ = 0;
  rests_until_ = now + rest_after_recall;
  return true;
}

} // namespace troupe::actors
