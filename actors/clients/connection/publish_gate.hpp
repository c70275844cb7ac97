#pragma once
// Admission control for the publishers of one reactor.

#include "actors/clients/connection/publish_window.hpp"
#include "actors/clients/connection/publisher_queue.hpp"
#include "actors/clients/connection/read_ahead.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace troupe::actors {

class client_reactor;

/// What a connection keeps for its `publish_gate`.
struct gate_pass {
  double served_until = 0;       ///< see `publisher_queue::request`
  double received_until = 0;     ///< likewise, for large packets
  std::uint32_t allowance = 0;   ///< bytes of packets that need not wait
  std::uint32_t reserved = 0;    ///< bytes for a large packet that arrives
  std::uint32_t reserved_in = 0; ///< the period of that reservation
  /// When the connection last began or ceased to wait.
  std::chrono::steady_clock::time_point changed_at{};
  std::chrono::steady_clock::duration waited{}; ///< by the next PUBLISH
};

/// Decides whether a PUBLISH is taken now, and calls `connection::admitted` for
/// those that had to wait. Their sockets are read only within the limits of
/// `read_ahead` meanwhile, so TCP slows the publishers down (ADR 36). Belongs
/// to its reactor's thread.
class publish_gate {
public:
  /// A client's turn is for this many bytes, or for one larger packet. No more
  /// is read from a socket at once while the gate is closed.
  static constexpr std::uint32_t quantum = 8'192;
  /// A packet above this size needs a reservation before its rest is read.
  static constexpr std::size_t large_packet = 16'384;

  publish_gate(client_reactor& on, const overload_options& options);
  void set_options(const overload_options& options);

  void begin_turn();
  /// Whether `serve` has work to do at once.
  bool is_ready() const noexcept;
  /// Whether the reactor has to look again soon, although nothing wakes it.
  bool has_waiting() const noexcept {
    return !publishers_.empty() || !receivers_.empty();
  }
  /// Gives waiting publishers their turns.
  void serve();
  /// Counts the turns that `serve` has given.
  std::uint32_t turns() const noexcept { return turns_; }
  publish_window& window() noexcept { return window_; }
  read_ahead_budget& ahead_budget() noexcept { return ahead_budget_; }

  /// Whether a PUBLISH may pass without a turn.
  bool is_open() const noexcept {
    return window_.has_budget() && publishers_.empty();
  }
  /// Queues a client whose PUBLISH may not pass.
  /// @param packet, buffered  the bytes of that packet, and of all its input.
  void wait(shard::client_ref who, std::string_view tenant, gate_pass& pass,
            std::size_t packet, std::size_t buffered);

  /// Reserves memory for a large packet, or queues the client for that.
  /// @returns whether the rest of the packet may be read now.
  bool reserve(shard::client_ref who, std::string_view tenant, gate_pass& pass,
               std::size_t packet);
  /// The packet has arrived, or will not. Does nothing without a reservation.
  void release(gate_pass& pass) noexcept;

private:
  publish_window::figures read_figures() const;
  bool has_input_room() const noexcept;
  void add_reservation(gate_pass& pass, std::uint32_t bytes) noexcept;
  void count_wait(slowed_by cause);

  client_reactor& reactor_;
  publish_window window_;
  read_ahead_budget ahead_budget_;
  publisher_queue publishers_;
  publisher_queue receivers_;       ///< wait for a reservation
  std::size_t waiting_bytes_ = 0;   ///< of the large packets in `publishers_`
  std::size_t input_bytes_max_ = 0; ///< of those and the reservations
  /// By period, of which two count. A client that stops in the middle of a
  /// packet therefore keeps nobody else from sending one.
  std::array<std::size_t, 2> reserved_{};
  std::uint32_t turns_ = 0;
  std::uint32_t period_ = 0;
  std::chrono::steady_clock::time_point period_ends_{};
};

} // namespace troupe::actors
