#pragma once
// Messages to the service manager, systemd: sd_notify(3).

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace troupe::server {

/// The variables of a service manager in the environment of a process.
struct service_environment {
  /// A path, or `@` and a name of the abstract kind; empty: there is none.
  std::string socket;
  /// How long it waits for the next sign of life; zero: it expects none.
  std::chrono::microseconds watchdog{0};
  /// Variables that were not understood and are passed over, for the log.
  std::vector<std::string> problems;

  /// @param variable  a variable's value, null without it
  /// @param process   of this process: a watchdog may be meant for another
  static service_environment
  read(const std::function<const char*(const char*)>& variable,
       std::int64_t process);
};

/// Reads the variables of this process and removes them, so that no child
/// speaks in its name. To be called while there is one thread.
service_environment take_service_environment();

/// Sends each message as one datagram. Without a service manager it does
/// nothing. Thread-safe.
class service_manager {
public:
  /// @param warn  told, in words, of messages that could not be sent
  service_manager(service_environment from,
                  std::function<void(const std::string&)> warn);
  ~service_manager();
  service_manager(const service_manager&) = delete;
  service_manager& operator=(const service_manager&) = delete;

  /// How often it has to hear `alive` at least; zero: never.
  std::chrono::microseconds watchdog() const noexcept { return watchdog_; }

  /// Clients are served; also ends `reloading`.
  void ready(std::string_view status);
  /// The configuration is read again.
  void reloading();
  /// The process does not serve for a while, but goes on; until `ready`.
  void begins_again();
  /// The ordered end has begun and takes `at_most`: whatever the unit's
  /// TimeoutStopSec is, it waits as long.
  void stopping(std::string_view status, std::chrono::milliseconds at_most);
  /// A sign of life, for the watchdog.
  void alive();

private:
  void send(std::string_view message);

  std::mutex mutex_; ///< of `send`

  std::function<void(const std::string&)> warn_;
  std::string address_; ///< as the kernel wants it: `@` is a zero byte
  std::chrono::microseconds watchdog_{0};
  int socket_ = -1;
};

/// Says `alive` often enough, on a thread of its own: while the process starts
/// though the service manager takes it for ready.
class signs_of_life {
public:
  explicit signs_of_life(service_manager& to);
  ~signs_of_life();
  signs_of_life(const signs_of_life&) = delete;
  signs_of_life& operator=(const signs_of_life&) = delete;

private:
  std::mutex mutex_;
  std::condition_variable ends_;
  bool done_ = false; ///< guarded by mutex_
  std::thread thread_;
};

} // namespace troupe::server
