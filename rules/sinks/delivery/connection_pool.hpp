#pragma once
// A connector at work on this node: its threads, its connections, its health.

#include "rules/connectors/connector.hpp"
#include "rules/sinks/delivery/send_gate.hpp"
#include "rules/sinks/delivery/worker_pool.hpp"

#include <atomic>
#include <optional>

namespace troupe::rules::sinks {

/// A target that hangs holds the threads of its own pool, and no others.
/// Thread-safe.
class connection_pool final : private worker_pool::task {
public:
  /// @param size  most threads, and so most connections.
  connection_pool(std::unique_ptr<connectors::connector> of, std::size_t size,
                  std::chrono::milliseconds check_interval);
  ~connection_pool() override;

  const connectors::connector& connector() const { return *connector_; }
  worker_pool& workers() { return workers_; }
  send_gate& gate() { return gate_; }
  std::chrono::milliseconds check_interval() const { return check_interval_; }

  /// `connection::send`; for tasks of `workers`.
  connectors::outcome send(const connectors::action& how, std::string_view sink,
                           std::span<const connectors::record> what,
                           const std::stop_token& stop);
  /// `connection::check`, likewise.
  connectors::outcome check(const connectors::action& of,
                            const std::stop_token& stop);
  /// `connection::compare_cursors`, for tasks of `workers`.
  connectors::outcome compare_cursors(const connectors::action& of,
                                      std::string_view sink,
                                      std::span<const connectors::record> last,
                                      const std::stop_token& stop);

  /// What the last check said; nullopt: the first one is under way.
  std::optional<connectors::outcome> health() const;
  /// Counts the times that the target was found to be back.
  std::uint64_t recoveries() const { return recoveries_.load(); }

private:
  /// Checks the health.
  clock::time_point run() noexcept override;
  template <class F>
  connectors::outcome with_connection(F&& f);

  const std::unique_ptr<connectors::connector> connector_;
  const std::chrono::milliseconds check_interval_;
  mutable std::mutex mutex_; ///< guards the next two
  std::vector<std::unique_ptr<connectors::connection>> idle_;
  std::optional<connectors::outcome> health_;
  std::atomic<std::uint64_t> recoveries_{0};
  send_gate gate_;
  std::stop_source stop_;
  worker_pool workers_;
};

} // namespace troupe::rules::sinks
