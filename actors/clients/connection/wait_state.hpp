#pragma once
// The phase of a connection, and the reasons for which its packets wait.

#include "actors/clients/connection/wait_table.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace troupe::actors {

/// Decides by `wait_table` whether a packet may pass, how much may be read, and
/// when the next deadline is. The connection finds out whether a reason
/// applies, and asks for the answer that ends it. A plain state machine without
/// socket, actor or clock, for one thread.
class wait_state {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// A DISCONNECT behind a waiting PUBLISH has to discard the Will before the
  /// shard stops waiting for the connection: see `claim_command::patience`.
  static constexpr std::chrono::seconds takeover_timeout{1};

  enum class reading : std::uint8_t {
    nothing,
    ahead,     ///< as much as `read_ahead` allows
    throttled, ///< as much as the `publish_gate` allows
    unthrottled,
  };
  struct takeover {
    bool discards;   ///< The new connection has set Clean Start.
    bool is_durable; ///< of the session
    std::size_t bytes_to_read;
  };

  // ---- the phase -----------------------------------------------------------
  // A new phase ends each reason that holds fewer packets in it, so that the
  // first packet is judged again. The connection then has to resume.

  connection_phase phase() const noexcept { return phase_; }
  bool is_leaving() const noexcept {
    return phase_ > connection_phase::connected
           && phase_ != connection_phase::closed;
  }
  /// Whether the takeover under way discards the session.
  bool is_taken_over() const noexcept {
    return is_leaving() && phase_ != connection_phase::draining;
  }
  bool discards_session() const noexcept { return discards_; }

  void begin_login() noexcept;
  void begin_session() noexcept;
  void begin_drain(std::size_t bytes_to_read) noexcept;
  /// It may follow a drain, or another takeover, whose deadline then stays.
  void begin_takeover(const takeover& by, time_point now) noexcept;
  void close() noexcept;

  // ---- the reasons ---------------------------------------------------------

  bool waits() const noexcept { return !reasons_.empty(); }
  bool waits_for(wait_reason reason) const noexcept {
    return reasons_.contains(reason);
  }
  bool waits_for_shard() const noexcept;
  /// Whether the reason applies to such a packet in this phase.
  bool can_hold(wait_reason reason, protocol::packet_type type) const noexcept {
    return packets_held(reason, phase_).contains(type);
  }
  /// Does nothing if the reason holds no packet in this phase.
  /// @returns whether the reason is new.
  bool begin(wait_reason reason) noexcept;
  /// Ends those of the reasons that exist.
  /// @returns whether the connection has to look at its input again.
  [[nodiscard]] bool end(wait_reasons reasons) noexcept;

  // ---- may this packet pass? -----------------------------------------------

  /// Whether such a packet may be handled now, even from behind a held one.
  bool may_pass(protocol::packet_type type) const noexcept;
  /// Whether such a packet is dropped, and left for the client to repeat.
  bool skips(protocol::packet_type type) const noexcept {
    return skips_publishes_ && type == protocol::packet_type::publish;
  }
  /// A takeover has given up a PUBLISH, which no later one may overtake.
  void skip_publishes() noexcept;

  // ---- how much may be read? -----------------------------------------------

  reading may_read() const noexcept {
    if (waits())
      return phase_ == connection_phase::connected
                 && may_pass(protocol::packet_type::puback)
               ? reading::ahead
               : reading::nothing;
    if (phase_ == connection_phase::closed)
      return reading::nothing;
    return is_leaving() ? reading::unthrottled : reading::throttled;
  }
  /// The bytes after which the connection stops reading for now, or for good if
  /// it is leaving.
  std::size_t read_budget(std::size_t per_turn) const noexcept {
    return is_leaving() ? bytes_to_read_ : per_turn;
  }
  void has_read(std::size_t bytes) noexcept {
    bytes_to_read_ -=
      static_cast<std::uint32_t>(std::min<std::size_t>(bytes_to_read_, bytes));
  }

  // ---- when is the next deadline? ------------------------------------------

  static constexpr std::array timers{
    connection_timer::send,      connection_timer::routes,
    connection_timer::takeover,  connection_timer::pace,
    connection_timer::access,    connection_timer::handshake,
    connection_timer::login,     connection_timer::ping,
    connection_timer::keep_alive};

  bool runs(connection_timer timer) const noexcept;
  /// Whether the deadline may change when this reason begins.
  bool is_timed(wait_reason reason) const noexcept {
    return wait_row_of(reason).timer || is_taken_over();
  }
  /// @param deadline_of  returns the deadline of a timer that `runs`.
  /// @returns `time_point::max()` if there is none.
  template <class F>
  time_point next_deadline(F&& deadline_of) const {
    auto next = time_point::max();
    for (const auto timer : timers)
      if (runs(timer))
        next = std::min<time_point>(next, deadline_of(timer));
    return next;
  }
  /// The reasons that `takeover_deadline` ends.
  /// @param has_hooks  See `takeover_limit::with_hooks`.
  wait_reasons limited_waits(bool has_hooks) const noexcept;
  time_point takeover_deadline(bool has_hooks) const noexcept {
    return limited_waits(has_hooks).empty() ? time_point::max() : takeover_due_;
  }

private:
  void enter(connection_phase next) noexcept;

  time_point takeover_due_{};
  std::uint32_t bytes_to_read_ = 0; ///< while it is leaving
  wait_reasons reasons_;
  connection_phase phase_ = connection_phase::opening;
  bool discards_ : 1 = false;
  bool skips_publishes_ : 1 = false;
};

} // namespace troupe::actors
