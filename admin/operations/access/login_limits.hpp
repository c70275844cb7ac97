#pragma once
// Locks dashboard logins after repeated wrong passwords.

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// Counts wrong passwords on one node, by user name and by client address.
/// The limit of an address is far higher: it only stops a client that tries
/// many names, and several operators may share one address. Thread-safe.
class login_limits {
public:
  using clock = std::chrono::steady_clock;
  static constexpr unsigned failures_per_name = 5;
  static constexpr unsigned failures_per_address = 100;
  /// Failures are counted for this long, and a lock lasts this long.
  static constexpr std::chrono::minutes period{10};

  struct lock {
    std::chrono::seconds remaining;
    bool of_address = false; ///< otherwise the name is locked
  };

  static login_limits& of_process();

  std::optional<lock> find_lock(std::string_view name, std::string_view address,
                                clock::time_point now);
  void failed(std::string_view name, std::string_view address,
              clock::time_point now);
  /// Also for a correct password. That leaves the address's count alone, or
  /// one valid account would allow unlimited guesses at the others.
  void unlock_name(std::string_view name);
  void unlock_address(std::string_view address);

private:
  class counters {
  public:
    explicit counters(unsigned limit) : limit_(limit) {}
    std::optional<std::chrono::seconds> locked_for(std::string_view key,
                                                   clock::time_point now) const;
    void count(std::string_view key, clock::time_point now);
    void reset(std::string_view key);

  private:
    struct counter {
      unsigned failures = 0;
      clock::time_point expires{};
    };
    void make_room(clock::time_point now);

    unsigned limit_;
    std::map<std::string, counter> by_key_;
  };

  std::mutex mutex_;
  counters names_{failures_per_name};        ///< guarded by mutex_
  counters addresses_{failures_per_address}; ///< guarded by mutex_
};

} // namespace troupe::admin
