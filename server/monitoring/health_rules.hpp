#pragma once
// Which figures of a broker are an alarm.

#include "actors/observation/alarm_board.hpp"
#include "actors/observation/overload_rules.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::server {

/// `[alarms]`.
struct health_options {
  double files_high = 0.8;  ///< part of the limit of open files
  double memory_high = 0.7; ///< part of the memory that there is
  std::uint64_t queued_bytes = std::uint64_t{256} << 20;
  std::uint64_t blocked = 1'000; ///< sockets that take no more
  std::chrono::milliseconds clock_jump{2'000};
  std::chrono::milliseconds reactor_stall{1'000};
  std::chrono::hours certificate_expiry{720};
  double shard_busy = 0.8; ///< part of the time of the only shard's reactor
  std::chrono::milliseconds shard_busy_for{300'000};
};

/// What is looked at; zeros where the system does not say.
struct health_figures {
  std::uint64_t files = 0;
  std::uint64_t files_max = 0;
  std::uint64_t memory = 0;     ///< bytes of the process
  std::uint64_t memory_max = 0; ///< of the machine, or of its cgroup
  std::uint64_t waiting = 0;    ///< bytes: to be committed, queued, unsent
  std::uint64_t blocked = 0;
  int disk = 0; ///< 0 enough, 1 low, 2 full
  std::uint64_t disk_free = 0;
  int overload = 0;                 ///< `actors::overload_level`
  std::uint64_t sessions_ended = 0; ///< for full queues, since the start
  std::uint64_t publishers_waiting = 0;
  /// How often a publisher has had to wait, by `actors::slowed_by`.
  std::array<std::uint64_t, actors::slowed_by_names.size()> slowed{};
  /// Where too many wrong passwords came from last; empty: no such lock is in
  /// force.
  std::string locked_address;
  std::vector<std::chrono::milliseconds> reactor_delays;
  /// The busy part of the only shard's reactor; 0 if a split would not help.
  double shard_load = 0;
  struct certificate {
    std::string file;
    std::string subject;
    std::int64_t ends_ms;     ///< since 1970
    bool links_nodes = false; ///< The links of the cluster need it.
    /// Only a revocation list has it: its alarm begins at most this early.
    std::optional<std::chrono::milliseconds> crl_warning_max{};
  };
  /// The first one of a file that expires soon is named in the file's alarm.
  std::vector<certificate> certificates;
  std::int64_t wall_ms = 0;            ///< since 1970
  std::chrono::milliseconds steady{0}; ///< a clock that does not jump
};

/// Looks at figures, remembers what it needs to tell a jump and not to
/// flicker, and says which alarms there are. Not thread-safe.
class health_rules {
public:
  struct finding {
    std::string name;
    bool active = false;
    std::string message{};
    std::vector<std::pair<std::string, std::string>> details{};
  };

  explicit health_rules(const health_options& how) : how_(how) {}
  void set_options(const health_options& how) { how_ = how; }

  /// Every alarm that is or was found, active or not.
  std::vector<finding> look(const health_figures& now);

private:
  finding files(const health_figures& now);
  finding memory(const health_figures& now);
  finding pressure(const health_figures& now);
  finding full_queues(const health_figures& now);
  finding admission(const health_figures& now);
  finding clock(const health_figures& now);
  finding stall(const health_figures& now);
  finding busy_shard(const health_figures& now);
  void certificates(const health_figures& now, std::vector<finding>& to);

  health_options how_;
  actors::alarm_level files_;
  actors::alarm_level memory_;
  actors::alarm_level queued_;
  actors::alarm_level blocked_;
  std::uint64_t ended_ = 0;        ///< `sessions_ended` at the last look
  std::uint64_t ended_before_ = 0; ///< the same before the current alarm
  std::chrono::milliseconds ended_at_{0};
  decltype(health_figures::slowed) slowed_{};
  actors::slowed_by slowed_by_ = actors::slowed_by::commits;
  unsigned slowed_looks_ = 0; ///< rises while publishers wait, and then falls
  bool is_slowed_ = false;
  /// It rises while the shard is busy, and falls while it is not.
  std::chrono::milliseconds shard_busy_time_{0};
  bool is_shard_busy_ = false;
  bool looked_ = false;
  std::int64_t last_wall_ms_ = 0;
  std::chrono::milliseconds last_steady_{0};
  std::chrono::milliseconds jumped_at_{0};
  std::chrono::milliseconds jump_{0}; ///< 0: none of late
  std::chrono::milliseconds stalled_at_{0};
  std::chrono::milliseconds stall_{0}; ///< likewise
  std::vector<std::string> expiring_;  ///< names of alarms
};

} // namespace troupe::server
