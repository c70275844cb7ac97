#pragma once
// The state machine of one node's drain or of its part in a rebalance.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::server {

struct drain_request {
  /// A rebalance moves this many clients. Empty means a drain, which moves all.
  std::optional<std::uint64_t> clients{};
  std::uint32_t rate = 1'000; ///< clients per second
  /// The time for load balancers to notice that the node is not ready.
  std::chrono::milliseconds wait{0};
  std::chrono::seconds will_hold{0};
  std::string server_reference{};
};

enum class drain_state : std::uint8_t {
  idle,
  waiting,   ///< for load balancers; clients are still accepted
  moving,    ///< Clients are being disconnected.
  finishing, ///< No client is left; sessions and leadership are handed over.
  drained,
  rebalanced,
  cancelled,
};
std::string_view to_string(drain_state state) noexcept;

/// Decides when clients are disconnected, and how many. It has no clock and is
/// not thread-safe.
class drain_progress {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Connections that still wait for a commit are closed once no other client
  /// has been left for this long.
  static constexpr std::chrono::seconds commit_timeout{5};
  /// A drain ends after this time in `finishing`, even if it is not complete.
  static constexpr std::chrono::seconds finish_timeout{15};
  /// `finish_timeout` begins again while an edge node lacks a quorum, for at
  /// most this long. The time outlasts the usual DNS caches of 30 or 60 s.
  static constexpr std::chrono::seconds edge_timeout{105};

  struct step {
    std::uint64_t disconnect = 0; ///< at most this many clients
    bool force = false;           ///< see `commit_timeout`
  };

  void start(drain_request request, std::uint64_t clients, time_point now);
  void cancel(time_point now);
  void set_rate(std::uint32_t rate);
  void set_server_reference(std::string text);

  /// To be called many times a second, with the number of connected clients.
  step advance(std::uint64_t clients, time_point now);
  /// Reports how many clients the last step has disconnected.
  void moved(std::uint64_t count, time_point now);
  /// To be called once a second. Overload of another node halves the rate, and
  /// without it the rate recovers within ten calls.
  void peers_overloaded(bool overloaded);
  /// @param complete  waiting longer would not make it safer to stop the node.
  void finish(bool complete, time_point now);
  /// To be called before `finish` while edge nodes still need this node.
  void wait_for_edges(time_point now);

  drain_state state() const noexcept { return state_; }
  const drain_request& request() const noexcept { return request_; }
  /// Whether the work is in progress.
  bool active() const noexcept;
  /// Whether a drain is in progress or complete.
  bool draining() const noexcept;
  bool rebalancing() const noexcept { return active() && request_.clients; }
  /// Whether load balancers should avoid the node.
  bool unready() const noexcept { return active() || draining(); }
  bool refuses_clients() const noexcept;

  std::uint64_t initial_clients() const noexcept { return initial_clients_; }
  std::uint64_t moved() const noexcept { return moved_; }
  std::uint64_t remaining() const noexcept;
  std::uint64_t percent() const noexcept;
  std::uint32_t current_rate() const noexcept { return current_rate_; }
  /// The time since the start, or the time that the work took.
  std::chrono::milliseconds elapsed(time_point now) const;

private:
  void enter(drain_state state, time_point now);

  drain_state state_ = drain_state::idle;
  drain_request request_;
  std::uint32_t current_rate_ = 0;
  std::uint64_t initial_clients_ = 0;
  std::uint64_t clients_ = 0;
  std::uint64_t moved_ = 0;
  double allowance_ = 0; ///< clients that the rate allows now
  time_point started_at_{};
  time_point entered_at_{};
  time_point advanced_at_{};
  time_point moved_at_{};
  time_point finish_from_{}; ///< the start of `finish_timeout`
};

} // namespace troupe::server
