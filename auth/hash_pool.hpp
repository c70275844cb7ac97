#pragma once
// Threads on which passwords are compared: a hash takes tens of milliseconds,
// and a reactor has none to spare.

#include "auth/standing.hpp"

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace troupe::auth {

struct hash_pool_options {
  unsigned threads = 1; ///< cores that brute force can take at most
  int nice = 10;        ///< of these threads, 0 to 19
  std::size_t queue_max = 1'000;
  std::size_t per_address_max = 64; ///< of the queue
  /// Who waited longer is not compared any more: a client has given up then.
  std::chrono::milliseconds wait_max{10'000};
};

/// Clients of a better standing go first, and a full queue has room for them:
/// the newest job of the worst standing gives way. Within one standing
/// addresses take turns, so that an address that asks much waits for itself
/// alone. Thread-safe.
class hash_pool {
public:
  /// What becomes of a job: it is called exactly once, on a thread of the pool;
  /// when it gives way, on the one that submits; when stopping, on the one that
  /// stops.
  enum class fate : std::uint8_t { run, too_late, stopping };
  using job = std::function<void(fate)>;

  struct figures {
    std::uint64_t run = 0;
    std::uint64_t too_late = 0;
    std::uint64_t queue_full = 0;   ///< refused or gave way: `queue_max`
    std::uint64_t address_full = 0; ///< refused: `per_address_max`
    std::uint64_t failed = 0;       ///< jobs that threw
    std::size_t queued = 0;
    /// When a job was last refused, or had waited for more than a second.
    std::optional<std::chrono::steady_clock::time_point> congested_at;
  };

  /// @throws std::system_error  no thread can be started.
  explicit hash_pool(const hash_pool_options& options);
  hash_pool(const hash_pool&) = delete;
  hash_pool& operator=(const hash_pool&) = delete;
  /// Stops. Not on a thread of the pool.
  ~hash_pool();

  /// @param from  `address_key` of the client.
  /// @returns false if there is no room, or it stops: `what` is not called.
  bool submit(std::string_view from, job what, standing as = standing::unknown);
  /// Ends what runs, tells the jobs that wait, joins. Again: does nothing.
  void stop();
  /// Also of jobs that wait already.
  void set_wait_max(std::chrono::milliseconds to);
  figures count() const;

private:
  struct waiting {
    std::chrono::steady_clock::time_point since;
    job what;
  };
  /// The jobs of one standing.
  struct lane {
    std::map<std::string, std::deque<waiting>, std::less<>> by_address;
    std::deque<std::string> turns; ///< each address that has jobs, once
  };
  void work();
  /// The next job of the best standing; there is one.
  waiting take();
  /// The newest job of the address whose turn is last, if one is worse than
  /// `than`.
  std::optional<waiting> take_worse(standing than);
  static bool call(const job& what, fate x) noexcept;

  hash_pool_options options_;
  mutable std::mutex mutex_;
  std::condition_variable some_;
  bool stopping_ = false;
  std::array<lane, standings> lanes_;
  figures figures_;
  std::vector<std::thread> threads_;
};

} // namespace troupe::auth
