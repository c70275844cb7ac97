#pragma once
// The accounts that were refused lately, for an alarm that names them.

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::actors {

/// Thread-safe.
class refused_accounts {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Further accounts get a place when earlier ones leave.
  static constexpr std::size_t names_max = 50;
  static constexpr std::size_t name_bytes_max = 100;
  /// Some clients never retry after a refusal, so it is remembered this long.
  static constexpr std::chrono::hours memory{1};

  void add(const std::string& name, time_point now);
  /// Forgets an account that has got in.
  void remove(const std::string& name);
  /// Takes no lock.
  bool empty() const noexcept { return is_empty_.load(); }
  /// Forgets the old refusals, and returns the other names in order.
  std::vector<std::string> list(time_point now);

private:
  std::atomic<bool> is_empty_{true};
  std::mutex mutex_; ///< guards `refused_at_`
  std::map<std::string, time_point> refused_at_;
};

} // namespace troupe::actors
