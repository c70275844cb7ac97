#include "actors/clients/groups/line_credit.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::chrono::seconds prompt_report_interval{1};

shard::group_credit_command credit_for(std::size_t room) {
  shard::group_credit_command command;
  command.room = static_cast<std::uint32_t>(room);
  return command;
}

} // namespace

void line_credit::note_arrival(const shard::lease_terms& terms) noexcept {
  has_grown_ = has_grown_ && terms.limit == limit_;
  limit_ = terms.limit;
  is_pressed_ = terms.is_pressed;
  idle_since_ = time_point::max();
}

void line_credit::note_acks(std::uint64_t total, time_point now) noexcept {
  const auto before = std::exchange(acknowledged_, total);
  if (total <= before) // The sum falls when a member leaves.
    return;
  acked_at_ = now;
  if (now >= second_began_ + std::chrono::seconds{1}) {
    second_began_ = now;
    earlier_acks_ = std::exchange(acks_, 0);
  }
  acks_ += total - before;
  if (ahead_)
    *ahead_ -= std::min<std::size_t>(*ahead_, total - before);
}

std::optional<shard::group_credit_command> line_credit::grow(const facts& line,
                                                             time_point now) {
  const bool is_idle = line.waiting == 0 && line.has_idle && may_grow();
  idle_since_ = is_idle ? std::min(idle_since_, now) : time_point::max();
  if (!is_idle)
    return std::nullopt;
  const auto useful = std::max({line.wanted, pace(), std::size_t{1}});
  if (limit_ < 2 * useful)
    has_grown_ = true;
  else if (now >= idle_since_ + period) // Hung members may hold the leases.
    is_pressed_ = false;
  else
    return std::nullopt;
  return credit_for(2 * std::min<std::size_t>(limit_, useful));
}

shard::group_credit_command line_credit::close() {
  is_closed_ = true;
  taken_ = 0;
  ahead_.reset();
  return credit_for(0);
}

std::optional<shard::group_credit_command>
line_credit::stall(bool is_overdue, std::uint32_t number) {
  assert(number != 0 && number != shard::lease_terms::unasked);
  if (is_closed_ && !is_overdue)
    return std::nullopt;
  auto command = close();
  if (is_overdue)
    command.recall = offer_ = offer_ != 0 ? offer_ : number;
  return command;
}

// The shard doubles the leases that are left, so few of them may be.
std::optional<shard::group_credit_command>
line_credit::reopen(const facts& line, time_point now) {
  ahead_ = ahead_.value_or(line.queued);
  const auto in_a_period = now < acked_at_ + silence ? pace() / 2 : 0;
  if (line.is_stalled || (!line.has_idle && *ahead_ > in_a_period))
    return std::nullopt;
  is_closed_ = is_pressed_ = has_grown_ = false;
  offer_ = 0;
  return credit_for(std::max<std::size_t>(std::min(taken_, in_a_period), 2));
}

std::optional<shard::group_credit_command>
line_credit::offer_back(const facts& line, std::uint32_t number,
                        time_point now) {
  ahead_.reset();
  const auto due =
    line.is_hashed || !shard::holds(shard::rule::recalls_need_a_cause)
      ? line.first_came + 2 * period
      : std::max(line.first_came, acked_at_) + silence;
  if (now < std::max(due, next_offer_))
    return std::nullopt;
  next_offer_ = now + period;
  auto command = credit_for(0);
  // An answer may take longer than a period.
  command.recall = offer_ = offer_ != 0 ? offer_ : number;
  return command;
}

std::optional<shard::group_credit_command>
line_credit::decide(const facts& line, std::uint32_t number, time_point now) {
  assert(number != 0 && number != shard::lease_terms::unasked);
  note_acks(line.acknowledged, now);
  if (!line.is_hashed && acked_at_ == now)
    offer_ = 0; // The members go on, so they keep the line.
  std::optional<shard::group_credit_command> command;
  if (is_closed_) {
    command =
      line.waiting == 0 ? reopen(line, now) : offer_back(line, number, now);
  } else if (line.waiting != 0
             && (line.is_large || now >= line.first_came + period)) {
    command = close();
  } else {
    command = grow(line, now);
  }
  if (line.has_prompt && now >= next_report_) {
    next_report_ = now + prompt_report_interval;
    command = command.value_or(shard::group_credit_command{});
    command->is_prompt = true;
  }
  return command;
}

bool line_credit::accepts_recall(std::uint32_t number) const noexcept {
  // After a reopening, later leases may be on their way.
  return number == shard::lease_terms::unasked ? is_closed_ : number == offer_;
}

} // namespace troupe::actors
