#pragma once
// What the thread of a hook server shares with all other threads.

#include "auth/backends/link_health.hpp"
#include "auth/hooks/call_queue.hpp"
#include "auth/hooks/hook_codec.hpp"
#include "auth/hooks/hook_definition.hpp"

#include <atomic>
#include <mutex>

namespace troupe::auth::hooks {

/// An eventfd that wakes the threads of all hook servers. It has to exist
/// before the reactors start, because these may get file tables of their own.
class hook_bell {
public:
  /// @throws std::system_error
  hook_bell();
  hook_bell(const hook_bell&) = delete;
  hook_bell& operator=(const hook_bell&) = delete;
  ~hook_bell();

  int descriptor() const noexcept { return descriptor_; }
  void ring() const noexcept;

private:
  int descriptor_;
};

struct hook_report {
  struct calls {
    std::uint64_t succeeded = 0;
    std::uint64_t failed = 0;
  };
  backends::link_status status;
  backends::link_stats stats;
  std::array<calls, hook_point_count> by_point;
  std::optional<hook_version> version; ///< nullopt: it has not answered yet
  std::string loaded;                  ///< its last answer to OnProviderLoaded
};

/// Bounds the calls that wait, finishes them, and keeps the server's status.
/// Thread-safe. No lock is held while a call is finished.
class hook_mailbox {
public:
  /// Of the decisions that wait, and again of the notifications.
  static constexpr std::size_t bytes_max = 128U << 20U;

  hook_mailbox(hook_settings chosen, std::shared_ptr<const hook_bell> bell);

  const hook_settings& settings() const noexcept { return settings_; }
  const hook_bell& bell() const noexcept { return *bell_; }
  /// Fails the call at once if too many calls wait, or if the server is down
  /// and the call may not wait for it.
  void submit(std::shared_ptr<hook_call> call);
  hook_report report() const;
  /// See `hook_server::is_away`.
  bool is_away() const;

  /// No further call comes. The thread ends when it has made the others.
  std::atomic<bool> is_retired = false;
  /// The definition was changed or removed. Waiting messages keep the link.
  std::atomic<bool> is_replaced = false;
  /// Another link goes on with the same server, which must not be unloaded.
  std::atomic<bool> has_successor = false;

  // ---- for the server's thread ---------------------------------------------

  void move_calls_to(call_queue& queue);
  /// Has the next `submit` ring the bell. @returns false if calls wait.
  bool may_sleep();
  /// Notes how one attempt of a call has ended.
  void attempted(hook_point point, const net::drivers::outcome& tried);
  void finish(const queued_call& call, const hook_reply& reply);
  void connected(hook_version version, const std::string& loaded);
  void still_connected();
  /// The status has this error, even while the other instances answer.
  void show_failing_instances(std::string text);
  /// @returns since when the server has been down.
  std::chrono::steady_clock::time_point disconnected(const std::string& reason);
  /// Makes every later `submit` fail.
  void close(const std::string& reason);

private:
  struct usage {
    std::size_t calls = 0;
    std::size_t bytes = 0;
  };

  usage& usage_of(const queued_call& call) {
    if (call.is_patient)
      return patient_;
    return is_decision(call.point) ? decisions_ : notifications_;
  }
  /// Unlocks, and applies `failed_action`.
  void finish(std::unique_lock<std::mutex>& lock, const queued_call& call,
              const hook_reply& reply);

  const hook_settings settings_;
  const std::shared_ptr<const hook_bell> bell_;
  mutable std::mutex mutex_; ///< guards the rest
  std::vector<queued_call> inbox_;
  bool is_asleep_ = false;
  bool is_closed_ = false;
  std::optional<std::chrono::steady_clock::time_point> down_since_;
  usage patient_;
  usage decisions_;
  usage notifications_;
  std::chrono::steady_clock::time_point overloaded_until_{};
  backends::link_health health_;
  hook_points failing_points_ = 0; ///< whose last call has failed
  std::string failing_instances_;
  hook_report report_;
};

} // namespace troupe::auth::hooks
