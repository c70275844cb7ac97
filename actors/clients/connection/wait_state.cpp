#include "actors/clients/connection/wait_state.hpp"

#include <cassert>
#include <limits>

namespace troupe::actors {

namespace {

constexpr bool is_in_order_of_reasons() {
  for (std::size_t i = 0; i < wait_table.size(); ++i)
    if (static_cast<std::size_t>(wait_table[i].reason) != i)
      return false;
  return true;
}
static_assert(is_in_order_of_reasons() && wait_table.size() <= 16);

template <class F>
constexpr wait_reasons reasons_where(F matches) {
  wait_reasons found;
  for (const auto& row : wait_table)
    if (matches(row))
      found = found | wait_reasons{row.reason};
  return found;
}

constexpr auto waits_for_shards =
  reasons_where([](const wait_row& row) { return row.is_for_shard; });

/// The reasons that nothing overtakes.
constexpr auto total_waits = reasons_where([](const wait_row& row) {
  return std::any_of(row.holds.begin(), row.holds.end(), [](packet_types held) {
    return held.intersects(overtaking_packets);
  });
});

std::uint32_t saturated_size(std::size_t bytes) noexcept {
  return static_cast<std::uint32_t>(
    std::min<std::size_t>(bytes, std::numeric_limits<std::uint32_t>::max()));
}

} // namespace

// ---- the phase -------------------------------------------------------------

void wait_state::enter(connection_phase next) noexcept {
  if (waits())
    reasons_ = reasons_ - reasons_where([&](const wait_row& row) {
                 return !(packets_held(row.reason, phase_)
                          - packets_held(row.reason, next))
                           .empty();
               });
  phase_ = next;
}

void wait_state::begin_login() noexcept {
  assert(phase_ == connection_phase::opening);
  enter(connection_phase::logging_in);
}

void wait_state::begin_session() noexcept {
  assert(phase_ == connection_phase::logging_in);
  enter(connection_phase::connected);
}

void wait_state::begin_drain(std::size_t bytes_to_read) noexcept {
  assert(phase_ == connection_phase::connected);
  bytes_to_read_ = saturated_size(bytes_to_read);
  enter(connection_phase::draining);
}

void wait_state::begin_takeover(const takeover& by, time_point now) noexcept {
  assert(phase_ == connection_phase::connected || is_leaving());
  if (!is_taken_over())
    takeover_due_ = now + takeover_timeout;
  bytes_to_read_ = saturated_size(by.bytes_to_read);
  discards_ = by.discards;
  enter(by.is_durable && !by.discards ? connection_phase::handing_over
                                      : connection_phase::replaced);
}

void wait_state::close() noexcept {
  reasons_ = {};
  phase_ = connection_phase::closed;
}

// ---- the reasons -----------------------------------------------------------

bool wait_state::waits_for_shard() const noexcept {
  return reasons_.intersects(waits_for_shards);
}

bool wait_state::begin(wait_reason reason) noexcept {
  if (waits_for(reason) || packets_held(reason, phase_).empty())
    return false;
  reasons_ = reasons_ | wait_reasons{reason};
  return true;
}

bool wait_state::end(wait_reasons reasons) noexcept {
  reasons_ = reasons_ - reasons;
  if (may_read() == reading::nothing)
    return false;
  // Acknowledgements and pings may overtake the remaining reasons from now on.
  return !waits() || reasons.intersects(total_waits);
}

bool wait_state::may_pass(protocol::packet_type type) const noexcept {
  if (!waits())
    return phase_ != connection_phase::closed;
  return phase_ != connection_phase::logging_in
         && overtaking_packets.contains(type)
         && !reasons_.intersects(total_waits);
}

void wait_state::skip_publishes() noexcept {
  assert(is_taken_over());
  skips_publishes_ = true;
}

// ---- deadlines -------------------------------------------------------------

bool wait_state::runs(connection_timer timer) const noexcept {
  switch (timer) {
  case connection_timer::send:
    return phase_ != connection_phase::closed;
  case connection_timer::takeover:
    return is_taken_over();
  case connection_timer::pace:
    return waits_for(wait_reason::pace);
  case connection_timer::handshake:
    return phase_ == connection_phase::opening;
  case connection_timer::login:
    return phase_ == connection_phase::logging_in;
  case connection_timer::routes:
  case connection_timer::access:
  case connection_timer::ping:
  case connection_timer::keep_alive:
    break;
  }
  return phase_ == connection_phase::connected || is_leaving();
}

wait_reasons wait_state::limited_waits(bool has_hooks) const noexcept {
  if (!is_taken_over())
    return {};
  return reasons_where([&](const wait_row& row) {
    return waits_for(row.reason)
           && (row.limit == takeover_limit::always
               || (row.limit == takeover_limit::with_hooks && has_hooks));
  });
}

} // namespace troupe::actors
