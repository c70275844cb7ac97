#include "server/membership/drain_progress.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::server {

std::string_view to_string(drain_state state) noexcept {
  constexpr std::array<std::string_view, 7> names{
    "idle",    "waiting",    "moving",   "finishing",
    "drained", "rebalanced", "cancelled"};
  return names[static_cast<std::size_t>(state)];
}

void drain_progress::start(drain_request request, std::uint64_t clients,
                           time_point now) {
  *this = drain_progress{};
  request_ = std::move(request);
  current_rate_ = request_.rate;
  initial_clients_ = clients_ = clients;
  started_at_ = now;
  enter(drain_state::waiting, now);
}

void drain_progress::cancel(time_point now) {
  enter(drain_state::cancelled, now);
}

void drain_progress::set_rate(std::uint32_t rate) {
  current_rate_ = request_.rate = rate;
}

void drain_progress::set_server_reference(std::string text) {
  request_.server_reference = std::move(text);
}

void drain_progress::enter(drain_state state, time_point now) {
  state_ = state;
  entered_at_ = advanced_at_ = moved_at_ = finish_from_ = now;
}

drain_progress::step drain_progress::advance(std::uint64_t clients,
                                             time_point now) {
  clients_ = clients;
  if (state_ == drain_state::waiting) {
    if (now - entered_at_ < request_.wait)
      return {};
    enter(drain_state::moving, now);
  } else if (refuses_clients() && state_ != drain_state::moving
             && clients != 0) {
    // A CONNECT was accepted just before the node began to refuse them.
    enter(drain_state::moving, now);
  }
  if (state_ != drain_state::moving)
    return {};
  if (remaining() == 0) {
    enter(request_.clients ? drain_state::rebalanced : drain_state::finishing,
          now);
    return {};
  }
  // After a pause of the process, the missed clients do not leave in one burst.
  const std::chrono::duration<double> passed =
    now - std::exchange(advanced_at_, now);
  allowance_ = std::min(allowance_ + passed.count() * current_rate_,
                        1 + current_rate_ / 2.0);
  const auto count =
    std::min(static_cast<std::uint64_t>(allowance_), remaining());
  allowance_ -= static_cast<double>(count);
  return {count, count != 0 && now - moved_at_ >= commit_timeout};
}

void drain_progress::moved(std::uint64_t count, time_point now) {
  moved_ += count;
  if (count != 0)
    moved_at_ = now;
}

void drain_progress::peers_overloaded(bool overloaded) {
  // The rate never reaches zero, so that a drain always ends.
  const auto lowest = std::max(1U, request_.rate / 20);
  const auto increase = (request_.rate + 9) / 10;
  current_rate_ = overloaded
                    ? std::max(lowest, current_rate_ / 2)
                    : std::min(request_.rate, current_rate_ + increase);
}

void drain_progress::finish(bool complete, time_point now) {
  if (state_ == drain_state::finishing
      && (complete || now - finish_from_ >= finish_timeout))
    enter(drain_state::drained, now);
}

void drain_progress::wait_for_edges(time_point now) {
  finish_from_ = std::min<time_point>(now, entered_at_ + edge_timeout);
}

bool drain_progress::active() const noexcept {
  return state_ == drain_state::waiting || state_ == drain_state::moving
         || state_ == drain_state::finishing;
}

bool drain_progress::draining() const noexcept {
  return state_ == drain_state::drained || (active() && !request_.clients);
}

bool drain_progress::refuses_clients() const noexcept {
  return draining() && state_ != drain_state::waiting;
}

std::uint64_t drain_progress::remaining() const noexcept {
  if (!active())
    return 0;
  // A rebalance has a fixed goal, so it ends even if the clients come back.
  if (const auto goal = request_.clients)
    return std::min(clients_, *goal - std::min(*goal, moved_));
  return clients_;
}

std::uint64_t drain_progress::percent() const noexcept {
  if (state_ == drain_state::drained || state_ == drain_state::rebalanced)
    return 100;
  const auto total = active() ? moved_ + remaining()
                              : request_.clients.value_or(initial_clients_);
  return total == 0 ? 0 : std::min<std::uint64_t>(99, moved_ * 100 / total);
}

std::chrono::milliseconds drain_progress::elapsed(time_point now) const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
    (active() ? now : entered_at_) - started_at_);
}

} // namespace troupe::server
